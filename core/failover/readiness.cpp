#include "failover/readiness.hpp"

#include <algorithm>
#include <array>

#include "failover/elect.hpp"
#include "failover/promises.hpp"
#include "failover/proxy_vote.hpp"
#include "failover/sync_names.hpp"

namespace pgcm::failover {
namespace {

constexpr std::array host_alerts{AlertCode::state_unwritable, AlertCode::guard_missing,  AlertCode::disk_full,
                                 AlertCode::binary_replaced,  AlertCode::wal_unarchived, AlertCode::wal_diverged,
                                 AlertCode::pooler_failed};

std::string status_item(AlertCode code) {
    return " alert=" + std::string(name_of(code));
}

bool agent_is_connected(const Observation& node, const View& view) {
    return std::ranges::any_of(
        view.nodes, [&](const Observation& server) { return has_session(server, agent_session(node.node)); });
}

// A cluster that files configure and that uses no lease may be run by `watch --once` from cron, or only be monitored.
bool expects_agents(const View& view, const Policy& policy) {
    return policy.quorum == Quorum::majority || policy.members != Edition{} ||
           std::ranges::any_of(view.nodes, [&](const Observation& node) { return agent_is_connected(node, view); });
}

void add_host_alerts(const Observation& node, const View& view, Alerts& alerts) {
    std::string messages;
    for (const auto& server : view.nodes)
        if (const auto message = server.rules.find(agent_session(node.node)); message != server.rules.end())
            messages += message->second + " ";

    for (const auto code : host_alerts) {
        const bool measured_here = code == AlertCode::disk_full && node.node == view.local;
        if (!measured_here && messages.find(status_item(code) + " ") != std::string::npos)
            alerts.push_back({code, Severity::warning, node.node, {}});
    }
}

// The first rule that admits a client on the primary only, or rejects it on the standby only.
Facts hba_difference(const Observation& standby, const Observation& primary) {
    if (!standby.hba_rules || !primary.hba_rules) return {};
    for (const auto& [node, other] : {std::pair{&primary, &standby}, std::pair{&standby, &primary}}) {
        for (const auto& rule : *node->hba_rules) {
            const bool locks_out = rule.rejects == (node == &standby);
            if (locks_out && std::ranges::count(*other->hba_rules, rule.hash, &HbaDigest::hash) == 0)
                return {{"line", rule.line}, {"only_on", node->node.str()}};
        }
    }
    return {};
}

Alert planned_operation_alert(const PlannedSummary& planned) {
    Facts facts{{"title", planned.title}, {"by", planned.by}};
    if (planned.not_before && planned.step.empty()) {
        facts.push_back({"state", std::string{"scheduled"}});
        facts.push_back({"not_before", format_time(*planned.not_before)});
    } else {
        facts.push_back({"state", std::string{"in progress"}});
        facts.push_back({"step", planned.step});
    }
    return {AlertCode::operation_planned, Severity::notice, std::nullopt, std::move(facts)};
}

}  // namespace

Alerts assess_readiness(const View& view, const Policy& policy) {
    Alerts alerts;
    for (const auto* node : view.servers()) {
        add_host_alerts(*node, view, alerts);
        if (node->hides_agent_status)
            alerts.push_back({AlertCode::agent_status_hidden, Severity::warning, node->node, {}});
        if (node->sessions && !agent_is_connected(*node, view) && expects_agents(view, policy))
            alerts.push_back({AlertCode::agent_missing, Severity::warning, node->node, {}});
        if (const auto* member = policy.find(node->node); member != nullptr && !member->maintenance.empty())
            alerts.push_back({AlertCode::maintenance, Severity::notice, node->node, {{"why", member->maintenance}}});
    }

    const auto serving = primaries(view, cluster_system(view));
    if (serving.size() != 1) return alerts;
    if (const auto& planned = serving.front()->planned) alerts.push_back(planned_operation_alert(*planned));
    for (const auto& member : policy.nodes) {
        const auto* node = view.find(member.name);
        if (node == nullptr || member.nofailover) continue;
        if (auto facts = hba_difference(*node, *serving.front()); !facts.empty())
            alerts.push_back({AlertCode::hba_differs, Severity::warning, member.name, std::move(facts)});
    }
    return alerts;
}

std::optional<Alert> assess_election(const View& view, const Policy& policy) {
    if (!primaries(view, cluster_system(view)).empty()) return std::nullopt;

    const Observation* best = nullptr;
    std::int64_t able = 0;
    for (const auto& node : view.nodes) {
        const bool abstains = word_of(node.node, view, policy).value_or(Word{}).abstains;
        // A server that is starting or being repaired takes part soon.
        if (!abstains && (can_vote(node, view, policy) || node.reach == Reach::rejecting)) ++able;

        const bool is_candidate = accepts_as(Role::standby, node) && !policy.find(node.node)->nofailover;
        if (is_candidate && (best == nullptr || better(node, *best, policy))) best = &node;
    }

    const auto needed = counts_nodes(policy) ? nodes_needed(view, {}, policy) : 1;
    if (best == nullptr || able >= needed) return std::nullopt;
    return Alert{AlertCode::election_blocked, Severity::critical, best->node, {{"able", able}, {"needed", needed}}};
}

std::string with_host_alerts(std::string message, const Alerts& alerts) {
    for (const auto code : host_alerts) {
        if (std::ranges::count(alerts, code, &Alert::code) == 0) continue;
        if (word_in(message).empty()) message += " |";
        message += status_item(code);
    }
    return message;
}

bool is_host_alert(AlertCode code) {
    return std::ranges::count(host_alerts, code) > 0;
}

}  // namespace pgcm::failover
