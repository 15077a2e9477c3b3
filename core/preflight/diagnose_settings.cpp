// Server settings that interfere with the agents: leftovers of a restore, and settings that hide their status.
#include <algorithm>
#include <array>
#include <boost/algorithm/string/predicate.hpp>

#include "preflight/preflight_context.hpp"

namespace pgcm::preflight {
namespace {

// recovery_target_timeline is not among them: the agent manages it.
constexpr std::array recovery_targets{"recovery_target", "recovery_target_lsn", "recovery_target_name",
                                      "recovery_target_time", "recovery_target_xid"};
constexpr std::int64_t default_query_size = 1024;

// The facts of a recovery setting that is not `harmless`. The files decide the next start; the running value matters
// only on a standby, or as a hint at files that the role cannot read.
std::optional<Facts> leftover(const ServerAudit& server, bool standby, const std::string& name,
                              std::string_view harmless) {
    const auto* running = server.setting(name);
    const bool loaded = running != nullptr && *running != harmless;
    const bool needs_restart = loaded && standby;

    if (server.file_entries) {
        const auto entry = server.file_entries->find(name);
        if (entry != server.file_entries->end() && entry->second.value != harmless)
            return Facts{{"setting", name},
                         {"value", entry->second.value},
                         {"file", entry->second.file},
                         {"restart", needs_restart}};
        if (!standby) return std::nullopt;
    }
    if (!loaded) return std::nullopt;
    return Facts{{"setting", name}, {"value", *running}, {"restart", needs_restart}};
}

void check_recovery_targets(PreflightContext& context, const ServerAudit& server) {
    const auto* node = context.view.find(server.node);
    const bool standby = node != nullptr && node->role == Role::standby;

    bool has_target = false;
    for (const auto* name : recovery_targets) {
        auto facts = leftover(server, standby, name, "");
        if (!facts) continue;
        has_target = true;
        context.raise(recovery_target_set, standby ? critical : warning, server.node, std::move(*facts));
    }

    if (!has_target) return;  // the action has no effect by itself
    if (auto facts = leftover(server, standby, "recovery_target_action", "pause"))
        context.raise(recovery_target_set, notice, server.node, std::move(*facts));
}

void check_standby_settings(PreflightContext& context, const ServerAudit& server) {
    const auto* trigger = server.setting("promote_trigger_file");
    const bool may_use_trigger = !context.server.commands.promote.empty();
    if (trigger != nullptr && !trigger->empty() && !may_use_trigger)
        context.raise(promote_trigger_set, warning, server.node, {{"value", *trigger}});

    if (is(server, "wal_receiver_status_interval", "0")) context.raise(receiver_status_off, warning, server.node);

    const std::chrono::seconds slot_timeout{number(server, "idle_replication_slot_timeout").value_or(0)};
    if (slot_timeout.count() > 0 && !context.policy.slot.empty())
        context.raise(slot_timeout_set, notice, server.node,
                      {{"value_ms", std::int64_t{milliseconds{slot_timeout}.count()}}});
}

void check_activity_tracking(PreflightContext& context, const ServerAudit& server) {
    // A role setting cannot be changed on a standby. It replicates, so one finding on the primary covers all nodes.
    if (is(server, "track_activities", "off")) {
        const auto& writable = server.witness || context.reference == nullptr ? server : *context.reference;
        const CheckResult result{
            track_activities_off, warning, writable.node, {{"role", writable.role}, {"database", writable.database}}};
        if (!std::ranges::contains(context.found, result)) context.found.push_back(result);
    }

    const auto size = number(server, "track_activity_query_size");
    if (size && *size < default_query_size) context.raise(query_size_low, warning, server.node, {{"value", *size}});
}

// PostgreSQL accepts any unique prefix of a Boolean word.
bool means_off(const std::string& value) {
    const auto abbreviates = [&](const char* word) { return boost::istarts_with(word, value); };
    return !value.empty() && std::ranges::any_of(std::array{"off", "false", "no", "0"}, abbreviates);
}

// Only the files show the server-wide value, because pgcm's role and sessions override it.
void check_wait_events(PreflightContext& context, const ServerAudit& server) {
    constexpr int first_unaffected = 140000;
    const auto* node = context.view.find(server.node);
    if (node == nullptr || node->server_version >= first_unaffected || !server.file_entries) return;

    const auto entry = server.file_entries->find("track_activities");
    if (entry != server.file_entries->end() && means_off(entry->second.value))
        context.raise(wait_events_off, critical, server.node, {{"file", entry->second.file}});
}

void check_next_start(PreflightContext& context, const HostAudit& host) {
    constexpr std::chrono::days renewal_period{14};
    if (!host.start_error.empty())
        context.raise(start_would_fail, critical, context.view.local, {{"message", host.start_error}});
    if (context.policy.managed && !host.enabled_server_unit.empty())
        context.raise(server_unit_enabled, warning, context.view.local, {{"unit", host.enabled_server_unit}});

    for (const auto& [file, left] : host.certificates) {
        if (left >= renewal_period) continue;
        const auto when = left > 0ms ? Fact{"left_ms", left.count()} : Fact{"ago_ms", -left.count()};
        context.raise(certificate_expires, left > 0ms ? warning : critical, context.view.local, {{"file", file}, when});
    }
}

}  // namespace

void check_settings(PreflightContext& context) {
    if (context.checkup.host) check_next_start(context, *context.checkup.host);
    for (const auto& server : context.checkup.servers) {
        check_activity_tracking(context, server);
        if (server.witness) continue;
        check_recovery_targets(context, server);
        check_standby_settings(context, server);
        check_wait_events(context, server);
    }
}

}  // namespace pgcm::preflight
