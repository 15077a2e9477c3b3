#pragma once
// The certificates and keys that a cluster's configuration names, which a site often names after each host.
#include "config/config.hpp"

namespace pgcm::bootstrap {

struct JoiningHost {
    std::string node, address;
    std::optional<config::Config> present{};  // its own pgcm.toml
};

// `toml` is the text of `cluster`. In place of each file that is missing here, the result names that of the host's own
// pgcm.toml, or the one that has this host's name or address in place of a member's. Error: usage; there is none.
Result<std::string> with_files_of_this_host(std::string toml, const config::Config& cluster, const JoiningHost& host);

}  // namespace pgcm::bootstrap
