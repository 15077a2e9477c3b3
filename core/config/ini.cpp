#include "config/ini.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/predicate.hpp>
#include <boost/algorithm/string/trim.hpp>
#include <sstream>

#include "config/encoding.hpp"
#include "config/values.hpp"

namespace pgcm::config {
namespace {

constexpr std::string_view default_section = "DEFAULT";
constexpr int max_depth = 10;         // configparser's MAX_INTERPOLATION_DEPTH
constexpr int max_references = 1000;  // Python has no such bound, and can be kept busy for ever
constexpr std::size_t max_sections = 32;
constexpr std::size_t max_keys = 256;  // in each section
constexpr std::size_t max_value_bytes = std::size_t{16} * 1024;

std::unexpected<Error> wrong(std::string_view path, int line, std::string_view what, std::string hint = {}) {
    return fail(ErrorCode::usage, fmt::format("{}:{}: {}", path, line, what), std::move(hint));
}

// "key = value" or "key: value" goes to the end of the section.
Result<void> add_entry(IniSection& section, std::string_view text, int number, std::string_view path) {
    const auto delimiter = text.find_first_of("=:");
    const auto key = trim_spaces(text.substr(0, delimiter));
    if (delimiter == std::string_view::npos || key.empty())
        return wrong(path, number, "is neither \"key = value\" nor a section nor a comment");
    if (const auto* other = section.find(key))
        return wrong(path, number, fmt::format("{} stands in line {} already", toml_string(key), other->line));
    if (section.entries.size() == max_keys)
        return wrong(path, number, fmt::format("the section has more than the limit of {} keys", max_keys));
    section.entries.push_back({std::string{key}, std::string{trim_spaces(text.substr(delimiter + 1))}, number});
    return {};
}

// The sections with their values as they are written.
Result<std::vector<IniSection>> read_lines(std::string_view text, std::string_view path) {
    std::vector<IniSection> sections;
    std::string* value = nullptr;  // goes on in lines that stand further right than the one that began it
    std::size_t indent = 0;
    std::istringstream lines{std::string(text.starts_with("\xEF\xBB\xBF") ? text.substr(3) : text)};
    int number = 0;
    for (std::string whole; std::getline(lines, whole);) {
        ++number;
        const auto line = trim_spaces(whole);
        if (line.starts_with('#') || line.starts_with(';')) continue;
        if (line.empty()) {
            if (value != nullptr) *value += '\n';
            continue;
        }
        if (!is_utf8(line)) return wrong(path, number, "is not UTF-8", "convert the file with iconv");
        if (std::any_of(line.begin(), line.end(),
                        [](char c) { return (static_cast<unsigned char>(c) < 0x20 && c != '\t') || c == 0x7F; }))
            return wrong(path, number, "holds a control character");
        const auto begin = static_cast<std::size_t>(line.data() - whole.data());
        if (value != nullptr && begin > indent) {
            (*value += '\n') += line;
            continue;
        }
        indent = begin;
        const auto close = line.rfind(']');
        if (line.front() == '[' && close != std::string_view::npos && close > 1) {
            const auto name = line.substr(1, close - 1);
            for (const auto& other : sections)
                if (other.name == name)
                    return wrong(path, number,
                                 fmt::format("the section [{}] stands in line {} already", name, other.line));
            if (sections.size() == max_sections)
                return wrong(path, number,
                             fmt::format("the file has more than the limit of {} sections", max_sections));
            sections.push_back({std::string{name}, number, {}});
            value = nullptr;
            continue;
        }
        if (sections.empty())
            return wrong(path, number, "key outside of a section",
                         "begin with [cluster] and [main], as config.ini does");
        if (auto added = add_entry(sections.back(), line, number, path); !added) return fail(added.error());
        value = &sections.back().entries.back().value;
    }
    return sections;
}

// Replaces "%%" and "%(key)s". What goes wrong, without its place, in `error`.
std::string interpolated(const IniSection& section, std::string_view raw, int depth, int& references,
                         std::string& error) {
    if (depth > max_depth) error = "refers to itself by %(...)s";
    if (depth > 1 && ++references > max_references) error = "refers to too many other keys by %(...)s";
    std::string out;
    for (std::size_t i = 0; i < raw.size() && error.empty(); ++i) {
        if (std::max(raw.size(), out.size()) > max_value_bytes) error = "the value is longer than the limit of 16kB";
        if (raw[i] != '%') {
            out += raw[i];
            continue;
        }
        const auto rest = raw.substr(i + 1);
        const auto close = rest.starts_with('(') ? rest.find(")s") : std::string_view::npos;
        if (rest.starts_with('%')) {
            out += '%';
            ++i;
        } else if (close != std::string_view::npos) {
            const auto name = rest.substr(1, close - 1);
            const auto* other = section.find(name);
            if (other == nullptr)
                error = fmt::format("%({})s refers to an undefined key", name);
            else
                out += interpolated(section, other->value, depth + 1, references, error);
            i += close + 2;
        } else {
            error = "the value has an unescaped %";
        }
    }
    return out;
}

}  // namespace

const IniEntry* IniSection::find(std::string_view key) const {
    for (const auto& entry : entries)
        if (boost::iequals(entry.key, key, std::locale::classic())) return &entry;
    return nullptr;
}

Result<std::vector<IniSection>> parse_ini(std::string_view text, std::string_view path) {
    auto read = read_lines(text, path);
    if (!read) return read;
    auto& sections = *read;
    for (auto& section : sections)
        for (auto& entry : section.entries) boost::trim_right(entry.value, std::locale::classic());
    const auto defaults =
        std::find_if(sections.begin(), sections.end(), [](const auto& s) { return s.name == default_section; });
    if (defaults != sections.end()) {
        const auto shared = std::move(defaults->entries);
        sections.erase(defaults);
        for (auto& section : sections)
            for (const auto& entry : shared)
                if (section.find(entry.key) == nullptr) section.entries.push_back(entry);
    }
    for (auto& section : sections) {
        const IniSection raw = section;
        int references = 0;
        for (auto& entry : section.entries) {
            std::string error;
            auto value = interpolated(raw, entry.value, 1, references, error);
            if (error.empty())
                entry.value = std::move(value);
            else
                entry.invalid =
                    wrong(path, entry.line, fmt::format("{}: {}", toml_string(entry.key), error), "write %% for a %")
                        .error();
        }
    }
    return read;
}

}  // namespace pgcm::config
