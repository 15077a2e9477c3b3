#include "failover/agent_reports.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "failover/service.hpp"
#include "model/agent_status.hpp"

namespace pgcm::failover {
namespace {

// In the order in which their messages get the space that is left.
constexpr std::array host_alerts{AlertCode::not_serving,
                                 AlertCode::libraries_differ,
                                 AlertCode::not_routed,
                                 AlertCode::server_exited,
                                 AlertCode::start_would_fail,
                                 AlertCode::operation_failed,
                                 AlertCode::configuration_rejected,
                                 AlertCode::replication_refused,
                                 AlertCode::check_failed,
                                 AlertCode::certificate_expires,
                                 AlertCode::upgrade_unfinished,
                                 AlertCode::hook_vetoed,
                                 AlertCode::pooler_failed,
                                 AlertCode::state_unwritable,
                                 AlertCode::guard_missing,
                                 AlertCode::disk_full,
                                 AlertCode::binary_replaced,
                                 AlertCode::wal_unarchived,
                                 AlertCode::wal_diverged,
                                 AlertCode::virtual_ip_failed,
                                 AlertCode::archive_gap,
                                 AlertCode::backup_failed,
                                 AlertCode::restore_unfinished,
                                 AlertCode::hba_restored,
                                 AlertCode::old_data_kept};

constexpr std::string_view witnesses_key = "no_login", nodes_key = "no_node_login";
constexpr std::string_view locked_out_key = "locked_out";
constexpr std::string_view unsynced_files_key = "unsynced_files";
// A message that does not fit is lost as a whole, and with it the agent's promises. This covers the comment around it,
// the server's terminator, and the items that follow.
constexpr std::size_t status_overhead = 40;
constexpr std::size_t longest_alert_text = 240;

// Earlier releases know only the first.
std::string_view key_of(Severity severity) {
    return severity == Severity::notice ? "notice" : "alert";
}

std::string text_key(AlertCode code) {
    return "why." + std::string{name_of(code)};
}

// cron runs a job once a minute at best.
bool is_run_by_timer(const Observation& node, const Policy& policy) {
    return node.timer_run && node.timer_run->age <= std::max<milliseconds>(150s, 3 * policy.failover_after);
}

// As all servers show it, each with a space at its end.
std::string all_messages(const Observation& node, const View& view) {
    std::string messages;
    for (const auto message : status_messages(node.node, view)) messages += fmt::format("{} ", message);
    return node.timer_run ? messages + node.timer_run->status + " " : messages;
}

// A server's own words say more than what pgcm has put before them.
std::string_view essential_text(const Alert& alert) {
    const auto fact = std::ranges::find(alert.facts, "message", &Fact::key);
    if (fact == alert.facts.end()) return {};

    const std::string_view text = std::get<std::string>(fact->value);
    const auto error = std::min(text.find("FATAL:"), text.find("PANIC:"));
    return text.size() > longest_alert_text && error != std::string_view::npos ? text.substr(error) : text;
}

}  // namespace

bool is_connected(const Observation& node, const View& view) {
    const auto shows_agent = [&](const Observation& server) { return has_session(server, agent_session(node.node)); };
    // The agent of a passive node may reach no voter.
    return shows_agent(node) || std::ranges::any_of(view.nodes, shows_agent);
}

bool has_agent(const Observation& node, const View& view, const Policy& policy) {
    return !node.sessions || is_connected(node, view) || is_run_by_timer(node, policy);
}

bool expects_agents(const View& view, const Policy& policy) {
    // A single run by hand does not make timers the rule.
    const bool all_had_timers = std::ranges::all_of(
        view.nodes, [](const Observation& node) { return node.timer_run || node.reach != Reach::accepting; });
    const auto is_tended = [&](const Observation& node) {
        return is_connected(node, view) || (all_had_timers && is_run_by_timer(node, policy));
    };
    return policy.quorum == Quorum::majority || policy.members != Edition{} ||
           std::ranges::any_of(view.nodes, is_tended);
}

bool reports_lockout(const Observation& node, const View& view) {
    return !status_value(all_messages(node, view), locked_out_key).empty();
}

bool is_logged_in(const Observation& node, const Observation& voter, const View& view) {
    if (voter.reach != Reach::accepting) return false;
    if (voter.node == node.node && reports_lockout(node, view)) return false;

    const auto is_listed = [&](std::string_view key, std::ptrdiff_t place) {
        const auto list = fmt::format(",{},", status_value(all_messages(node, view), key));
        return list.contains(fmt::format(",{},", place));
    };
    const auto witness = std::ranges::find(view.witnesses, voter.node, &Observation::node);
    if (witness != view.witnesses.end()) return !is_listed(witnesses_key, witness - view.witnesses.begin());
    const auto servers = view.servers();
    if (is_listed(nodes_key, std::ranges::find(servers, voter.node, &Observation::node) - servers.begin()))
        return false;
    // The sessions of a timer's run are too short to be seen.
    return !voter.sessions || node.timer_run || has_session(voter, agent_session(node.node));
}

// Witnesses show no sessions. They are listed by their position, because etcd may have many votes.
std::string with_failed_logins(std::string message, const View& view, const std::set<NodeName>& rejecting) {
    const auto append = [](std::string& list, std::size_t place) {
        list += fmt::format("{}{}", list.empty() ? "" : ",", place);
    };
    std::string witnesses, nodes;
    for (std::size_t i = 0; i < view.witnesses.size(); ++i) {
        const auto reach = view.witnesses[i].reach;
        if ((reach != Reach::accepting && reach != Reach::unknown) || rejecting.contains(view.witnesses[i].node))
            append(witnesses, i);
    }
    const auto servers = view.servers();
    for (std::size_t i = 0; i < servers.size(); ++i)
        if (rejecting.contains(servers[i]->node)) append(nodes, i);

    message = with_status_value(std::move(message), nodes_key, nodes);
    if (is_agent_locked_out(view)) message = with_status_value(std::move(message), locked_out_key, "1");
    return with_status_value(std::move(message), witnesses_key, witnesses);
}

std::string with_unsynced_files(std::string message) {
    return with_status_value(std::move(message), unsynced_files_key, "1");
}

std::vector<WeakDurability> weak_durability_of(const Observation& node, const View& view) {
    auto settings = node.weak_durability;
    if (!status_value(all_messages(node, view), unsynced_files_key).empty())
        settings.push_back({"fsync", "not yet in effect", ""});
    return settings;
}

std::string with_host_alerts(std::string message, const Alerts& alerts, const View& view) {
    auto capacity = default_status_capacity;
    for (const auto* server : view.servers()) capacity = std::min(capacity, server->status_capacity);

    const auto append = [&](std::string_view key, std::string_view text, bool may_cut) {
        const auto used = message.size() + key.size() + status_overhead;
        const auto room = static_cast<std::size_t>(capacity) - std::min(used, static_cast<std::size_t>(capacity));
        if (may_cut || text.size() <= room)
            message = with_status_value(message, key, encode_status_text(text, std::min(room, longest_alert_text)));
    };

    std::vector<const Alert*> raised;
    for (const auto code : host_alerts)
        if (const auto alert = std::ranges::find(alerts, code, &Alert::code); alert != alerts.end())
            raised.push_back(&*alert);
    for (const auto* alert : raised) append(key_of(alert->severity), name_of(alert->code), false);
    for (const auto* alert : raised) append(text_key(alert->code), essential_text(*alert), true);
    return message;
}

bool is_host_alert(AlertCode code) {
    return std::ranges::contains(host_alerts, code);
}

bool is_critical_on_primary(AlertCode code) {
    return code == AlertCode::not_serving || code == AlertCode::libraries_differ || code == AlertCode::not_routed;
}

// The values of an item that may be repeated.
static std::vector<std::string_view> values_of(std::string_view key, std::string_view messages) {
    std::vector<std::string_view> values;
    for (auto value = status_value(messages, key); !value.empty(); value = status_value(messages, key)) {
        values.push_back(value);
        messages = {value.end(), messages.end()};
    }
    return values;
}

Alerts host_alerts_of(const Observation& node, const View& view) {
    const auto messages = all_messages(node, view);
    Alerts alerts;
    for (const auto severity : {Severity::warning, Severity::notice}) {
        const auto reported = values_of(key_of(severity), messages);
        for (const auto code : host_alerts) {
            if (!std::ranges::contains(reported, name_of(code))) continue;

            auto& alert = alerts.emplace_back(Alert{code, severity, node.node, {}});
            if (const auto text = status_value(messages, text_key(code)); !text.empty())
                alert.facts.push_back({"message", decode_status_text(text)});
        }
    }
    return alerts;
}

}  // namespace pgcm::failover
