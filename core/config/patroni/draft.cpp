#include "config/patroni/draft.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "config/values.hpp"
#include "postgres/conninfo.hpp"

namespace pgcm::config::patroni {
namespace {

std::string as_list_item(const std::string& text) {
    constexpr std::size_t width = 118;
    std::string lines, line = "# -";
    for (const auto& word : postgres::split(text, ' ')) {
        if (line.size() + word.size() >= width) lines += std::exchange(line, "#  ") + "\n";
        line += " " + word;
    }
    return lines + line + "\n";
}

}  // namespace

void Draft::set(std::string_view key, std::string_view value, std::string_view origin) {
    if (!header_.empty()) keys_ += "\n" + std::exchange(header_, "") + "\n";
    keys_ += fmt::format("{} = {}{}{}\n", key, value, origin.empty() ? "" : "  # ", origin);
}

void Draft::set_text(std::string_view key, std::string_view text, std::string_view origin) {
    set(key, toml_readable(text), origin);
}

void Draft::warn(std::string text) {
    // The name of a file or a node could end the comment, or make it invalid.
    const bool is_valid = is_utf8(text);
    const auto is_unfit = [is_valid](unsigned char c) { return c < 0x20 || c == 0x7F || (c > 0x7F && !is_valid); };
    std::ranges::replace_if(text, is_unfit, '?');
    if (std::ranges::find(warnings_, text) == warnings_.end()) warnings_.push_back(std::move(text));
}

std::string Draft::toml() const {
    auto text = "# Converted by `pgcm config import`; see pgcm.toml(5). The comments name Patroni's keys.\n" + keys_;
    if (!warnings_.empty()) text += "\n# To review:\n";
    for (const auto& warning : warnings_) text += as_list_item(warning);
    return text;
}

}  // namespace pgcm::config::patroni
