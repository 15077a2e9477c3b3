#pragma once
// The parts of an item in an agent's status message.
#include <charconv>
#include <optional>
#include <string>
#include <vector>

#include "model/node_name.hpp"

namespace pgcm::status_text {

// A node's name without the characters that would end an item or the comment around it.
std::string plain(const NodeName& node);
std::optional<NodeName> read_node(std::string_view text, const std::vector<NodeName>& nodes);

template <class Number>
std::optional<Number> read_number(std::string_view text) {
    Number number = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    return error == std::errc{} && end == text.data() + text.size() ? std::optional(number) : std::nullopt;
}

// Before and after the first separator.
std::pair<std::string_view, std::string_view> halves(std::string_view text, char separator);

}  // namespace pgcm::status_text
