#include "bootstrap/passfile.hpp"

#include "node/rotation.hpp"
#include "os/invocation.hpp"

namespace pgcm::bootstrap {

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
    return read_file(path).transform([](const auto& text) { return text.value_or(""); });
}

Result<void> store_passwords(const HostServer& server, const Passwords& passwords, const config::Config& config) {
    const auto old_text = read_passfile(server);
    if (!old_text) return fail(old_text.error());
    const auto text = node::with_passwords(*old_text, passwords, node::addresses_of_nodes(config));
    if (text == *old_text) return {};

    std::optional<Ownership> ownership;
    if (const auto account = server.account()) ownership = Ownership{account->user, account->group, 0600};
    return write_file(passfile_of(server), text, ownership);
}

}  // namespace pgcm::bootstrap
