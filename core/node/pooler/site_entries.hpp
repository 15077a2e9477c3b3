#pragma once
// The section [databases] of a site's own pgbouncer.ini, read as PgBouncer reads it (FACTS.md 49). Pure.
#include <functional>
#include <vector>

#include "model/node_name.hpp"

namespace pgcm::node {

struct DatabaseEntry {
    std::string name;
    Address address{};      // an empty host is the pooler's own socket directory; a host may be a list
    std::string options{};  // all but host and port, as written; may hold a password
    bool operator==(const DatabaseEntry&) const = default;
};

// Returns the text of the file that a %include names.
using IncludeReader = std::function<Result<std::string>(const std::string& path)>;

// A later entry replaces one of the same name. Error: usage, "path:line: what", which never quotes a value.
Result<std::vector<DatabaseEntry>> read_database_entries(std::string_view text, const std::string& path,
                                                         const IncludeReader& read_include);

// The setting auth_file; empty if there is none.
Result<std::string> read_auth_file_path(std::string_view text, const std::string& path,
                                        const IncludeReader& read_include);

}  // namespace pgcm::node
