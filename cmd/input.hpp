#pragma once
// Files and standard input ("-") that users pass to commands: in UTF-8 or UTF-16, and of limited size.
#include <functional>
#include <string>
#include <string_view>

#include "model/error.hpp"

namespace pgcm::cmd {

// For messages.
std::string input_name(const std::string& path);

// The whole text, in UTF-8. Error: usage, naming the file.
Result<std::string> read_text(const std::string& path, std::size_t max_megabytes);

// `whole`: false for a last line that has no end; it may still be written. An error ends the reading.
using VisitLine = std::function<Result<void>(std::string_view line, bool whole)>;

// The lines of a file that may be large, in UTF-8. Error: usage, naming the file.
Result<void> read_lines(const std::string& path, const VisitLine& visit);

}  // namespace pgcm::cmd
