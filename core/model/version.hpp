#pragma once
// Which pgcm this is.
#include <string_view>

namespace pgcm {

std::string_view release_version();  // "0.2.0"
// Abbreviated, or "unknown". Only the program is linked with it, so that a commit rebuilds nothing else.
std::string_view built_commit();

}  // namespace pgcm
