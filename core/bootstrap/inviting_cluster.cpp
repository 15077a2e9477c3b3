#include "bootstrap/inviting_cluster.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "bootstrap/host_server.hpp"
#include "bootstrap/roles.hpp"
#include "config/etcd.hpp"
#include "config/load.hpp"
#include "config/upgraded_paths.hpp"
#include "config/values.hpp"
#include "node/admission.hpp"
#include "postgres/role_settings.hpp"

namespace pgcm::bootstrap {
namespace {

// An agent notices an invitation at its next poll, and until then may write pg_hba.conf without the entry for it.
constexpr milliseconds invitation_entry_timeout = 8s;

constexpr std::string_view invitation_sql = R"(
SELECT sealed, (SELECT substr(c, length('pgcm.members=') + 1) FROM pg_roles, unnest(rolconfig) c
                 WHERE rolname = 'pgcm' AND starts_with(c, 'pgcm.members='))
  FROM pgcm.invitation WHERE pgcm.invitation_is_valid())";

Result<Conninfo> parse_member(std::string host) {
    // "[2001:db8::1]:5432" has the address in brackets, because it contains colons.
    const bool brackets = host.starts_with('[');
    const auto colon = host.find(':', brackets ? std::min(host.find(']'), host.size()) : 0);
    std::string port = "5432";
    if (colon != std::string::npos && host.find(':', colon + 1) == std::string::npos) {
        port = host.substr(colon + 1);
        host.resize(colon);
    }
    if (brackets) host = host.substr(1, host.find(']') - 1);
    if (host.empty() || !postgres::parse_port(port))
        return fail(ErrorCode::usage, fmt::format(R"(invalid host "{}" or port "{}")", host, port),
                    "copy the whole command that pgcm init printed");
    return Conninfo{}.set("host", host).set("port", port);
}

Conninfo invited_login(Conninfo conninfo, const std::string& code) {
    return conninfo.set("user", invited_role).set("password", password_of(code)).set("dbname", "pgcm");
}

// The invitation's copy of pgcm.toml serves where the server cannot read the file.
Result<void> fetch_agent_configuration(InvitingCluster& cluster, const Conninfo& login,
                                       const std::string& stored_members) {
    const auto sealed = config::parse(cluster.invitation.toml, "the invitation");
    if (!sealed) return fail(sealed.error());
    auto members = config::members_of(*sealed, {});
    // The new host will trust its file, so that gets only what the invitation allows of the stored membership.
    if (const auto stored = config::read_setting(stored_members))
        members = config::parse(cluster.invitation.toml, "the invitation", {}, false, stored)
                      .and_then([&](const config::Config& allowed) { return config::members_of(allowed, {}); });
    if (!members) return fail(members.error());

    const auto file = node::query({}, login, "SELECT encode(pgcm.agent_configuration(), 'hex')");
    const auto text = from_hex(file ? file->single().value_or("") : "").value_or("");
    cluster.toml = config::with_members(!text.empty() && config::is_utf8(text) ? text : cluster.invitation.toml,
                                        config::without_defaults(*members));
    cluster.toml = config::with_value(config::with_etcd_endpoints(cluster.toml, *members), "cluster", "local", "");
    const auto name = "pgcm.toml of " + login.get("host").value_or("");
    auto current = config::parse(cluster.toml, name);
    // After `pgcm upgrade`, the file still names the old server.
    if (current && cluster.invitation.is_upgraded) {
        cluster.toml = config::with_paths(cluster.toml, config::ServerPaths::of(sealed->server));
        current = config::parse(cluster.toml, name);
    }
    if (!current) return fail(current.error());

    // Root creates and hands over these paths, so only the authenticated copy may name them.
    const auto paths = [](const config::Config& one) {
        return std::tie(one.server.data_dir, one.server.bin_dir, one.server.config_file, one.state_dir);
    };
    if (paths(*current) != paths(*sealed))
        return fail(ErrorCode::refused, "the paths in pgcm.toml have changed since the invitation was created",
                    new_invitation_hint);
    cluster.config = std::move(*current);
    return {};
}

Result<void> find_primary(InvitingCluster& cluster, const Conninfo& contacted, const std::string& code) {
    auto nodes = cluster.config.nodes;
    std::stable_partition(nodes.begin(), nodes.end(),
                          [&](const auto& node) { return node.conninfo.get("host") == contacted.get("host"); });

    std::vector<std::string> others;
    for (const auto& node : nodes) {
        const auto login = invited_login(node.conninfo, code);
        const auto result = node::query({}, login,
                                        "SELECT host(inet_client_addr()), current_setting('port'), "
                                        "current_setting('listen_addresses') WHERE NOT pg_is_in_recovery()");
        if (!result || result->rows.empty()) {
            others.push_back(node.name.str() + ": " + (result ? "standby" : result.error().message));
            continue;
        }
        const auto& row = result->rows.front();
        cluster.primary = node;
        cluster.login = login;
        cluster.client_address = row.at(0).value_or("");
        cluster.port = row.at(1).value_or("");
        cluster.listen_addresses = row.at(2).value_or("");
        return {};
    }
    return fail(ErrorCode::refused, fmt::format("could not connect to a primary ({})", fmt::join(others, "; ")),
                "run pgcm status on a member; if the majority is lost for good, run pgcm recover there");
}

Result<void> fetch_server_configuration(InvitingCluster& cluster) {
    const auto files =
        node::query({}, cluster.login, "SELECT name, encode(content, 'hex'), is_hba FROM pgcm.configuration_files()");
    if (!files) return fail(to_error(files.error(), "could not read the configuration files of the primary"));
    if (files->rows.empty()) return fail(ErrorCode::refused, "the invitation has expired", new_invitation_hint);

    for (const auto& row : files->rows) {
        const auto name = row.at(0).value_or("");
        const auto text = from_hex(row.at(1).value_or(""));
        if (row.at(2) == "t") cluster.hba_file = name;
        if (is_absolute(name))
            cluster.external_files.push_back(name);
        else if (!text || ("/" + name).find("/../") != std::string::npos)
            return fail("the primary sent an invalid configuration file: " + name);
        else if (name == "postgresql.auto.conf")
            cluster.auto_conf = *text;
        else
            cluster.files[name] = *text;
    }
    return {};
}

}  // namespace

