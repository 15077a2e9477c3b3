#include "config/values.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

namespace pgcm::config {
namespace {

bool is_control(char c) {
    const auto byte = static_cast<unsigned char>(c);
    return byte < 0x20 || byte == 0x7F;
}

// The command after the backquote at `at`, unescaped as the shell does it. Moves `at` to the closing backquote.
std::optional<std::string> backquoted_command(std::string_view shell, std::size_t& at, bool in_double_quotes) {
    const std::string_view escapable = in_double_quotes ? "$`\\\"" : "$`\\";
    std::string command;
    while (++at < shell.size()) {
        if (shell[at] == '`') return command;
        if (shell[at] == '\\' && shell.substr(at + 1, 1).find_first_of(escapable) == 0) ++at;
        command += shell[at];
    }
    return std::nullopt;
}

}  // namespace

bool is_utf8(std::string_view text) {
    try {
        (void)nlohmann::json(text).dump();
        return true;
    } catch (const nlohmann::json::type_error&) {
        return false;
    }
}

std::string toml_string(std::string_view text) {
    std::string out = "\"";
    for (const char c : text) {
        switch (c) {
            case '"': out += "\\\""; break;
            case '\\': out += "\\\\"; break;
            case '\n': out += "\\n"; break;
            case '\t': out += "\\t"; break;
            case '\r': out += "\\r"; break;
            default:
                if (is_control(c))
                    out += fmt::format("\\u{:04X}", static_cast<unsigned char>(c));
                else
                    out += c;
        }
    }
    return out + "\"";
}

std::string toml_readable(std::string_view text) {
    const bool needs_escapes = text.find_first_of("\"\\") != std::string_view::npos;
    const bool literal_can = !text.contains('\'') && std::none_of(text.begin(), text.end(), is_control);
    return needs_escapes && literal_can ? fmt::format("'{}'", text) : toml_string(text);
}

std::string toml_array(const std::vector<std::string>& texts) {
    std::string out = "[";
    for (const auto& text : texts) out += (out.size() == 1 ? "" : ", ") + toml_readable(text);
    return out + "]";
}

std::optional<std::string> wrong_placeholder(std::string_view text) {
    constexpr std::string_view letters = "abcdefghijklmnopqrstuvwxyz_";
    for (auto open = text.find('{'); open != std::string_view::npos; open = text.find('{', open + 1)) {
        const auto close = text.find_first_not_of(letters, open + 1);
        if (close == std::string_view::npos || text[close] != '}' || close == open + 1) continue;
        const auto name = text.substr(open + 1, close - open - 1);
        const bool known = std::find(placeholders.begin(), placeholders.end(), name) != placeholders.end();
        const bool of_the_shell = open > 0 && text[open - 1] == '$';
        if (known && of_the_shell) return std::string{text.substr(open - 1, close - open + 2)};
        if (!known && !of_the_shell) return std::string{text.substr(open, close - open + 1)};
    }
    return std::nullopt;
}

bool placeholder_in_backquotes(std::string_view shell) {
    bool inside = false;
    for (std::size_t at = 0; at < shell.size(); ++at) {
        if (shell[at] == '\\')
            ++at;
        else if (shell[at] == '`')
            inside = !inside;
        const auto begins = [&](std::string_view name) {
            return shell.substr(std::min(at + 1, shell.size())).starts_with(std::string{name} + "}");
        };
        if (inside && at < shell.size() && shell[at] == '{' &&
            std::any_of(placeholders.begin(), placeholders.end(), begins))
            return true;
    }
    return false;
}

std::optional<std::string> without_backquotes(std::string_view shell) {
    std::string out;
    char quote = '\0';
    for (std::size_t at = 0; at < shell.size(); ++at) {
        const char c = shell[at];
        if (c == '\\' && quote != '\'') {
            out += shell.substr(at++, 2);
        } else if (c == '`' && quote != '\'') {
            const auto inner = backquoted_command(shell, at, quote == '"');
            const auto converted = inner ? without_backquotes(*inner) : std::nullopt;
            if (!converted) return std::nullopt;
            out += "$( " + *converted + ")";  // "$((" would begin arithmetic
        } else {
            if (c == quote)
                quote = '\0';
            else if (quote == '\0' && (c == '"' || c == '\''))
                quote = c;
            out += c;
        }
    }
    return out;
}

}  // namespace pgcm::config
