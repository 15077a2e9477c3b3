#include "commands/planned/plans.hpp"

#include <fmt/format.h>

#include "commands/commands.hpp"
#include "commands/parameter.hpp"
#include "config/members.hpp"
#include "failover/alerts.hpp"
#include "failover/maintenance.hpp"
#include "failover/manual_checks.hpp"
#include "failover/membership/site_switch.hpp"
#include "failover/soundness.hpp"
#include "node/pooler/pause.hpp"
#include "operation/site_steps.hpp"
#include "output/words.hpp"
#include "server/databases.hpp"

namespace pgcm::commands {
namespace {

// The settings that a restart would change, with their present and next values. pg_file_settings also shows the edits
// that no reload has seen yet.
constexpr std::string_view pending_settings_sql = R"(SELECT s.name, s.setting, coalesce(f.setting, s.boot_val)
  FROM pg_settings s LEFT JOIN (SELECT DISTINCT ON (lower(name)) * FROM pg_file_settings
                                 ORDER BY lower(name), seqno DESC) f ON lower(f.name) = lower(s.name)
 WHERE s.pending_restart OR s.context = 'postmaster' AND f.error IS NOT NULL)";

struct PendingRestart {
    std::string reasons;  // empty: none is needed
    bool raises_limit = false, lowers_limit = false;
};

Result<PendingRestart> pending_restart_of(operation::BlockingCluster& cluster, const NodeName& node,
                                          const Alerts& alerts) {
    const auto settings = cluster.query(node, std::string{pending_settings_sql});
    if (!settings) return fail(settings.error());

    PendingRestart pending;
    const auto add = [&](const std::string& reason) {
        pending.reasons += (pending.reasons.empty() ? "" : ", ") + reason;
    };
    for (const auto& row : settings->rows) {
        const auto name = row.at(0).value_or("");
        add(name);
        if (!limits_replay(name)) continue;
        const auto number = [&](std::size_t column) { return std::atoi(row.at(column).value_or("").c_str()); };
        (number(2) < number(1) ? pending.lowers_limit : pending.raises_limit) = true;
    }
    for (const auto& alert : alerts)
        if (alert.code == AlertCode::binary_replaced && alert.node == node) add("new binary");
    return pending;
}

Result<NodeName> primary_that_can_operate(operation::BlockingCluster& cluster) {
    cluster.probe();
    return operation::check_agents_can_operate(cluster).and_then([&] { return cluster.primary(); });
}

Result<void> check_poolers(operation::BlockingCluster& cluster) {
    return cluster.run(node::check_poolers(cluster.config()));
}

// The preconditions of `pgcm switchover`.
Result<void> check_switchover(const operation::BlockingCluster& cluster, const std::optional<NodeName>& to) {
    return switch_over(cluster.config(), {.to = to, .dry_run = true}).transform([](const CommandResult&) {});
}

operation::PlannedStep switchover_step(operation::BlockingCluster& cluster, const NodeName& from,
                                       const std::optional<NodeName>& to) {
    auto what = fmt::format("switch over from {} to {}", from.str(), to ? to->str() : "the best standby");
    const auto& config = cluster.config();
    const auto databases =
        cluster.run(server::databases_with_unlogged_tables(config.reach(*config.find(from)), cluster.resolver()));
    if (!databases.empty()) what += ", which empties the unlogged tables in " + databases;
    return {operation::PlannedStepKind::switchover, what, from, to.value_or(NodeName{}).str()};
}

// A node in maintenance that is down is left out.
Result<std::vector<NodeName>> standbys_to_restart(const View& view, const Policy& policy, const NodeName& primary) {
    std::vector<NodeName> standbys;
    for (const auto* server : view.servers()) {
        const auto& name = server->node;
        const bool is_up = accepts_as(Role::standby, *server);
        if (name == primary || (!is_up && !policy.find(name)->maintenance.empty())) continue;
        if (!is_up || !has_session(*server, agent_session(name)))
            return fail(ErrorCode::refused,
                        fmt::format("cannot restart all servers: {} of {} is not running",
                                    is_up ? "the agent" : "the server", name.str()),
                        "pgcm status");
        standbys.push_back(name);
    }
    const bool loses_lease = policy.quorum == Quorum::majority &&
                             failover::voters_in_reach_beside(view, primary) < majority_of(policy.voters());
    if (loses_lease)
        return fail(ErrorCode::refused, "cannot restart all servers: too few voters are up to do without one",
                    "pgcm status");
    return standbys;
}

// What would make the switchover fail, or leave clients without a server, after votes have moved already.
std::string against_nodes_of(const std::string& site, const Observation& primary, const View& view,
                             const config::Config& config, const std::optional<NodeName>& only) {
    for (const auto& node : config.nodes) {
        if (node.site != site || !node.needs_routes() || node.name != only.value_or(node.name)) continue;
        if (failover::needs_forced_switchover(*view.find(node.name), primary, view))
            return output::words(failover::defect_of(node.name, view));
    }
    return {};
}

// Empty if the steps do not move the primary.
std::optional<NodeName> target_of(const std::vector<operation::PlannedStep>& steps) {
    const auto step = std::ranges::find(steps, operation::PlannedStepKind::switchover, &operation::PlannedStep::kind);
    return step != steps.end() ? std::optional{NodeName::make(step->argument).value()} : std::nullopt;
}

// Why the primary cannot move to that site; empty if it can.
std::string obstacle_to_site(const operation::SiteGoal& goal, const NodeName& primary, const View& view,
                             const config::Config& config, bool accepts_losses) {
    if (auto why = failover::against_site_switch(goal.site, view, config.policy, accepts_losses); !why.empty())
        return why;

    const auto target = target_of(operation::site_switch_steps(goal, primary, view, config.policy));
    if (!target) return "too few of its promotable nodes are up";
    if (goal.primary && target != goal.primary) return goal.primary->str() + " is down, or may not be promoted";

    // The switchover itself is never forced.
    return against_nodes_of(goal.site, *view.find(primary), view, config, accepts_losses ? target : std::nullopt);
}

}  // namespace

