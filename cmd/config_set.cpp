#include "config_set.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "commands/member_versions.hpp"
#include "config/cluster_keys.hpp"
#include "config/durability.hpp"
#include "config/load.hpp"
#include "config/lookup.hpp"
#include "failover/membership/change_checks.hpp"
#include "operation/blocking_cluster.hpp"
#include "virtual_ip.hpp"

namespace pgcm::cmd {
namespace {

enum class KeyEdit { set, unset };

using config::KeyValues;

Result<KeyValues> parse_key_values(KeyEdit edit, const std::vector<std::string>& arguments) {
    KeyValues values;
    for (const auto& argument : arguments) {
        const auto equals = argument.find('=');
        const auto key = argument.substr(0, equals);
        const auto value = equals == std::string::npos ? std::nullopt : std::optional{argument.substr(equals + 1)};
        if (const auto allowed = config::with_key({}, key, value); !allowed) return fail(allowed.error());

        if (edit == KeyEdit::set && !value)
            return fail(ErrorCode::usage, "no value for " + key, "pgcm config set " + key + "=VALUE");
        if (edit == KeyEdit::unset && value)
            return fail(ErrorCode::usage, "config unset takes no value for " + key, "pgcm config unset " + key);
        if (!values.emplace(key, value).second) return fail(ErrorCode::usage, key + " is specified twice");
    }
    return values;
}

// The operator must not be told "done" for a durability that another key cancels.
Result<void> check_durability_applies(const config::Config& next, const KeyValues& values) {
    const auto sets = [&](const char* key) { return values.contains(key) && values.at(key); };
    const auto& policy = next.policy;
    if (sets("sync.strict") && policy.sync_strict && policy.sync_mode == SyncMode::off)
        return fail(ErrorCode::usage, "sync.strict has no effect while sync.mode is \"off\"",
                    "pgcm config set cluster.durability=strict");
    if (!sets("cluster.durability")) return {};

    const auto overridden_by = [&](const std::string& key) {
        return fail(ErrorCode::usage, "cluster.durability has no effect while " + key + " is set",
                    "set cluster.durability alone");
    };
    const bool is_async = next.durability == config::Durability::async;
    const bool wants_strict = !is_async && next.durability != config::Durability::relaxed;
    const bool is_adaptive = next.durability == config::Durability::adaptive;
    if (sets("sync.strict") && values.at("sync.strict") != config::derived_value &&
        (policy.sync_strict != wants_strict || is_adaptive))
        return overridden_by("sync.strict");
    if (policy.sync_mode == SyncMode::off || (is_async && policy.sync_mode != SyncMode::automatic))
        return overridden_by("sync.mode");
    return {};
}

Result<config::Membership> with_key_values(config::Membership members, const KeyValues& values,
                                           const config::Config& now) {
    for (const auto& [key, value] : values) {
        auto edited = config::with_key(std::move(members), key, value);
        if (!edited) return edited;
        members = std::move(*edited);
    }

    auto next = config::load(now.path, config::host_identity(), members);
    if (!next) {
        // A position in the membership means nothing to whoever typed the value.
        auto& what = next.error().what;
        const auto path = config::members_path(now.state_dir);
        if (what.starts_with(path)) what.erase(0, what.find(": ", path.size()) + 2);
        return fail(next.error());
    }
    if (const auto applies = check_durability_applies(*next, values); !applies) return fail(applies.error());
    return members;
}

Result<config::Config> configuration_after(const KeyValues& values, const config::Config& now) {
    return config::members_of(now, now.policy.members)
        .and_then([&](config::Membership members) { return with_key_values(std::move(members), values, now); })
        .and_then([&](config::Membership members) { return commands::configuration_with(now, std::move(members)); });
}

// Adds the keys of [sync] that must change with cluster.durability. Those that the operator has named stay.
Result<KeyValues> with_durability_keys(KeyValues values, const config::Config& now) {
    const auto durability = values.find("cluster.durability");
    if (durability == values.end()) return values;

    if (!durability->second)
        for (const auto& [key, value] : now.cluster_keys)
            if (config::is_derived(value)) values.emplace(key, std::nullopt);
    const auto wanted = from_name<config::Durability>(durability->second.value_or(""));
    if (!wanted) return values;

    const auto file = config::read_file(now.path);
    if (!file) return fail(file.error());
    values.merge(config::keys_for_durability(*wanted, now, config::as_written(file->text, now.path)));
    return values;
}

commands::MembersRequest request_for(std::string action, KeyValues values, const config::Config& now, bool dry_run) {
    const auto edit = [values = std::move(values), &now](config::Membership members) {
        return with_key_values(std::move(members), values, now);
    };
    return {.reconfigures = {{std::move(action), edit}}, .dry_run = dry_run};
}

// Under sync.mode = "off", standbys keep the names that they had before pgcm. No commit could wait for them.
bool has_unnamed_standbys(operation::BlockingCluster& cluster, const Policy& target) {
    const auto primary = cluster.primary();
    if (!primary) return false;
    const auto& view = cluster.view();
    const auto streaming =
        std::ranges::count_if(view.nodes, [](const auto& node) { return node.wal_receiver.has_value(); });
    return streaming >= target.synchronous_standbys() &&
           !failover::against_replication(*view.find(*primary), target, Lsn{}, view).empty();
}

// The agents rename them as soon as they manage synchronous_standby_names.
commands::MembersRequest request_to_name_standbys(const config::Config& now, bool dry_run) {
    return request_for("give the standbys their node names first", {{"sync.mode", "quorum"}, {"sync.strict", "false"}},
                       now, dry_run);
}

Result<int> edit_keys(KeyEdit edit, const std::vector<std::string>& arguments, const ChangeOptions& flags,
                      const Options& options) {
    const auto typed = parse_key_values(edit, arguments);
    if (!typed) return fail(typed.error());
    const auto config = configuration_to_change(options, false);
    if (!config) return fail(config.error());
    const auto values = with_durability_keys(*typed, *config);
    if (!values) return fail(values.error());
    // Only for the checks here. This host may lack the newest membership, by which the change itself is validated.
    const auto target = configuration_after(*values, *config).value_or(*config);

    const bool sets_address =
        edit == KeyEdit::set && values->contains("network.virtual_ip") && !target.network.virtual_ip.empty();
    if (sets_address)
        if (auto usable = check_virtual_ip(*config, target); !usable) return fail(usable.error());
    if (auto locked = flags.lock_cluster(*config, "config set"); !locked) return fail(locked.error());

    if (typed->contains("cluster.durability") && config->policy.sync_mode == SyncMode::off &&
        target.policy.sync_strict) {
        operation::BlockingCluster cluster{*config};
        cluster.probe();
        if (has_unnamed_standbys(cluster, target.policy)) {
            const auto named =
                run_members_change(*config, request_to_name_standbys(*config, flags.dry_run), flags, options);
            if (!named || flags.dry_run) return tell(named, options);
            cluster.wait_until(config->command_timeout, [&](const View& view) {
                const auto primary = cluster.primary();
                return primary &&
                       failover::against_replication(*view.find(*primary), target.policy, Lsn{}, view).empty();
            });
        }
    }

    const auto action = fmt::format("{} {}", name_of(edit), fmt::join(arguments, " "));
    auto result = run_members_change(*config, request_for(action, *values, *config, flags.dry_run), flags, options);
    if (result && sets_address)
        if (auto works = wait_for_virtual_ip(target, result->report, progress(options)); !works)
            return fail(works.error());
    return tell(result, options);
}

Command add_key_edit(CLI::App* command, KeyEdit edit, const std::string& syntax, Options& options) {
    auto arguments = std::make_shared<std::vector<std::string>>();
    auto flags = std::make_shared<ChangeOptions>();
    command->add_option("keys", *arguments, "Keys of pgcm.toml, such as cluster.durability")
        ->type_name(syntax)
        ->required();
    flags->add_to(*command, false);
    command->fallthrough();
    return {command, [=, &options] { return edit_keys(edit, *arguments, *flags, options); }};
}

}  // namespace

Command add_config_set(CLI::App& parent, Options& options) {
    return add_key_edit(parent.add_subcommand("set", "Set keys for the whole cluster"), KeyEdit::set, "KEY=VALUE",
                        options);
}

Command add_config_unset(CLI::App& parent, Options& options) {
    return add_key_edit(parent.add_subcommand("unset", "Remove cluster-wide keys, so that the file or default applies"),
                        KeyEdit::unset, "KEY", options);
}

}  // namespace pgcm::cmd
