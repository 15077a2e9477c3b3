#pragma once
// Where the configuration file is, its text, and which node this host is.

#include "config/config.hpp"
#include "os/host.hpp"

namespace pgcm::config {

using Environment = std::function<std::optional<std::string>(const char* name)>;

// The configuration file: the one given on the command line, then $PGCM_CONFIG, then the first that exists of
// $XDG_CONFIG_HOME/pgcm/pgcm.toml (~/.config/... where that is not set) and the system's. Never the current folder.
// A file that was named but does not exist is not passed over: the error of reading it tells. Error: usage, when
// nothing is found; lists where it looked.
Result<std::string> find_file(const std::optional<std::string>& given, const Environment& variables = environment,
                              const std::string& system_file = settings_folder() + "/pgcm.toml");

// Where a new one belongs: in the place that was named, else where find_file() looks for the system's or the user's.
std::string file_to_write(const std::optional<std::string>& given, const Environment& variables = environment);

// The user's own pgcm.toml, which need not exist. Empty: the user has no home directory.
std::string file_of_user(const Environment& variables);

struct FileText {
    std::string text;
    bool others_may_read = false;  // mode & 0004 of a regular file
};
// Also reads pipes ("<(...)"), to their end. Error: usage, "path: what"; so is a file of more than 1 MB.
Result<FileText> read_file(const std::string& path);

// What the host says about who we are.
struct HostIdentity {
    std::optional<std::string> node;  // $PGCM_NODE
    std::string hostname;             // short or full; may be empty
};
HostIdentity host_identity();

// The node that has the host's name: the same, or the same before the first dot where only one of them has a dot.
// Case does not count. Empty when there is none, or more than one.
std::optional<NodeName> node_of_host(const std::vector<Node>& nodes, std::string_view hostname);

}  // namespace pgcm::config
