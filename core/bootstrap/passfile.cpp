#include "bootstrap/passfile.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "os/invocation.hpp"

namespace pgcm::bootstrap {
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

std::string instance_passfile(const HostServer& server, const std::string& instance) {
    const auto account = server.account();
    return (account ? account->home : environment("HOME").value_or("")) + "/.pgpass-" + instance;
}

std::string passfile_of(const HostServer& server) {
    if (!server.passfile.empty()) return server.passfile;
    if (const auto account = server.account()) return account->home + "/.pgpass";
    return environment("PGPASSFILE").value_or(environment("HOME").value_or("") + "/.pgpass");
}

Result<std::string> read_passfile(const HostServer& server) {
    const auto path = passfile_of(server);
    if (const auto facts = facts_of(path); facts && (facts->ownership.mode & 0077U) != 0)
        return fail(ErrorCode::refused, "password file " + path + " has group or world access, so libpq ignores it",
                    "chmod 0600 " + shell_quoted(path));

    const AsOwner owner{parent_of(path)};
    return read_file(path).map([](const auto& text) { return text.value_or(""); });
}

Result<void> store_passwords(const HostServer& server, const Passwords& passwords, const std::set<std::string>& hosts) {
    const auto old_text = read_passfile(server);
    if (!old_text) return fail(old_text.error());
    const auto text = with_passwords(*old_text, passwords, hosts);
    if (text == *old_text) return {};

    std::optional<Ownership> ownership;
    if (const auto account = server.account()) ownership = Ownership{account->user, account->group, 0600};
    return write_file(passfile_of(server), text, ownership);
}

}  // namespace pgcm::bootstrap
