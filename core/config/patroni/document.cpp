#include "config/patroni/document.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/predicate.hpp>
#include <charconv>

#include "config/encoding.hpp"
#include "postgres/conninfo.hpp"

namespace pgcm::config::patroni {

std::optional<bool> parse_flag(std::string_view text) {
    const auto is_text = [text](const char* word) { return boost::iequals(text, word); };
    if (std::ranges::any_of(std::array{"true", "on", "yes", "1"}, is_text)) return true;
    if (std::ranges::any_of(std::array{"false", "off", "no", "0"}, is_text)) return false;
    return std::nullopt;
}

Document::Document(std::string name, const Tree& mapping) : name_(std::move(name)) {
    add("", mapping);
}

void Document::add(const std::string& prefix, const Tree& mapping) {
    // Every key below repeats this one.
    constexpr std::size_t max_key_bytes = 500;
    for (const auto& item : mapping.items()) {
        const auto key = prefix + item.key();
        if (key.size() > max_key_bytes)
            reject("a key", fmt::format("is longer than the limit of {} bytes", max_key_bytes));
        else if (item.value().is_object() && !item.value().empty())
            add(key + ".", item.value());
        else
            entries_[key].value = item.value();
    }
}

bool Document::has(const std::string& key) const {
    if (const auto found = entries_.find(key); found != entries_.end()) return !found->second.value.empty();
    const auto below = entries_.lower_bound(key + ".");
    return below != entries_.end() && below->first.starts_with(key + ".");
}

std::string Document::peek(const std::string& key) const {
    const auto found = entries_.find(key);
    return found != entries_.end() && found->second.value.is_string() ? found->second.value.get<std::string>() : "";
}

std::optional<std::string> Document::text(const std::string& key) {
    const auto found = entries_.find(key);
    if (has(key) && (found == entries_.end() || !found->second.value.is_string()))
        reject(key, "must be a single value, not a list or a mapping");
    if (found == entries_.end()) return std::nullopt;

    found->second.converted = true;
    auto value = peek(key);
    if (value.empty()) return std::nullopt;
    return value;
}

std::optional<bool> Document::flag(const std::string& key) {
    const auto value = text(key);
    if (!value) return std::nullopt;
    const auto parsed = parse_flag(*value);
    if (!parsed) reject(key, "must be true or false");
    return parsed;
}

std::optional<std::int64_t> Document::number(const std::string& key) {
    auto value = text(key);
    if (!value) return std::nullopt;
    std::erase(*value, '_');

    std::int64_t parsed = 0;
    const auto* const end = value->data() + value->size();
    const auto [rest, problem] = std::from_chars(value->data(), end, parsed);
    // YAML 1.1 reads a leading zero as octal, unless the value is quoted.
    const bool is_ambiguous = value->size() > 1 && value->starts_with('0');
    if (problem == std::errc{} && rest == end && !is_ambiguous) return parsed;
    reject(key, "must be a whole number, without a unit or leading zeros");
    return std::nullopt;
}

std::vector<std::string> Document::list(const std::string& key) {
    std::vector<std::string> items;
    const auto found = entries_.find(key);
    if (found == entries_.end() || !found->second.value.is_array()) {
        if (const auto joined = text(key)) items = postgres::split(*joined, ',');
    } else {
        found->second.converted = true;
        for (const auto& item : found->second.value) {
            if (item.is_string())
                items.push_back(item.get<std::string>());
            else
                reject(key, "must be a list of single values");
        }
    }
    for (auto& item : items) item = std::string{trim_spaces(item)};
    std::erase(items, "");
    return items;
}

void Document::reject(const std::string& key, std::string_view what, std::string hint) {
    if (!error_) error_ = Error{ErrorCode::usage, fmt::format("{}: {} {}", name_, key, what), std::move(hint)};
}

}  // namespace pgcm::config::patroni
