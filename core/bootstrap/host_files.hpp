#pragma once
// What differs between the hosts in a cluster's configuration: certificates, keys and hooks.
#include "config/config.hpp"

namespace pgcm::bootstrap {

struct JoiningHost {
    std::string node, address;
    std::optional<config::Config> present{};  // its own pgcm.toml
};

// `toml` is the text of `cluster`. In place of each file that is missing here, the result names that of the host's own
// pgcm.toml, or the one that has this host's name or address in place of a member's. Error: usage; there is none.
Result<std::string> with_files_of_this_host(std::string toml, const config::Config& cluster, const JoiningHost& host);

// `toml` with the hooks and the watchdog that the host's own pgcm.toml sets, unless that is another cluster's. A hook
// may name the host that it fences.
std::string with_hooks_of_this_host(std::string toml, const config::Config& cluster, const JoiningHost& host);

}  // namespace pgcm::bootstrap
