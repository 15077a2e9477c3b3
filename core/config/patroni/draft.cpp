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

void Draft::warn(std::string text, Weight weight) {
    // The name of a file or a node could end the comment, or make it invalid.
    const bool is_valid = is_utf8(text);
    const auto is_unfit = [is_valid](unsigned char c) { return c < 0x20 || c == 0x7F || (c > 0x7F && !is_valid); };
    std::ranges::replace_if(text, is_unfit, '?');
    auto& list = weight == Weight::loses_data ? losses_ : weight == Weight::cosmetic ? cosmetic_ : actions_;
    if (!std::ranges::contains(list, text)) list.push_back(std::move(text));
}

std::vector<std::string> Draft::warnings() const {
    auto all = losses_;
    for (auto& loss : all) loss.insert(0, "CAN LOSE DATA OR SLOTS: ");
    all.insert(all.end(), actions_.begin(), actions_.end());
    if (!cosmetic_.empty())
        all.push_back(fmt::format("{} more that need no action are listed at the end of the file", cosmetic_.size()));
    return all;
}

std::string Draft::toml() const {
    auto text = "# Converted by `pgcm config import`; see pgcm.toml(5). The comments name Patroni's keys.\n" + keys_;
    const auto append = [&](std::string_view heading, const std::vector<std::string>& list) {
        if (!list.empty()) text += fmt::format("\n# {}:\n", heading);
        for (const auto& warning : list) text += as_list_item(warning);
    };
    append("Can lose data or slots", losses_);
    append("To review", actions_);
    append("Needs no action", cosmetic_);
    return text;
}

}  // namespace pgcm::config::patroni
