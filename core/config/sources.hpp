#pragma once
// Where the values of a configuration come from, and what the cluster overrides in the file.

#include "config/reader.hpp"

namespace pgcm::config {

struct Entry {
    std::string label;                 // "node.priority"
    std::optional<std::size_t> index;  // which [[node]] or [[witness]]
    std::string value;                 // as TOML, with secrets masked; empty: not set

    std::string path() const;  // "node[1].priority", "sync.mode"
};

// Every key with its value, in the order of show(). In show.cpp.
std::vector<Entry> entries_of(const Config& config);

// `effective` is the complete configuration; `file` has read only the file, into `written`.
Sources find_sources(const Config& effective, const Reader& file, const Config& written, bool has_membership);

}  // namespace pgcm::config