Result<operation::PlannedOperation> plan_rolling_restart(operation::BlockingCluster& cluster, bool only_pending) {
    const auto primary = primary_that_can_operate(cluster);
    if (!primary) return fail(primary.error());
    const auto& view = cluster.view();
    const auto& policy = cluster.config().policy;
    auto nodes = standbys_to_restart(view, policy, *primary);
    if (!nodes) return fail(nodes.error());
    nodes->push_back(*primary);

    auto operation = operation::new_operation(operation::OperationKind::rolling_restart, "rolling restart");
    const auto alerts = failover::assess(view, policy);
    for (const auto& node : *nodes) {
        const auto pending = pending_restart_of(cluster, node, alerts);
        if (!pending) return fail(pending.error());
        if (only_pending && pending->reasons.empty()) continue;

        // A standby must not have a lower limit than its primary, so the primary lowers it first.
        const bool goes_first = node == *primary && pending->lowers_limit;
        if (goes_first && pending->raises_limit)
            return fail(
                ErrorCode::refused,
                "no order of restarts fits these settings, of which some rise and some fall: " + pending->reasons,
                "undo one of the changes, or make them with `pgcm settings --restart`");

        operation::PlannedStep step{operation::PlannedStepKind::restart, "restart " + node.str(), node};
        if (node == *primary) {
            if (auto usable = check_poolers(cluster); !usable) return fail(usable.error());
            step.what = "restart the primary " + node.str();
            if (!goes_first && failover::switchover_target(view, State{}, policy))
                step = switchover_step(cluster, node, {});
        }
        if (!pending->reasons.empty()) step.what += " (" + pending->reasons + ")";
        operation.steps.insert(goes_first ? operation.steps.begin() : operation.steps.end(), std::move(step));
    }
    return operation;
}

