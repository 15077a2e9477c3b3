#include "commands/hba_entries.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include "node/admin/cluster_hba.hpp"
#include "node/hba_block.hpp"
#include "postgres/conninfo.hpp"

namespace pgcm::commands {
namespace {

constexpr std::size_t max_hba_bytes = 60'000;  // an agent reads them through call_in_child()

// Spaces between double quotes are preserved.
std::string with_single_spaces(const std::string& line) {
    std::string text;
    bool quoted = false;
    for (const char character : line) {
        if (character == '"') quoted = !quoted;
        if (quoted || (character != ' ' && character != '\t'))
            text += character;
        else if (!text.empty() && text.back() != ' ')
            text += ' ';
    }
    if (text.ends_with(' ')) text.pop_back();
    return text;
}

}  // namespace

std::vector<HbaLine> hba_lines(const std::string& file_text) {
    std::vector<HbaLine> lines;
    auto source = HbaSource::file;
    int number = 0;
    for (const auto& line : postgres::split(file_text, '\n')) {
        if (node::begins_hba_block(line)) source = HbaSource::pgcm;
        if (line.starts_with(node::cluster_hba_begin)) source = HbaSource::cluster;
        if (line.starts_with(node::hba_end_marker) || line.starts_with(node::cluster_hba_end)) source = HbaSource::file;

        const auto text = with_single_spaces(line);
        if (text.empty() || text.starts_with('#')) continue;
        lines.push_back({source, source == HbaSource::cluster ? ++number : 0, text});
    }
    return lines;
}

Result<HbaEdit> checked_hba_edit(HbaEdit edit) {
    edit.entry = with_single_spaces(edit.entry);
    const auto& entry = edit.entry;
    const auto has = [&](std::string_view part) { return entry.contains(part); };
    const auto invalid = [](const std::string& cause) {
        return fail(ErrorCode::usage, "invalid pg_hba.conf entry: " + cause,
                    "for example: pgcm hba add 'host shop app 10.0.0.0/24 scram-sha-256'");
    };

    if (has("ldapbindpasswd") || has("radiussecret"))
        return fail(ErrorCode::usage, "pgcm hba does not accept an entry with a password, which logs would show",
                    "edit pg_hba.conf on each node");
    const bool has_control = std::ranges::any_of(entry, [](unsigned char c) { return std::iscntrl(c) != 0; });
    if (has_control || entry.ends_with('\\')) return invalid("it must be a single line");
    if (edit.removes) return edit;

    if (!entry.starts_with("local") && !entry.starts_with("host"))
        return invalid("it must begin with a connection type, such as local, host or hostssl");
    if (has("# BEGIN") || has("# END")) return invalid("its comment looks like one of pgcm's markers");
    if (std::ranges::count(entry, '"') % 2 != 0) return invalid("it has an unmatched double quote");
    return edit;
}

Result<EditedHba> apply_hba_edit(const std::string& entries, const HbaEdit& edit) {
    auto lines = postgres::split(entries, '\n');
    std::erase(lines, "");
    auto found = std::ranges::find(lines, edit.entry);
    EditedHba edited;

    if (edit.removes) {
        for (auto line = lines.begin(); line != lines.end(); ++line)
            if (std::to_string(line - lines.begin() + 1) == edit.entry) found = line;
        if (found == lines.end())
            return fail(ErrorCode::usage,
                        fmt::format("cannot remove \"{}\": it is not an entry added by pgcm hba", edit.entry),
                        "pgcm hba list");
        edited.change.before = *found;
        edited.summary = fmt::format("remove \"{}\"", *found);
        lines.erase(found);
    } else {
        edited.added = edit.position ? *edit.position : found - lines.begin() + 1;
        if (found != lines.end()) lines.erase(found);
        if (edited.added < 1 || edited.added > std::ssize(lines) + 1)
            return fail(ErrorCode::usage, fmt::format("--position must be between 1 and {}", lines.size() + 1),
                        "pgcm hba list");
        lines.insert(lines.begin() + edited.added - 1, edit.entry);
        edited.change.after = edit.entry;
        edited.summary = fmt::format("add \"{}\" as entry {}", edit.entry, edited.added);
    }

    for (const auto& line : lines) edited.entries += line + "\n";
    if (edited.entries.size() > max_hba_bytes)
        return fail(ErrorCode::usage, fmt::format("the entries of pgcm hba would exceed {} bytes", max_hba_bytes));
    return edited;
}

}  // namespace pgcm::commands
