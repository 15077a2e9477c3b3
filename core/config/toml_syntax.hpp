#pragma once
// What toml++ does not provide: a bound on the depth of keys, and hints for syntax errors.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace pgcm::config {

// toml++ recurses once for each part of a dotted key, without a limit.
inline constexpr int max_key_dots = 1000;

// The line on which the dots outside of strings and comments exceed max_key_dots.
std::optional<std::uint32_t> line_of_excess_dots(std::string_view toml);

// "true" or "false" for a Boolean as postgresql.conf spells it, such as "on"; otherwise empty.
std::string_view boolean_meant(std::string_view word);

// How to correct the line with this number; empty if that is not known. Never repeats a secret.
std::string syntax_hint(std::string_view toml, std::uint32_t line_number);

}  // namespace pgcm::config
