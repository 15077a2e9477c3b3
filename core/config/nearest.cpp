#include "config/nearest.hpp"

#include <algorithm>

namespace pgcm::config {

std::string SectionKeys::header() const {
    const std::string name{section};
    return repeated ? "[[" + name + "]]" : "[" + name + "]";
}

bool SectionKeys::has(std::string_view key) const {
    return std::find(keys.begin(), keys.end(), key) != keys.end();
}

const SectionKeys* known_section(std::string_view section) {
    for (const auto& known : known_sections())
        if (known.section == section) return &known;
    return nullptr;
}

std::string nearest_key(const SectionKeys& section, std::string_view key) {
    for (const auto& other : known_sections())
        if (other.has(key)) return std::string{other.section} + "." + std::string{key};
    return std::string{*std::min_element(section.keys.begin(), section.keys.end(), [&](const auto& a, const auto& b) {
        return edit_distance(a, key) < edit_distance(b, key);
    })};
}

std::string nearest_section(std::string_view name) {
    const auto& sections = known_sections();
    for (const auto& section : sections)
        if (section.has(name)) return std::string{section.section} + "." + std::string{name};
    return std::min_element(sections.begin(), sections.end(),
                            [&](const auto& a, const auto& b) {
                                return edit_distance(a.section, name) < edit_distance(b.section, name);
                            })
        ->header();
}

std::size_t edit_distance(std::string_view a, std::string_view b) {
    constexpr std::size_t compared_bytes = 200;  // a file may consist of one huge key
    a = a.substr(0, compared_bytes);
    b = b.substr(0, compared_bytes);

    // Three rows of the table of distances between prefixes; a swap looks two rows back.
    std::vector<std::size_t> before_last(b.size() + 1), last(b.size() + 1), row(b.size() + 1);
    for (std::size_t j = 0; j <= b.size(); ++j) row[j] = j;
    for (std::size_t i = 1; i <= a.size(); ++i) {
        before_last = last;
        last = row;
        row[0] = i;
        for (std::size_t j = 1; j <= b.size(); ++j) {
            const std::size_t replaced = last[j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
            row[j] = std::min({replaced, last[j] + 1, row[j - 1] + 1});
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
                row[j] = std::min(row[j], before_last[j - 2] + 1);
        }
    }
    return row[b.size()];
}

}  // namespace pgcm::config
