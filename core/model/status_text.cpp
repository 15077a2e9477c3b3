#include "model/status_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

namespace pgcm::status_text {

std::string plain(const NodeName& node) {
    std::string out;
    for (const char c : application_name(node)) {
        const bool stays = std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '-' || c == '_' || c == '.';
        out += stays ? std::string(1, c) : fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
    return out;
}

std::pair<std::string_view, std::string_view> halves(std::string_view text, char separator) {
    const auto at = text.find(separator);
    if (at == std::string::npos) return {text, {}};
    return {text.substr(0, at), text.substr(at + 1)};
}

std::optional<NodeName> read_node(std::string_view text, const std::vector<NodeName>& nodes) {
    const auto node = std::ranges::find(nodes, text, plain);
    return node == nodes.end() ? std::nullopt : std::optional(*node);
}

}  // namespace pgcm::status_text
