#pragma once
// The parts of toml_edit.cpp that are private to this module.
#include <optional>
#include <string>

#include "config/toml.hpp"

namespace pgcm::config {

std::optional<toml::table> table_if_valid(std::string_view text);

// Only the sections [[node]] and [[witness]] of a text; empty if it is not TOML.
std::string nodes_and_witnesses(std::string_view toml);

}  // namespace pgcm::config
