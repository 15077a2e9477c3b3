#pragma once
// `pgcm config check`, `show` and `import`.

#include "config/config.hpp"
#include "model/finding.hpp"

namespace pgcm::config {

// What can be seen without asking any server: in the file system, and of the system's users. critical: pgcm cannot do
// its work; warning: something will go wrong later; notice: worth a look. In the configuration's order; empty when all
// is well. Blocks on the disk: for the command line only. On a host without a node nothing of [postgres] is looked at.
// It sees with the rights of whoever calls it.
std::vector<Finding> check(const Config& config);

// Set if this host has a stored membership that could not be used, so that `config` has only the values of the file.
std::optional<std::string> membership_problem(const Config& config);

// The effective configuration in full: each key with its value, defaults included, secrets as "********". As TOML;
// parse() of it gives the same Config where there are no secrets. Keys without a value stand as comments.
std::string show(const Config& config);
// The same with the source of each value in a comment: default, file or cluster. Scripts that read the text line
// by line need the comment above the key.
enum class Comments { none, beside, above };
std::string show_with_sources(const Config& config, Comments comments);

// One JSON document, schema "pgcm.config/1", without a line break at its end.
std::string show_json(const Config& config);

// The config.ini of pgClusterMonitor as a configuration of pgcm.
struct Imported {
    std::string toml;                   // parse() takes it, unless a warning says what is left to do
    std::vector<std::string> warnings;  // what could not be carried over as it was; without secrets
};

// `path` is for messages. Passwords are carried over. Error: usage, "path:line: what".
Result<Imported> import_ini(std::string_view text, std::string_view path);

}  // namespace pgcm::config
