#include "model/tags.hpp"

#include <algorithm>

namespace pgcm {
namespace {

std::string_view without_blanks(std::string_view text) {
    while (text.starts_with(' ')) text.remove_prefix(1);
    while (text.ends_with(' ')) text.remove_suffix(1);
    return text;
}

}  // namespace

std::optional<Tags> parse_tags(std::string_view text) {
    Tags tags;
    while (!text.empty()) {
        const auto item = text.substr(0, text.find(','));
        const auto equals = item.find('=');
        if (equals == std::string_view::npos) return std::nullopt;

        const auto key = without_blanks(item.substr(0, equals)), value = without_blanks(item.substr(equals + 1));
        if (key.empty() || value.empty() || !tags.emplace(key, value).second) return std::nullopt;
        text.remove_prefix(std::min(item.size() + 1, text.size()));
    }
    return tags;
}

}  // namespace pgcm
