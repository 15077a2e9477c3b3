#include "failover/readiness.hpp"

#include <algorithm>

#include "failover/agent_reports.hpp"
#include "failover/elect.hpp"
#include "failover/hosts.hpp"
#include "failover/manual_checks.hpp"
#include "failover/outlook.hpp"
#include "failover/promises.hpp"
#include "failover/proxy_vote.hpp"
#include "failover/sync_names.hpp"
#include "failover/sync_record.hpp"
#include "model/unfinished_operation.hpp"

namespace pgcm::failover {
namespace {

constexpr milliseconds longest_archive_stall = 60s;

void add_agent_alerts(const Observation& node, const View& view, const Policy& policy, Alerts& alerts) {
    for (auto& alert : host_alerts_of(node, view)) {
        if (is_critical_on_primary(alert.code) && node.role == Role::primary) alert.severity = Severity::critical;
        alerts.push_back(std::move(alert));
    }
    if (node.hides_agent_status) alerts.push_back({AlertCode::agent_status_hidden, Severity::warning, node.node, {}});
    if (!node.sessions || !expects_agents(view, policy)) return;
    if (!has_agent(node, view, policy))
        return alerts.push_back({AlertCode::agent_missing, Severity::warning, node.node,
                                 view.planned ? Facts{{"may_be_held", true}} : Facts{}});

    const auto voters = view.voters();
    const auto missed = std::ranges::find_if(voters, [&](const Observation* voter) {
        const bool session_hangs = is_vote_stuck(*voter, policy) && voter->vote->holder == node.node;
        return voter->reach == Reach::accepting && (session_hangs || !is_logged_in(node, *voter, view));
    });
    if (missed != voters.end())
        alerts.push_back(
            {AlertCode::agent_cannot_connect, Severity::warning, node.node, {{"server", (*missed)->node.str()}}});
}

// Settings of roles and databases replicate, so those of the primary stand for all.
void add_durability_alert(const Observation& node, const View& view, const Policy& policy, Alerts& alerts) {
    const bool is_primary = node.role == Role::primary;
    const bool commits_should_wait = policy.sync_mode != SyncMode::off && confirming_standbys(policy) > 0;
    for (const auto& [setting, value, scope] : weak_durability_of(node, view)) {
        const bool skips_standbys = scope.empty() && value != "remote_write" && commits_should_wait;
        const bool matters = setting == "fsync" || skips_standbys || counts_nodes(policy);
        if (!matters || (!scope.empty() && !is_primary)) continue;

        Facts facts{{"setting", setting}, {"value", value}};
        if (!scope.empty()) facts.push_back({"scope", scope});
        const auto severity = is_primary && scope.empty() ? Severity::critical : Severity::warning;
        return alerts.push_back({AlertCode::commits_not_durable, severity, node.node, std::move(facts)});
    }
}

// Not where the operator has chosen to do without a failover, or nothing runs pgcm but a monitor.
std::optional<Alert> failover_alert(const Observation& primary, const View& view, const Policy& policy) {
    const bool is_promised = configured_tolerance(policy) > 0 && policy.mode == FailoverMode::automatic &&
                             !paused(view, {}) && expects_agents(view, policy);
    const auto is_beside_it = [&](const Observation& node) { return host_of(node, view) == host_of(primary, view); };
    if (!is_promised || std::ranges::all_of(view.nodes, is_beside_it)) return std::nullopt;

    auto outlook = outlook_without(primary.node, view, policy);
    if (outlook.primary) return std::nullopt;

    const auto& cause = outlook.reasons.front();
    Facts facts{{"rule", std::string{name_of(cause.rule)}}};
    if (cause.node) facts.push_back({"about", cause.node->str()});
    facts.insert(facts.end(), cause.facts.begin(), cause.facts.end());
    return Alert{AlertCode::failover_impossible, Severity::warning, primary.node, std::move(facts)};
}

// An etcd that does not answer at all has its own alert.
std::optional<Alert> etcd_member_alert(const View& view) {
    const auto down = std::ranges::find_if(view.placement.etcd, &EtcdMember::is_down);
    const auto* etcd = view.find_voter(NodeName::make(first_etcd_voter).value());
    if (down == view.placement.etcd.end() || etcd == nullptr || etcd->reach != Reach::accepting) return std::nullopt;
    return Alert{AlertCode::check_failed,
                 Severity::warning,
                 etcd->node,
                 {{"message", "its member at " + down->host + " is down, or apart from the others"}}};
}

// The first rule that admits a client on the primary only, or rejects it on the standby only.
Facts hba_difference(const Observation& standby, const Observation& primary) {
    if (!standby.hba_rules || !primary.hba_rules) return {};
    for (const auto& [node, other] : {std::pair{&primary, &standby}, std::pair{&standby, &primary}}) {
        for (const auto& rule : *node->hba_rules) {
            const bool locks_out = rule.rejects == (node == &standby);
            if (locks_out && !std::ranges::contains(*other->hba_rules, rule.hash, &HbaDigest::hash))
                return {{"line", rule.line}, {"only_on", node->node.str()}};
        }
    }
    return {};
}

// The agent of the node that is out of sync may be down, or may know only an older version.
std::optional<Alert> out_of_sync_alert(const View& view, const Policy& policy) {
    for (const auto& node : view.nodes) {
        const auto record = record_trusted_by(node.node, view, {}, policy);
        if (!record || record->state != SyncState::out_of_sync) continue;

        const auto& standby = other_node(record->primary, view);
        Facts facts{{"primary", record->primary.str()}, {"since", format_time(record->since)}};
        const auto reached = position(standby), end = position(*view.find(record->primary));
        if (reached) facts.push_back({"lsn", to_string(*reached)});
        if (reached && end) facts.push_back({"lag_bytes", static_cast<std::int64_t>(bytes_between(*reached, *end))});
        return Alert{AlertCode::out_of_sync, Severity::warning, standby.node, std::move(facts)};
    }
    return std::nullopt;
}

}  // namespace

bool is_change_interrupted(const Observation& primary, const Policy& policy) {
    const auto is_command = [](const std::string& session) { return session.starts_with(command_session); };
    return policy.is_in_transition &&
           std::ranges::none_of(primary.sessions.value_or(std::vector<std::string>{}), is_command);
}

Alerts assess_readiness(const View& view, const Policy& policy) {
    Alerts alerts;
    if (auto alert = out_of_sync_alert(view, policy)) alerts.push_back(std::move(*alert));
    for (const auto* node : view.servers()) {
        add_agent_alerts(*node, view, policy, alerts);
        if (policy.find_copy(node->node) == nullptr) add_durability_alert(*node, view, policy, alerts);
        if (node->archive_stall >= longest_archive_stall)
            alerts.push_back({AlertCode::archive_failing,
                              Severity::warning,
                              node->node,
                              {{"since_ms", node->archive_stall->count()}}});
        if (const auto* member = policy.find(node->node); member != nullptr && !member->maintenance.empty())
            alerts.push_back({AlertCode::maintenance, Severity::notice, node->node, {{"why", member->maintenance}}});
    }

    if (auto alert = etcd_member_alert(view)) alerts.push_back(std::move(*alert));
    if (auto alert = unfinished_operation(view, policy.instance)) alerts.push_back(std::move(*alert));
    const auto serving = primaries(view, cluster_system(view));
    if (serving.size() != 1) return alerts;
    if (is_change_interrupted(*serving.front(), policy)) {
        const bool holds_commits = policy.sync_degrade_after == Policy::never;
        alerts.push_back({AlertCode::change_unfinished,
                          holds_commits ? Severity::warning : Severity::notice,
                          serving.front()->node,
                          {}});
    }
    if (auto alert = failover_alert(*serving.front(), view, policy)) alerts.push_back(std::move(*alert));
    for (const auto& member : policy.nodes) {
        const auto* node = view.find(member.name);
        if (node == nullptr || member.nofailover) continue;
        if (auto facts = hba_difference(*node, *serving.front()); !facts.empty())
            alerts.push_back({AlertCode::hba_differs, Severity::warning, member.name, std::move(facts)});
    }
    return alerts;
}

std::optional<NodeName> cut_off_holder(const View& view, const Policy& policy) {
    for (const auto& witness : view.witnesses) {
        const auto vote = witness.vote.value_or(Vote{});
        const auto* holder = vote.holder ? view.find(*vote.holder) : nullptr;
        // etcd shows no age, but its key expires.
        const bool is_renewed = vote.silent.value_or(0ms) < policy.lease_ttl;
        if (holder != nullptr && holder->reach == Reach::silent && is_renewed) return holder->node;
    }
    return std::nullopt;
}

std::optional<Alert> assess_election(const View& view, const Policy& policy) {
    if (!primaries(view, cluster_system(view)).empty()) return std::nullopt;

    const Observation *best = nullptr, *starting = nullptr;
    std::int64_t able = 0;
    for (const auto& node : view.nodes) {
        const auto word = word_of(node.node, view, policy).value_or(Word{});
        if (word.abstains && word.starting) starting = &node;
        const bool is_promotable = !policy.find(node.node)->nofailover;
        // A server that is starting or being repaired takes part soon.
        const bool takes_part = can_vote(node, view, policy) || node.reach == Reach::rejecting;
        if (takes_part && !word.abstains && (is_promotable || counts_nodes(policy))) ++able;

        const bool is_candidate = accepts_as(Role::standby, node) && is_promotable;
        if (is_candidate && (best == nullptr || better(node, *best, policy))) best = &node;
    }

    const auto needed = counts_nodes(policy) ? nodes_needed(view, {}, policy) : 1;
    if (best == nullptr) return std::nullopt;
    if (policy.sync_adaptive && !against_third_promise(*best, view, {}, policy)) ++able;
    const auto votes = std::ranges::count_if(
        view.voters(), [&](const Observation* voter) { return voter != starting && can_vote(*voter, view, policy); });
    const bool needs_its_vote = starting != nullptr && votes < majority_of(policy.voters());
    if (able >= needed && !needs_its_vote) return std::nullopt;

    Facts facts;
    if (able < needed) facts = {{"able", able}, {"needed", needed}};
    if (const auto holder = cut_off_holder(view, policy)) facts.push_back({"holder", holder->str()});
    if (starting != nullptr) facts.push_back({"starting", starting->node.str()});
    return Alert{AlertCode::election_blocked, Severity::critical, best->node, std::move(facts)};
}

}  // namespace pgcm::failover
