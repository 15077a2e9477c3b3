#include "config/subcommands.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <system_error>

#include "config/etcd.hpp"
#include "config/members.hpp"
#include "config/values.hpp"
#include "os/files.hpp"

namespace pgcm::config {
namespace {

using Findings = std::vector<Finding>;

void add(Findings& out, Severity severity, FindingCode code, std::string_view subject, std::string what,
         std::string remedy) {
    out.push_back({severity, code, {}, std::string{subject}, std::move(what), std::move(remedy), {}});
}

std::string in_quotes(std::string_view text) {
    return toml_string(text);
}

void check_members(const Config& config, Findings& out) {
    constexpr std::array<std::string_view, 3> own = {"localhost", "127.0.0.1", "::1"};
    for (const auto& node : config.nodes)
        for (const auto& address : node.conninfo.addresses())
            if (config.nodes.size() > 1 && std::find(own.begin(), own.end(), address.host) != own.end())
                add(out, Severity::warning, FindingCode::node_address, "node.conninfo",
                    fmt::format("{} has the loopback address {}, which other hosts cannot reach",
                                in_quotes(node.name.str()), address.host),
                    "put its network host name into conninfo, and the local address into local_conninfo");
    if (config.policy.quorum == Quorum::majority && config.policy.voters() == 2)
        add(out, Severity::warning, FindingCode::voters_few, "failover.quorum",
            "the majority of 2 voters is 2: when one is lost, there is no failover",
            "add a third voter: pgcm witness add NAME CONNINFO");
    if (!config.local)
        add(out, Severity::notice, FindingCode::not_a_node, "cluster.local",
            "this host is not a cluster node, so it can only monitor", "set cluster.local or $PGCM_NODE, if it is one");
}

void check_overrides(const Config& config, Findings& out) {
    for (const auto& one : config.sources.overridden)
        add(out, one.key == "witness" ? Severity::warning : Severity::notice, FindingCode::file_overridden, one.key,
            one.what, one.hint);
}

// With fewer than three nodes strict mode costs availability. A durability that the operator chose is no finding.
void check_durability(const Config& config, Findings& out) {
    const auto& policy = config.policy;
    const bool unmanaged = policy.sync_mode == SyncMode::off;
    const bool chosen =
        config.sources.given.contains("cluster.durability") || config.cluster_keys.contains("sync.strict");
    if ((policy.sync_strict && !unmanaged) || chosen || config.synchronous_nodes() < 3) return;

    const bool needs_lease = policy.quorum == Quorum::any && config.server.managed;
    add(out, Severity::notice, FindingCode::sync_not_strict, "sync.strict",
        "is not in effect, so a failover can lose acknowledged commits",
        fmt::format("pgcm config set {}cluster.durability=strict", needs_lease ? "failover.quorum=majority " : ""));
}

void check_run_as(const ServerSettings& server, Findings& out) {
    if (!user_number(server.run_as))
        add(out, Severity::critical, FindingCode::run_as, "postgres.run_as",
            fmt::format("there is no user {}", in_quotes(server.run_as)), "name the user who owns the data directory");
    const bool root_starts_it = server.run_as.empty() && is_superuser() && server.commands.start.empty();
    if (root_starts_it && server.managed)
        add(out, Severity::warning, FindingCode::run_as, "postgres.run_as",
            "is not set, and PostgreSQL does not run as root", "set it to \"postgres\"");
}

void check_binaries(const ServerSettings& server, Findings& out) {
    const auto& commands = server.commands;
    const auto uses = [&](RejoinMethod method) {
        return std::find(server.methods.begin(), server.methods.end(), method) != server.methods.end();
    };
    const bool rewind = uses(RejoinMethod::rewind) && commands.rewind.empty();
    const bool basebackup = uses(RejoinMethod::basebackup) && commands.basebackup.empty();
    if (server.bin_dir.empty()) {
        const bool built_in = rewind || basebackup || commands.start.empty() || commands.stop.empty();
        add(out, built_in ? Severity::critical : Severity::warning, FindingCode::programs, "postgres.bin_dir",
            "is not set", "set it to the directory of pg_ctl, such as \"/usr/lib/postgresql/15/bin\"");
        return;
    }
    std::vector<std::string> needed = {"pg_ctl", "postgres", "pg_controldata"};
    if (rewind) needed.emplace_back("pg_rewind");
    if (basebackup) needed.emplace_back("pg_basebackup");
    for (const auto& name : needed)
        if (const auto error = refusal(server.bin_dir + "/" + name, to_run); error)
            add(out, Severity::critical, FindingCode::programs, "postgres.bin_dir",
                fmt::format("{} cannot be run: {}", in_quotes(server.bin_dir + "/" + name), error.message()),
                "install the server's package of that version, or correct bin_dir");
}

// Only a program that is named by its whole path: the agent's PATH and the shell's expansions are not known here.
void check_hook(std::string_view key, const Command& hook, Findings& out) {
    const auto program =
        hook.argv.empty() ? hook.shell.substr(0, hook.shell.find_first_of(" \t\n")) : hook.argv.front();
    if (!program.starts_with('/') || program.find_first_of("{$`'\"\\*?[;&|<>") != std::string::npos) return;
    if (const auto error = refusal(program, to_run); error)
        add(out, Severity::warning, FindingCode::programs, key,
            fmt::format("{} cannot be run: {}", in_quotes(program), error.message()),
            "install it outside /home, which the agent's unit hides, or correct the path");
}

void check_data_dir(const ServerSettings& server, Findings& out) {
    const auto say = [&](Severity severity, std::string what, std::string remedy) {
        add(out, severity, FindingCode::data_directory, "postgres.data_dir", std::move(what), std::move(remedy));
    };
    const auto& path = server.data_dir;
    if (path.empty())
        return say(Severity::critical, "is not set",
                   "set it to the data directory, as reported by SHOW data_directory");
    const auto facts = facts_of(path);
    if (!facts)
        return say(Severity::critical, fmt::format("{}: {}", in_quotes(path), facts.error().message()),
                   "correct it, or run the check as a user who has access to it");
    if (facts->kind != FileKind::directory)
        return say(Severity::critical, in_quotes(path) + " is not a directory", "correct it");
    if (const auto error = refusal(path, to_read | to_run); error)
        return say(Severity::critical, fmt::format("{} cannot be read: {}", in_quotes(path), error.message()),
                   "run pgcm as its owner, or as root with postgres.run_as");
    if (const auto error = refusal(path + "/PG_VERSION", to_read); error)
        say(Severity::warning, fmt::format("{} holds no PG_VERSION: {}", in_quotes(path), error.message()),
            "create the data directory with initdb or pg_basebackup");
    // checkDataDir() in miscinit.c refuses to start a server otherwise.
    const auto [user, group, mode] = facts->ownership;
    if ((mode & 027U) != 0)
        say(Severity::warning, fmt::format("{} has the mode {:04o}, which PostgreSQL rejects", in_quotes(path), mode),
            "chmod 0700 or 0750");
    const auto owner = user_number(server.run_as);
    if (owner && *owner != user && (*owner != 0 || !server.run_as.empty()))
        say(Severity::critical,
            fmt::format("{} belongs to the user {}, and the server would run as {}", in_quotes(path), user, *owner),
            "set postgres.run_as to its owner");
}

void check_readable(std::string_view subject, const std::string& path, Findings& out) {
    if (path.empty()) return;
    if (const auto error = refusal(path, to_read); error)
        add(out, Severity::critical, FindingCode::file_unreadable, subject,
            fmt::format("{} cannot be read: {}", in_quotes(path), error.message()), "correct it, or its mode");
}

void check_etcd(const Config& config, Findings& out) {
    const auto& etcd = config.lease.etcd;
    if (etcd.endpoints.empty()) return;

    check_readable("lease.ca", etcd.ca, out);
    check_readable("lease.cert", etcd.cert, out);
    check_readable("lease.key", etcd.key, out);
    check_readable("lease.auth_file", etcd.auth_file, out);
    if (config.policy.quorum == Quorum::any && config.policy.voters() >= 3)
        add(out, Severity::warning, FindingCode::voters_few, etcd_key,
            "etcd does not vote while failover.quorum is \"any\"", "pgcm config set failover.quorum=majority");
    if (etcd.votes != intended_etcd_votes(config))
        add(out, Severity::warning, FindingCode::voters_few, etcd_key,
            fmt::format("an interrupted change has left etcd with {} of the votes instead of {}", etcd.votes,
                        intended_etcd_votes(config)),
            fmt::format("pgcm config set lease.etcd={}", fmt::join(etcd.endpoints, ",")));
}

void check_watchdog(const Config& config, Findings& out) {
    const auto& path = config.lease.watchdog;
    if (path.empty()) return;
    const auto facts = facts_of(path);
    if (config.policy.quorum != Quorum::majority)
        add(out, Severity::warning, FindingCode::watchdog, "lease.watchdog",
            "is never fed: failover.quorum is not \"majority\"", "leave it out");
    else if (!facts)
        add(out, Severity::critical, FindingCode::watchdog, "lease.watchdog",
            fmt::format("{}: {}", in_quotes(path), facts.error().message()),
            "load the driver of the watchdog (softdog, where there is no hardware), or leave it out");
    else if (facts->kind != FileKind::device)
        add(out, Severity::critical, FindingCode::watchdog, "lease.watchdog", in_quotes(path) + " is not a device",
            "correct it");
    else if (const auto error = refusal(path, to_write); error)
        add(out, Severity::critical, FindingCode::watchdog, "lease.watchdog",
            fmt::format("{} cannot be opened: {}", in_quotes(path), error.message()),
            "chown it to the user who runs pgcm");
}

void check_state_dir(const std::string& path, Findings& out) {
    const auto facts = facts_of(path);
    if (!facts)
        add(out, Severity::warning, FindingCode::state_directory, "state.dir",
            fmt::format("{}: {}", in_quotes(path), facts.error().message()),
            "install -d -m 0700 it, for the user who runs pgcm");
    else if (facts->kind != FileKind::directory)
        add(out, Severity::critical, FindingCode::state_directory, "state.dir", in_quotes(path) + " is not a directory",
            "correct it");
    else if (const auto error = refusal(path, to_read | to_write | to_run); error)
        add(out, Severity::critical, FindingCode::state_directory, "state.dir",
            fmt::format("{} cannot be written: {}", in_quotes(path), error.message()),
            "chown it to the user who runs pgcm");
}

}  // namespace

std::optional<std::string> membership_problem(const Config& config) {
    const auto path = members_path(config.state_dir);
    if (config.policy.members != Edition{} || !exists(path).value_or(false)) return std::nullopt;
    return in_quotes(path) + " is unreadable, invalid or of another cluster; its members and keys are not applied";
}

std::vector<Finding> check(const Config& config) {
    Findings out;
    check_members(config, out);
    check_overrides(config, out);
    check_durability(config, out);
    if (config.local) {
        check_run_as(config.server, out);
        check_binaries(config.server, out);
        check_data_dir(config.server, out);
        check_readable("postgres.config_file", config.server.config_file, out);
        check_watchdog(config, out);
        check_hook("hooks.before_promote", config.hooks.before_promote, out);
    }
    check_hook("hooks.on_event", config.hooks.on_event, out);
    check_etcd(config, out);
    check_readable("serve.cert", config.serve.cert, out);
    check_readable("serve.key", config.serve.key, out);
    check_readable("serve.client_ca", config.serve.client_ca, out);
    check_state_dir(config.state_dir, out);
    if (auto problem = membership_problem(config))
        add(out, Severity::warning, FindingCode::state_directory, "state.dir", std::move(*problem),
            "let the agent fetch the membership again: sudo systemctl restart pgcm-watch");
    return out;
}

}  // namespace pgcm::config
