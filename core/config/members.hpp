#pragma once
// The list of members that the cluster keeps itself (PROTOCOL.md, "Members"). Where a host has it, it takes the place
// of the [[node]] and [[witness]] of its configuration file.

#include "config/config.hpp"

namespace pgcm::config {

struct Members {
    Edition edition;
    std::string toml;  // sections [[node]] and [[witness]], and config/cluster_keys.hpp
    bool has(const NodeName& node) const;
};

// As the catalog has it (postgres::members_setting), and its inverse; what is no such text is nothing.
std::string setting_text(const Members& members);
std::optional<Members> read_setting(std::string_view text);

// The members and the cluster-wide keys of a configuration. Error: a connection string has a password, which all
// users of the database could read in the catalog.
Result<Members> members_of(const Config& config, Edition edition);

// With other values for the keys of a node, each as "priority=200". Error: usage, there is no such node or key.
Result<Members> altered(Members members, const NodeName& node, const std::vector<std::string>& keys);

// Without the keys of [[node]] that have their default value, and without the poolers.
Members without_defaults(Members members);

// The text of a configuration file with these nodes and witnesses in the place of its own. Nothing else is copied from
// the membership: pgcm's database role must not be able to put a command into a file.
std::string with_members(std::string_view toml, const Members& members);

// The text of a configuration file with this value, written as TOML, for a key of a section; empty: without that key.
std::string with_value(std::string_view toml, std::string_view section, std::string_view key, std::string_view value);

// In the state directory. Empty: there is none for a cluster of that name, or it cannot be read.
std::optional<Members> kept_members(const std::string& state_dir, const std::string& cluster);
std::string members_document(const Members& members, const std::string& cluster);
std::string members_path(const std::string& state_dir);

}  // namespace pgcm::config
