#pragma once
// Text as editors and shells save it: UTF-8 or UTF-16, with or without a byte order mark.
#include <string>
#include <string_view>

#include "model/error.hpp"

namespace pgcm::config {

// Judges by the first four bytes. All formats that pgcm reads begin with ASCII characters.
bool is_utf16(std::string_view bytes);

// Converts UTF-16 and removes a byte order mark; other bytes stay as they are. Error: usage, naming `path`.
Result<std::string> to_utf8(std::string bytes, std::string_view path);

// Without the white space of Unicode, such as no-break spaces, at both ends; as Python's str.strip().
std::string_view trim_spaces(std::string_view text);

}  // namespace pgcm::config
