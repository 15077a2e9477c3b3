#pragma once
// Labels of a node, by which health checks select it. They influence no decision.
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace pgcm {

using Tags = std::map<std::string, std::string>;

// "dc=a, rack=2". Empty: an item has no key or no value, or a key occurs twice.
std::optional<Tags> parse_tags(std::string_view text);

}  // namespace pgcm
