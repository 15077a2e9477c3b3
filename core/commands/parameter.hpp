#pragma once
// PostgreSQL's configuration parameters, as `pgcm settings` writes them.
#include <string>
#include <string_view>

#include "model/error.hpp"

namespace pgcm::commands {

struct Parameter {
    std::string name;  // in lower case; safe to use in SQL
    std::string value;
    bool resets = false;  // removes it from postgresql.auto.conf
};

// Parses NAME=VALUE. Lists, and single quotes around the value, mean the same as in postgresql.conf. Error: usage.
Result<Parameter> parse_parameter(const std::string& argument);
Result<Parameter> parse_reset(const std::string& name);

// For output: masked if it may be or contain a secret.
std::string shown_value(const Parameter& parameter);

// The parameter belongs to one host or session, or pgcm maintains it.
bool is_node_specific(std::string_view name);
// A standby needs at least the value that the primary had when it wrote the WAL.
bool limits_replay(std::string_view name);
// ALTER SYSTEM cannot write such a list: '' becomes one library with an empty name, which fails every login or start.
bool is_empty_library_list(const Parameter& parameter);

// With it, acknowledged commits may exist on no standby's disk.
bool weakens_durability(const Parameter& parameter);

// The ALTER SYSTEM statement; RESET for an empty list of libraries. Error: usage, for an invalid list.
Result<std::string> set_statement(const Parameter& parameter);
std::string reset_statement(std::string_view name);

}  // namespace pgcm::commands