Result<InvitingCluster> contact_cluster(const std::string& member, const std::string& code) {
    const auto address = parse_member(member);
    if (!address) return fail(address.error());
    const auto login = invited_login(*address, code);
    const auto result = query_once_admitted({}, login, std::string{invitation_sql}, invitation_entry_timeout);

    // SQLSTATE class 28 is a failed authentication.
    const bool is_rejected = result ? result->rows.empty() : result.error().sqlstate.starts_with("28");
    if (is_rejected)
        return fail(ErrorCode::refused, member + " rejected the invitation code: it is wrong, or has expired",
                    new_invitation_hint);
    if (!result)
        return fail(to_error(result.error(), "could not read the invitation from " + member).what,
                    "check the address and the firewall, and that both hosts have the same version of pgcm");

    const auto& row = result->rows.front();
    auto invitation = unseal(row.at(0).value_or(""), code);
    if (!invitation) return fail(invitation.error());

    InvitingCluster cluster;
    cluster.invitation = std::move(*invitation);
    auto done = fetch_agent_configuration(cluster, login, row.at(1).value_or(""));
    if (done) done = find_primary(cluster, login, code);
    if (done) done = fetch_server_configuration(cluster);
    if (!done) return fail(done.error());
    return cluster;
}

std::optional<config::Membership> current_members(const InvitingCluster& cluster, const HostServer& local) {
    auto login = cluster.login;
    login.set("user", "pgcm").set("password", cluster.invitation.passwords.at("pgcm"));
    const auto stored = node::query(local, login, postgres::read_setting(postgres::members_setting));
    return stored ? config::read_setting(stored->single().value_or("")) : std::nullopt;
}

Result<node::HbaBlock> request_admission(const InvitingCluster& cluster, const HostServer& local,
                                         const config::Config& config) {
    const auto& node = *config.find(*config.local);
    const auto addresses =
        fmt::format("{{{}}}", fmt::join(node::source_addresses_towards(node::member_hosts(config)), ","));
    const auto requested =
        node::query(local, cluster.login,
                    fmt::format("SELECT pgcm.request_admission({}, {}, {})", literal(node.name.str()),
                                literal(node::configured_host(node)), literal(addresses)));
    if (!requested) return fail(to_error(requested.error(), "could not register this host on the primary"));

    const auto& passwords = cluster.invitation.passwords;
    if (auto admitted = test_remote_logins(local, cluster.primary, Unreachable::fails, passwords); !admitted)
        return fail(admitted.error());

    auto login = cluster.login;
    login.set("user", "pgcm").set("password", passwords.at("pgcm"));
    const auto result = node::query(local, login, node::admission_sql(config));
    if (!result) return fail(to_error(result.error(), "could not read the members' addresses from the primary"));
    return node::read_admission(config, *result).block;
}

}  // namespace pgcm::bootstrap
