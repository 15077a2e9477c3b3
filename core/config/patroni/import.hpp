#pragma once
// `pgcm config import` for Patroni's files.
#include "config/subcommands.hpp"

namespace pgcm::config::patroni {

struct InputFile {
    std::string name;  // for messages
    std::string text;  // UTF-8
};

// What the import needs to know about the host that it runs on.
struct ImportingHost {
    std::string hostname;
    std::string postgres_home = "/var/lib/postgresql";
};

// Whether it is YAML or JSON, as opposed to a config.ini.
bool is_patroni_file(const InputFile& file);

// Takes, in any order: patroni.yml of one or more nodes, this host's first; the dynamic configuration; the list of
// members. parse() accepts the result. Each key is either converted or named in a warning, and no password is in
// either. Error: usage.
Result<Imported> import_files(const std::vector<InputFile>& files, const ImportingHost& host);

}  // namespace pgcm::config::patroni
