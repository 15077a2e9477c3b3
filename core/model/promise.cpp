#include "model/promise.hpp"

#include <fmt/format.h>

#include <cctype>
#include <charconv>

namespace pgcm {
namespace {

// Plain letters stay; all else would have to be quoted in a comment.
std::string plain(const NodeName& node) {
    std::string out;
    for (const char c : application_name(node)) {
        const bool stays = std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '-' || c == '_' || c == '.';
        out += stays ? std::string(1, c) : fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
    return out;
}

std::optional<Term> read_term(std::string_view text) {
    Term term = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), term);
    return error == std::errc{} && end == text.data() + text.size() ? std::optional(term) : std::nullopt;
}

std::pair<std::string_view, std::string_view> halves(std::string_view text, char separator) {
    const auto at = text.find(separator);
    if (at == std::string::npos) return {text, {}};
    return {text.substr(0, at), text.substr(at + 1)};
}

constexpr std::string_view separator = " | ";

}  // namespace

std::string_view rules_in(std::string_view remark) {
    return remark.substr(0, remark.find(separator));
}

std::string_view word_in(std::string_view remark) {
    const auto at = remark.find(separator);
    return at == std::string_view::npos ? std::string_view{} : remark.substr(at + separator.size());
}

std::string text_of(const Word& word) {
    std::string text = word.promises ? "promises" : word.can_promise ? "can_promise" : word.unsure ? "unsure" : "";
    if (word.sick != Sickness::none) text += fmt::format(" sick={}", name_of(word.sick));
    if (word.misses) text += " misses_primary";
    if (word.promoting) text += " promoting";
    if (word.unelected) text += " unelected";
    if (word.above != 0) text += fmt::format(" above={}", word.above);
    if (word.free != 0) text += fmt::format(" free={}", word.free);
    if (word.promotes != 0) text += fmt::format(" promotes={}", word.promotes);
    if (word.promise) text += fmt::format(" promise={}:{}", word.promise->term, plain(word.promise->to));
    if (word.reached) text += fmt::format(" wal={}:{}", word.reached->term, to_string(word.reached->lsn));
    return text.substr(text.starts_with(' ') ? 1 : 0);
}

Word read_word(std::string_view text, const std::vector<NodeName>& nodes) {
    Word word;
    while (!text.empty()) {
        const auto [item, following] = halves(text, ' ');
        text = following;
        const auto [key, value] = halves(item, '=');
        const auto [number, rest] = halves(value, ':');
        const auto term = read_term(number);
        if (key == "promises") word.promises = word.can_promise = true;
        if (key == "can_promise") word.can_promise = true;
        if (key == "unsure") word.unsure = true;
        if (key == "promoting") word.promoting = true;
        if (key == "unelected") word.unelected = true;
        if (key == "sick") word.sick = from_name<Sickness>(value).value_or(Sickness::none);
        if (key == "misses_primary") word.misses = true;
        if (key == "above") word.above = term.value_or(0);
        if (key == "free") word.free = term.value_or(0);
        if (key == "promotes") word.promotes = term.value_or(0);
        if (key == "promise" && term)
            for (const auto& node : nodes)
                if (plain(node) == rest) word.promise = Promise{*term, node};
        if (key != "wal" || !term) continue;
        if (const auto lsn = parse_lsn(rest)) word.reached = Progress{*term, *lsn};
    }
    return word;
}

}  // namespace pgcm
