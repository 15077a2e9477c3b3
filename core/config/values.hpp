#pragma once
// Values as pgcm.toml writes them.
#include <array>
#include <vector>

#include "model/error.hpp"
#include "model/time.hpp"

namespace pgcm::config {

// Whether it can stand in a TOML file at all.
bool is_utf8(std::string_view text);

// A basic string in double quotes on one line; control characters as \uXXXX. The text must be valid UTF-8, or the
// result is fit for messages only.
std::string toml_string(std::string_view text);
// The same, or a literal string in single quotes where that spares escapes.
std::string toml_readable(std::string_view text);
std::string toml_array(const std::vector<std::string>& texts);

// Such as "250ms", "0.5s", "5 minutes" or "1h30m". Units: ms, s, m, h, d, or their names, in any case. Error: usage.
Result<milliseconds> parse_duration(std::string_view text);
// In the largest unit that leaves no rest: 90000 ms is "90s", 60000 ms is "1m".
std::string print_duration(milliseconds duration);

// Bytes. Units as in PostgreSQL: B, kB, MB, GB, TB, each 1024 of the one before. Error: as above.
Result<std::uint64_t> parse_size(std::string_view text);
std::string print_size(std::uint64_t bytes);

// In the place of what `pgcm config init` could not find; a file that holds it is refused until it is edited.
inline constexpr std::string_view edit_me = "EDIT_ME";

// They stand in commands as "{data_dir}", and are filled in just before one runs.
inline constexpr std::array<std::string_view, 4> placeholders = {"data_dir", "slot", "primary_conninfo", "node"};

// The first thing in the text that looks like a placeholder and is none, with its braces. A placeholder is a brace,
// lower case letters and '_', a brace. "${name}" is the shell's own, unless the name is one of ours: which of the two
// is meant, nobody can know.
std::optional<std::string> wrong_placeholder(std::string_view text);

// Whether a placeholder stands between `backquotes`, for which pgcm does not quote; in $(...) it does.
bool placeholder_in_backquotes(std::string_view shell);
// The same command with $(...) in the place of `...`. Empty if a backquote is not closed.
std::optional<std::string> without_backquotes(std::string_view shell);

}  // namespace pgcm::config