Result<operation::PlannedOperation> plan_scheduled_switchover(operation::BlockingCluster& cluster,
                                                              const std::optional<NodeName>& to, WallTime at) {
    const auto primary = primary_that_can_operate(cluster);
    if (!primary) return fail(primary.error());
    if (auto possible = check_switchover(cluster, to); !possible) return fail(possible.error());

    auto operation = operation::new_operation(operation::OperationKind::switchover,
                                              to ? "switchover to " + to->str() : "switchover");
    operation.not_before = at;
    operation.steps.push_back(switchover_step(cluster, *primary, to));
    return operation;
}

Result<void> check_site_switch(operation::BlockingCluster& cluster, const operation::SiteGoal& goal,
                               bool accepts_losses) {
    const auto primary = cluster.primary();
    if (!primary) return fail(primary.error());
    const auto& view = cluster.view();
    const auto& config = cluster.config();
    if (config.find(*primary)->site == goal.site) return {};

    const auto obstacle = obstacle_to_site(goal, *primary, view, config, accepts_losses);
    if (obstacle.empty()) return check_poolers(cluster);

    std::string hint = "see `pgcm status`; ";
    if (obstacle_to_site(goal, *primary, view, config, true).empty()) hint += "to switch now anyway, use --force; ";
    return fail(ErrorCode::refused, fmt::format("cannot switch over to site {}: {}", goal.site, obstacle),
                hint + "if the active site is lost, run `pgcm recover`");
}

Result<operation::PlannedOperation> plan_site_switch(operation::BlockingCluster& cluster,
                                                     const operation::SiteGoal& goal, bool accepts_losses) {
    const auto primary = primary_that_can_operate(cluster);
    if (!primary) return fail(primary.error());
    const auto& view = cluster.view();
    const auto& config = cluster.config();
    const auto& policy = config.policy;

    auto operation = operation::new_operation(operation::OperationKind::site_switch, "switchover to site " + goal.site);
    operation.goal = goal;
    operation.steps = operation::site_switch_steps(goal, *primary, view, policy);
    const bool moves_primary = config.find(*primary)->site != goal.site;
    if (!moves_primary && operation.steps.size() == 1)
        return fail(ErrorCode::refused, "site " + goal.site + " is the active one already",
                    "to change the primary within it: pgcm switchover --to NODE");
    if (!moves_primary) return operation;

    if (auto possible = check_site_switch(cluster, goal, accepts_losses); !possible) return fail(possible.error());
    const auto target = target_of(operation.steps).value();
    auto& switchover =
        *std::ranges::find(operation.steps, operation::PlannedStepKind::switchover, &operation::PlannedStep::kind);
    switchover = switchover_step(cluster, *primary, target);
    if (const auto lost = failover::assess_logical_slots(view, target)) switchover.what += "; " + output::words(*lost);
    return operation;
}

Result<operation::PlannedOperation> plan_maintenance(operation::BlockingCluster& cluster, const NodeName& node,
                                                     const std::string& why) {
    const auto& policy = cluster.config().policy;
    auto operation = operation::new_operation(operation::OperationKind::maintenance, "pause " + node.str());
    if (!policy.find(node)->maintenance.empty()) return operation;

    const auto primary = primary_that_can_operate(cluster);
    if (!primary) return fail(primary.error());
    if (const auto obstacle = failover::against_maintenance(cluster.view(), policy, node); !obstacle.empty())
        return fail(ErrorCode::refused, fmt::format("cannot take {} out for maintenance: {}", node.str(), obstacle),
                    "start or resume the other nodes first; see `pgcm status`");
    if (const auto storable = config::members_of(cluster.config(), {}); !storable) return fail(storable.error());

    if (node == *primary) {
        if (auto possible = check_switchover(cluster, {}); !possible) return fail(possible.error());
        operation.steps.push_back(switchover_step(cluster, node, {}));
    }
    operation.steps.push_back({operation::PlannedStepKind::maintenance,
                               "exclude " + node.str() + " from elections, synchronous commits and readers", node,
                               "by " + operation.by + (why.empty() ? "" : ": " + why)});
    return operation;
}

}  // namespace pgcm::commands
