// with_members() and with_value() of config/members.hpp: they change a configuration file and keep its comments.
#include "config/toml_edit.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <sstream>

#include "config/members.hpp"
#include "config/toml_syntax.hpp"

namespace pgcm::config {
namespace {

// The lines of a TOML text, addressed by the source positions of its nodes.
class SourceLines {
  public:
    explicit SourceLines(std::string_view text) {
        toml::source_index number = 0;
        for (const auto& line : postgres::split(text, '\n')) lines_[++number] = line + "\n";
    }

    void erase(const toml::node& node) {
        const auto& source = node.source();
        if (const auto* table = node.as_table(); table != nullptr && !table->is_inline()) {
            lines_.erase(source.begin.line);
            for (const auto& [key, value] : *table) erase(value);
        } else if (node.is_array_of_tables() && !node.as_array()->front().as_table()->is_inline()) {
            for (const auto& element : *node.as_array()) erase(element);
        } else {
            for (auto line = source.begin.line; line <= source.end.line; ++line) lines_.erase(line);
        }
    }

    void insert_below_header(const toml::table& table, const std::string& line) {
        lines_[table.source().begin.line] += line;
    }

    std::string text() const {
        std::string joined;
        for (const auto& [number, line] : lines_) joined += line;
        while (joined.ends_with("\n\n")) joined.pop_back();
        return joined;
    }

  private:
    std::map<toml::source_index, std::string> lines_;
};

// Inline tables and dotted keys cannot be edited line by line. Such a file is formatted anew, without its comments.
std::string text_meaning(const toml::table& wanted, std::string edited) {
    if (const auto parsed = table_if_valid(edited); parsed && *parsed == wanted) return edited;

    std::ostringstream formatted;
    formatted << wanted << "\n";
    return formatted.str();
}

}  // namespace

std::optional<toml::table> table_if_valid(std::string_view text) try {
    if (line_of_excess_dots(text)) return std::nullopt;
    return toml::parse(text);
} catch (const toml::parse_error&) {
    return std::nullopt;
} catch (const TomlAssertion&) {
    return std::nullopt;
}

std::string nodes_and_witnesses(std::string_view toml) {
    const auto root = table_if_valid(toml);
    if (!root) return {};

    SourceLines lines{toml};
    toml::table wanted;
    for (const auto& [key, value] : *root) {
        if ((key == "node" || key == "witness") && value.is_array_of_tables())
            wanted.insert(key, value);
        else
            lines.erase(value);
    }
    return text_meaning(wanted, lines.text());
}

// Both functions return an invalid text unchanged: loading it reports the error with its position.
std::string with_members(std::string_view toml, const Membership& members) {
    auto root = table_if_valid(toml);
    if (!root) return std::string{toml};

    SourceLines lines{toml};
    for (const auto* section : {"node", "witness"}) {
        if (const auto* old = root->get(section)) lines.erase(*old);
        root->erase(section);
    }
    return text_meaning(*root, lines.text()) + "\n" + nodes_and_witnesses(members.toml);
}

std::string with_value(std::string_view toml, std::string_view section, std::string_view key, std::string_view value) {
    const auto line = value.empty() ? std::string{} : fmt::format("{} = {}\n", key, value);
    auto root = table_if_valid(toml);
    const auto assignment = table_if_valid(line);
    if (!root || !assignment) return std::string{toml};

    SourceLines lines{toml};
    auto* table = root->get_as<toml::table>(section);
    if (table == nullptr) return lines.text() + (line.empty() ? "" : fmt::format("\n[{}]\n{}", section, line));

    if (const auto* old = table->get(key)) lines.erase(*old);
    table->erase(key);
    lines.insert_below_header(*table, line);
    if (const auto* added = assignment->get(key)) table->insert(key, *added);
    return text_meaning(*root, lines.text());
}

}  // namespace pgcm::config
