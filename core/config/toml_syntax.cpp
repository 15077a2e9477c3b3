#include "config/toml_syntax.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>

#include "config/encoding.hpp"
#include "config/values.hpp"

namespace pgcm::config {
namespace {

// The position of the last quote of the string that opens at `begin`.
std::size_t end_of_string(std::string_view toml, std::size_t begin) {
    const char quote = toml[begin];
    const bool multiline = toml.substr(begin, 3) == std::string(3, quote);
    const std::string delimiter(multiline ? 3 : 1, quote);
    for (auto at = begin + delimiter.size(); at < toml.size(); ++at) {
        if (quote == '"' && toml[at] == '\\')
            ++at;
        else if (toml.substr(at).starts_with(delimiter))
            return multiline ? std::min(toml.find_first_not_of(quote, at), toml.size()) - 1 : at;
    }
    return toml.size();
}

std::string_view line_at(std::string_view text, std::uint32_t number) {
    for (; number > 1; --number) {
        const auto end = text.find('\n');
        if (end == std::string_view::npos) return {};
        text.remove_prefix(end + 1);
    }
    return text.substr(0, text.find('\n'));
}

}  // namespace

std::optional<std::uint32_t> line_of_excess_dots(std::string_view toml) {
    int dots = 0;
    for (std::size_t at = 0; at < toml.size(); ++at) {
        if (toml[at] == '#')
            at = std::min(toml.find('\n', at), toml.size());
        else if (toml[at] == '"' || toml[at] == '\'')
            at = end_of_string(toml, at);
        else if (toml[at] == '.' && ++dots > max_key_dots)
            return static_cast<std::uint32_t>(std::ranges::count(toml.substr(0, at), '\n')) + 1;
    }
    return std::nullopt;
}

std::string_view boolean_meant(std::string_view word) {
    const auto lower = boost::to_lower_copy(std::string{word}, std::locale::classic());
    if (lower == "on" || lower == "yes" || lower == "true") return "true";
    if (lower == "off" || lower == "no" || lower == "false") return "false";
    return {};
}

std::string syntax_hint(std::string_view toml, std::uint32_t line_number) {
    const auto line = line_at(toml, line_number);
    const auto has = [&](std::string_view part) { return line.contains(part); };
    if (has("\u00A0")) return "replace the no-break space in this line with a normal space";
    if (has("\u201C") || has("\u201D") || has("\u2019")) return "replace the typographic quotes in this line with \"";
    if (has(":\\") && has("\"")) return "put a path with backslashes in single quotes, or use forward slashes";
    if (!has("=")) return {};

    const auto key = trim_spaces(line.substr(0, line.find('=')));
    const auto rest = line.substr(line.find('=') + 1);
    const auto value = trim_spaces(rest.substr(0, rest.find('#')));
    const bool is_key = key.find_first_not_of("abcdefghijklmnopqrstuvwxyz_.") == std::string_view::npos;
    const bool is_integer = value.find_first_not_of("0123456789") == std::string_view::npos;
    if (!is_key || is_integer || value == boolean_meant(value) || value.find_first_of("\"'[{") == 0) return {};

    const bool is_mode = key.ends_with("mode");  // sync.mode has the choice "off"
    if (!is_mode && !boolean_meant(value).empty()) return fmt::format("write {} = {}", key, boolean_meant(value));

    // Any other value could be a secret.
    const bool repeatable = is_mode || parse_duration(value) || parse_size(value);
    return fmt::format("put the value in double quotes: {} = {}", key, toml_string(repeatable ? value : "..."));
}

}  // namespace pgcm::config
