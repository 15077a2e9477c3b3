#include "node/passfile.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "postgres/conninfo.hpp"

namespace pgcm::node {
namespace {

std::vector<std::string> passfile_fields(std::string_view line) {
    while (line.ends_with('\r')) line.remove_suffix(1);
    std::vector<std::string> fields(1);
    for (std::size_t at = 0; at < line.size(); ++at) {
        if (line[at] == ':') {
            fields.emplace_back();
            continue;
        }
        if (line[at] == '\\' && at + 1 < line.size()) ++at;
        fields.back() += line[at];
    }
    return fields;
}

std::string passfile_escaped(std::string_view field) {
    std::string escaped;
    for (const char c : field) {
        if (c == ':' || c == '\\') escaped += '\\';
        escaped += c;
    }
    return escaped;
}

// Where the fifth field begins.
std::size_t password_offset(const std::string& text, const PassfileEntry& entry) {
    auto at = entry.offset;
    for (int colons = 0; colons < 4; ++at) {
        if (text[at] == ':') ++colons;
        if (text[at] == '\\') ++at;
    }
    return at;
}

}  // namespace

bool PassfileEntry::applies_to(const std::string& wanted_role, const std::set<std::string>& hosts) const {
    const bool is_our_host = host == "*" || host == "localhost" || host.starts_with('/') || hosts.contains(host);
    return is_our_host && (role == "*" || role == wanted_role);
}

std::vector<PassfileEntry> parse_passfile(const std::string& text) {
    std::vector<PassfileEntry> entries;
    std::size_t offset = 0;
    for (const auto& line : postgres::split(text, '\n')) {
        const auto fields = passfile_fields(line);
        if (!line.starts_with('#') && fields.size() >= 5)
            entries.push_back({fields[0], fields[1], fields[2], fields[3], fields[4], offset});
        offset += line.size() + 1;
    }
    return entries;
}

std::string with_passwords(std::string text, const Passwords& passwords, const std::set<std::string>& hosts) {
    if (!text.empty() && !text.ends_with('\n')) text += '\n';
    for (const auto& login : passwords) {
        const auto entries = parse_passfile(text);
        const auto first =
            std::ranges::find_if(entries, [&](const auto& entry) { return entry.applies_to(login.first, hosts); });
        if (first != entries.end() && first->is_for_all_servers() && first->password == login.second) continue;
        text.insert(first == entries.end() ? text.size() : first->offset,
                    fmt::format("*:*:*:{}:{}\n", login.first, passfile_escaped(login.second)));
    }
    return text;
}

std::string with_replaced_passwords(std::string text, const Passwords& from, const Passwords& to) {
    const auto entries = parse_passfile(text);
    // From the end, so that the offsets stay valid.
    for (auto entry = entries.rbegin(); entry != entries.rend(); ++entry) {
        if (!from.contains(entry->role) || from.at(entry->role) != entry->password) continue;
        const auto begin = password_offset(text, *entry);
        text.replace(begin, text.find_first_of("\r\n", begin) - begin, passfile_escaped(to.at(entry->role)));
    }
    return text;
}

std::string without_role(const std::string& text, const std::string& role) {
    auto rest = text;
    const auto entries = parse_passfile(text);
    for (auto entry = entries.rbegin(); entry != entries.rend(); ++entry)
        if (entry->role == role)
            rest.erase(entry->offset, std::min(text.find('\n', entry->offset), text.size()) - entry->offset + 1);
    return rest;
}

}  // namespace pgcm::node
