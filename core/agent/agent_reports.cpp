// What an agent tells: its log, its journal, its hooks, and the alerts that are its own.
#include <utility>

#include "agent/agent.hpp"
#include "failover/agent_reports.hpp"
#include "failover/alerts.hpp"
#include "failover/service.hpp"
#include "failover/sync_record.hpp"
#include "output/units.hpp"
#include "output/words.hpp"

namespace pgcm::agent {
namespace {

node::Level level_of(Severity severity) {
    return severity == Severity::critical  ? node::Level::error
           : severity == Severity::warning ? node::Level::warning
                                           : node::Level::info;
}

// The keys of a line about a node.
Facts keys(std::string name, std::string_view value, const std::optional<NodeName>& node) {
    Facts keys{{std::move(name), std::string(value)}};
    if (node) keys.push_back({"node", node->str()});
    return keys;
}

}  // namespace

// What was done goes into the journal, and to the hooks.
void Agent::note(std::string action, EventState state, std::string text, milliseconds took, std::string step) {
    OperationEvent event{{}, *config_.local, std::move(action), std::move(step), state, took, std::move(text), {}};
    if (hooks_) hooks_->tell(event);
    journal_writer_.did(std::move(event));
}

// A failing hook is not told to the hook that fails.
void Agent::tell_alert(const std::string& event, const Alert& alert) {
    if (!hooks_ || alert.code == AlertCode::hook_failed) return;
    Facts facts{{"alert", std::string(name_of(alert.code))}, {"severity", std::string(name_of(alert.severity))}};
    if (alert.node) facts.push_back({"about", alert.node->str()});
    facts.push_back({"text", output::words(alert)});
    hooks_->tell(event, std::move(facts));
}

// Once when it comes up and, of alerts, once when it is over.
void Agent::tell_changes(const TurnResult& result) {
    if (around_.tell) around_.tell(turn_line(result));
    std::map<std::string, std::optional<Alert>> standing;
    const auto key = [](std::string_view name, const std::optional<NodeName>& node) {
        return std::string(name) + " " + (node ? node->str() : "");
    };
    // The reasons would still be those of a cluster without a primary.
    const auto* local = result.view.local_node();
    const bool predates_promotion = local != nullptr && local->role != Role::primary && local->asked_at < promoted_at_;
    // One that comes and goes with each probe would flood the log.
    constexpr int most_repeats = 5;
    if (result.view.at >= reasons_counted_at_ + 30s) {
        reasons_counted_at_ = result.view.at;
        reason_counts_.clear();
    }
    for (const auto& reason : result.decision.reasons) {
        const auto id = key(name_of(reason.rule), reason.node);
        if (!standing_.contains(id) && !predates_promotion && ++reason_counts_[id] <= most_repeats)
            around_.log.say(reason.rule == Rule::operation_running ? node::Level::debug : node::Level::info, "reason",
                            output::words(reason), keys("rule", name_of(reason.rule), reason.node));
        standing[id].reset();
    }
    for (const auto& alert : result.alerts) {
        const auto id = "alert " + key(name_of(alert.code), alert.node);  // `paused` is a rule as well
        if (!standing_.contains(id)) {
            around_.log.say(level_of(alert.severity), "alert", output::words(alert),
                            keys("code", name_of(alert.code), alert.node));
            tell_alert("alert_raised", alert);
        }
        standing[id] = alert;
    }
    for (const auto& [id, alert] : standing_) {
        if (!alert || standing.contains(id)) continue;
        auto known = keys("code", name_of(alert->code), alert->node);
        known.push_back({"over", true});
        const auto whose = alert->node ? " of " + alert->node->str() : std::string{};
        around_.log.say(node::Level::info, "alert", "over: " + std::string(name_of(alert->code)) + whose, known);
        tell_alert("alert_cleared", *alert);
    }
    standing_ = std::move(standing);
}

// What a change of the primary came to, in one line of the new primary's log.
void Agent::tell_outage(const View& view) {
    const auto outage = outage_.observe(view, failover_.state());

    // No event shows when the first standby can confirm commits.
    constexpr milliseconds commit_poll_interval = 25ms, longest_commit_poll = 5s;
    if (outage_.is_in_outage() && view.at < promoted_at_ + longest_commit_poll) {
        commit_poll_.expires_after(commit_poll_interval);
        commit_poll_.async_wait([this](const boost::system::error_code& cancelled) {
            if (!cancelled && !stopping_) probe_local_now();
        });
    }
    if (!outage || outage->to != view.local) return;

    const auto& [from, to, duration, is_switchover] = *outage;
    auto text = to.str() + (from == to ? " is primary again" : " took over from " + from.str());
    Facts facts{{"from", from.str()}, {"to", to.str()}};
    if (duration) {
        text += "; no commit was possible for about " + output::duration(*duration) +
                ", plus the clients' time to reconnect";
        facts.push_back({"outage_ms", duration->count()});
    }
    const bool is_failover = from != to && !is_switchover;
    around_.log.say(is_failover ? node::Level::warning : node::Level::info, is_switchover ? "switchover" : "failover",
                    text, facts);
}

Alerts Agent::all_alerts(const View& view) const {
    auto alerts = failover::assess(view, config_.policy);
    // What this agent has published comes back in the view, later and without details.
    if (options_.for_real())
        std::erase_if(alerts, [&](const Alert& alert) {
            const bool of_this_agent = failover::is_host_alert(alert.code) || alert.code == AlertCode::agent_missing;
            return of_this_agent && alert.node == config_.local;
        });
    for (auto& alert : own_alerts()) alerts.emplace_back(std::move(alert)).instance = config_.policy.instance;
    if (!options_.once) return alerts;

    // Under cron, the other agents are connected only for a moment too.
    std::erase_if(alerts, [](const Alert& alert) { return alert.code == AlertCode::agent_missing; });
    return alerts;
}

std::optional<std::string> Agent::route_problem() const {
    if (!config_.local || !config_.find(*config_.local)->needs_routes()) return std::nullopt;

    if (virtual_ip_ && virtual_ip_->failure())
        return "it cannot take " + config_.local_virtual_ip() + ": " + virtual_ip_->failure()->what;
    if (!config_.network.virtual_ip.empty() && config_.local_virtual_ip().empty())
        return "network.virtual_ip has no address for its site";
    if (const auto pooler = poolers_.pooler_without_local_file())
        return "pooler " + pooler->str() + " has no file for it";
    return route_check_.problem();
}

Alerts Agent::own_alerts() const {
    Alerts alerts = host_checks_ ? host_checks_->alerts() : Alerts{};
    const auto add = [&](AlertCode code, Severity severity, Facts facts = {}) {
        alerts.push_back({code, severity, config_.local, std::move(facts)});
    };
    const auto has = [&](AlertCode code) { return std::ranges::contains(alerts, code, &Alert::code); };
    for (const auto& alert : node_checker_ ? node_checker_->alerts() : Alerts{})
        if (!has(alert.code)) alerts.push_back(alert);
    if (const auto gap = archive_tracker_ ? archive_tracker_->alert() : std::nullopt) alerts.push_back(*gap);
    auto rejection = host_checks_ ? host_checks_->configuration_error() : "";
    if (rejection.empty() && around_.reload_error != nullptr) rejection = *around_.reload_error;
    if (!rejection.empty()) add(AlertCode::configuration_rejected, Severity::warning, {{"message", rejection}});
    if ((state_lost_ || around_.disk.is_full()) && !has(AlertCode::state_unwritable))
        add(AlertCode::state_unwritable, Severity::warning);
    if (const auto disk = host_.disk() ? monitor::alert_of(*host_.disk(), config_.local) : std::nullopt)
        alerts.push_back(*disk);
    if (failover_.state().memory_lost) add(AlertCode::state_unreadable, Severity::warning);
    if (around_.guard != nullptr && !around_.guard->alive()) add(AlertCode::guard_missing, Severity::critical);
    if (const auto problem = poolers_.problem())
        add(AlertCode::pooler_failed, Severity::warning, {{"message", *problem}});
    if (const auto problem = virtual_ip_ ? virtual_ip_->problem() : std::nullopt)
        add(AlertCode::virtual_ip_failed, Severity::warning, {{"message", *problem}});
    if (const auto problem = route_problem(); problem && !has(AlertCode::not_routed))
        add(AlertCode::not_routed, Severity::warning, {{"message", *problem}});
    if (const auto& veto = failover_.state().vetoed)
        add(AlertCode::hook_vetoed, Severity::warning, {{"message", *veto}});
    if (hooks_ && hooks_->failure()) {
        const auto& [hook, event, message] = *hooks_->failure();
        add(AlertCode::hook_failed, Severity::warning, {{"hook", hook}, {"event", event}, {"message", message}});
    }
    for (const auto& [name, failure] : failover_.failures())
        add(AlertCode::operation_failed, Severity::warning,
            {{"operation", name}, {"attempts", failure.in_a_row}, {"message", failure.what}});
    if (!last_view_ || !config_.local) return alerts;

    // A third voter that is down has an alert of its own.
    if (lease_executor_ && !lease_executor_->record_trouble().empty() && failover_.state().record_fails &&
        !has(AlertCode::check_failed)) {
        const auto& keeper = *last_view_->find_voter(failover::keeper_of(failover_.state(), config_.policy));
        if (keeper.reach == Reach::accepting)
            add(AlertCode::check_failed, Severity::warning, {{"message", lease_executor_->record_trouble()}});
    }

    // A server that starts or stops is only unreachable.
    const auto& local = *last_view_->local_node();
    if (const auto fault = failover::service_fault(*last_view_);
        fault && !has(AlertCode::not_serving) && (local.reach == Reach::accepting || !fault->is_silent))
        add(AlertCode::not_serving, Severity::warning, {{"message", fault->message}});
    for (auto& alert : alerts)
        if (local.role == Role::primary && failover::is_critical_on_primary(alert.code))
            alert.severity = Severity::critical;
    return alerts;
}

}  // namespace pgcm::agent
