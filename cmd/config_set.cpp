#include "config_set.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "config/cluster_keys.hpp"
#include "config/load.hpp"

namespace pgcm::cmd {
namespace {

enum class KeyEdit { set, unset };

using KeyValues = std::map<std::string, std::optional<std::string>>;  // no value: unset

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
                    "pgcm config set sync.mode=quorum sync.strict=true");
    if (!sets("cluster.durability")) return {};

    const auto overridden_by = [&](const std::string& key) {
        return fail(ErrorCode::usage, "cluster.durability has no effect while " + key + " is set",
                    next.cluster_keys.contains(key) ? "pgcm config unset " + key
                                                    : "delete " + key + " from pgcm.toml on each host");
    };
    const bool is_async = next.durability == config::Durability::async;
    const bool wants_strict = !is_async && next.durability != config::Durability::relaxed;
    const bool is_adaptive = next.durability == config::Durability::adaptive;
    if (next.sources.given.contains("sync.strict") && (policy.sync_strict != wants_strict || is_adaptive))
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

Result<int> edit_keys(KeyEdit edit, const std::vector<std::string>& arguments, const ChangeOptions& flags,
                      const Options& options) {
    const auto values = parse_key_values(edit, arguments);
    if (!values) return fail(values.error());
    const auto config = configuration_to_change(options, false);
    if (!config) return fail(config.error());

    commands::MembersRequest request{.dry_run = flags.dry_run};
    request.reconfigures = {
        fmt::format("{} {}", name_of(edit), fmt::join(arguments, " ")),
        [&](config::Membership members) { return with_key_values(std::move(members), *values, *config); }};
    return change_members(*config, "config set", std::move(request), flags, options);
}

Command add_key_edit(CLI::App* command, KeyEdit edit, const std::string& syntax, Options& options) {
    auto arguments = std::make_shared<std::vector<std::string>>();
    auto flags = std::make_shared<ChangeOptions>();
    command->add_option("keys", *arguments, "Keys of pgcm.toml, such as sync.strict")->type_name(syntax)->required();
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
