#pragma once
// YAML, and so JSON, as a tree. The only user of yaml-cpp.
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "model/error.hpp"

namespace pgcm::config::patroni {

// Every scalar is a string or null.
using Tree = nlohmann::json;

// Resolves aliases and merge keys; of two equal keys the last one counts, as in Patroni. `name` is for messages.
// Error: usage, "name:line:column: what", without any text of the file.
Result<Tree> parse_yaml(const std::string& text, std::string_view name);

// Empty: this build has no yaml-cpp.
std::optional<std::string> yaml_library_version();

}  // namespace pgcm::config::patroni
