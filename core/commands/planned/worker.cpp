#include "commands/planned/worker.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "commands/planned/plans.hpp"
#include "commands/restart.hpp"
#include "config/load.hpp"
#include "failover/manual_checks.hpp"
#include "failover/membership/site_switch.hpp"
#include "model/json_reader.hpp"
#include "model/request_expiry.hpp"
#include "operation/command_lock.hpp"
#include "operation/planned_coordinator.hpp"
#include "operation/preconditions.hpp"
#include "operation/worker_host.hpp"
#include "output/units.hpp"
#include "postgres/protocol.hpp"
#include "server/alter_system.hpp"

namespace pgcm::commands {
namespace {

constexpr milliseconds stop_delay = 3s;

class PlannedTasks final : public operation::PlannedCoordinator {
  public:
    explicit PlannedTasks(operation::BlockingCluster& servers) : PlannedCoordinator(servers), servers_(servers) {}

  private:
    using Detail = operation::Detail;

    Result<bool> take_locks(const NodeName& primary) override {
        const auto key = postgres::lock_arguments(config().cluster, postgres::TurnLock::operation_worker);
        const auto taken = servers_.query(primary, "SELECT pg_catalog.pg_try_advisory_lock" + key);
        if (!taken) return fail(taken.error());
        if (taken->single() != "t") return false;

        // An operation that begins at once is covered by the lock of its command.
        const auto& planned = cluster_.view().find(primary)->planned;
        const bool begins_on_schedule = planned && planned->not_before && planned->step.empty();
        return !begins_on_schedule || command_lock_.acquire().has_value();
    }

    bool has_other_worker() const override { return operation::is_worker_needed(config().state_dir); }

    std::string state_before(const operation::PlannedStep& step) override {
        if (step.kind == operation::PlannedStepKind::restart) return start_time_of(step.node);
        if (operation_.kind != OperationKind::rolling_restart || config().find(step.node) == nullptr) return "";

        auto primary = connection_to(step.node);
        return nlohmann::json(servers_.run(server::waiting_settings(primary)).value_or(server::Parameters{})).dump();
    }

    server::ServerConnection connection_to(const NodeName& node) {
        return {servers_.executor(), servers_.resolver(), config().reach(*config().find(node)), node.str(),
                config().command_timeout};
    }

    // In a rolling restart, the former primary must be back with its new settings.
    Result<void> verify_restart(const operation::PlannedStep& switchover) {
        if (operation_.kind != OperationKind::rolling_restart) return {};
        if (auto back = wait_until_back(switchover.node); !back || switchover.before.empty()) return back;

        auto former = connection_to(switchover.node);
        return servers_.run(verify_new_settings(former, read_json(switchover.before).get<server::Parameters>()));
    }

    Detail execute(const operation::PlannedStep& step) override {
        if (step.kind == operation::PlannedStepKind::verify_site) return verify_site(step.argument);
        if (begins_scheduled_site_switch(step))
            if (auto possible = check_site_switch(servers_, *operation_.goal, false); !possible)
                return fail(possible.error());
        if (step.kind == operation::PlannedStepKind::activate) return activate(step.node);
        if (step.kind == operation::PlannedStepKind::passivate) return set_passive(step.node, true);
        if (config().find(step.node) == nullptr) return fail(step.node.str() + " is no longer a node of the cluster");
        wait_for_earlier_requests();
        const auto primary = cluster_.primary();
        if (!primary) return fail(primary.error());

        if (step.kind == operation::PlannedStepKind::restart) return restart(step);
        if (step.kind == operation::PlannedStepKind::switchover) return switch_over_from(step, *primary);
        if (step.kind == operation::PlannedStepKind::maintenance) return begin_maintenance(step);
        return fail(fmt::format("the step {} does not belong to this operation", name_of(step.kind)));
    }

    // The command's checks may be hours old.
    bool begins_scheduled_site_switch(const operation::PlannedStep& step) const {
        const bool is_first = &step == &operation_.steps.front() && !is_repeated_;
        return is_first && operation_.not_before && operation_.goal && !operation_.goal->is_given_up;
    }

    // A worker that died may have left a request that an agent is carrying out.
    void wait_for_earlier_requests() {
        cluster_.wait_until(config().command_timeout, [this](const View& view) {
            const auto name = cluster_.primary();
            const auto* primary = name ? view.find(*name) : nullptr;
            if (primary == nullptr) return false;
            const auto& request = primary->rebuild;
            const bool is_restarting = request && request->restarts && stands(*request, view);
            return !is_restarting && operation::check_no_switchover(view).has_value();
        });
    }

    std::string start_time_of(const NodeName& node) {
        if (config().find(node) == nullptr) return "";
        const auto time = servers_.query(node, "SELECT pg_catalog.pg_postmaster_start_time()");
        return time ? time->single().value_or("") : "";
    }

    Result<void> wait_until_back(const NodeName& name) {
        const auto is_back = [&](const View& view) {
            const auto primary = cluster_.primary();
            if (!primary || !has_session(*view.find(*primary), agent_session(name))) return false;
            return is_replicating(*view.find(name), view, config().policy);
        };
        const auto timeout = config().command_timeout + config().policy.primary_start_timeout;
        CancellationWatch cancellation{name};
        if (cluster_.wait_until(timeout, [&](const View& view) { return !cancellation.check(view) || is_back(view); }))
            return cancellation.check(cluster_.view());
        return fail(ErrorCode::timeout,
                    fmt::format("{} does not stream from the primary after {}", name.str(), output::duration(timeout)),
                    "pgcm status; on its host: pgcm history");
    }

    Detail restart(const operation::PlannedStep& step) {
        // The node's agent may have just taken the earlier worker's request, and be about to stop the server.
        if (is_repeated_)
            cluster_.wait_until(stop_delay, [&](const View&) { return start_time_of(step.node) != step.before; });
        auto done = wait_until_back(step.node);
        const bool was_restarted = !step.before.empty() && start_time_of(step.node) != step.before;
        if (done && !was_restarted) {
            const auto before = cluster_.view();
            done = primary_for_restart(before, step.node).and_then([&](const NodeName& primary) {
                return servers_.run(restart_server(config(), servers_.resolver(), step.node, primary));
            });
            if (done) done = servers_.run(wait_for_replication(config(), before));
            if (done) done = wait_until_back(step.node);
        }
        return done.transform(operation::no_detail);
    }

    Detail switch_over_from(const operation::PlannedStep& step, const NodeName& primary) {
        const auto to = NodeName::make(step.argument);
        if (primary != step.node) {
            if (to && primary != *to)
                return fail(ErrorCode::refused, primary.str() + " has become the primary meanwhile", "pgcm switchover");
            if (has_session(*cluster_.view().find(primary), agent_session(step.node)))
                if (auto restarted = verify_restart(step); !restarted) return fail(restarted.error());
            // Without a target, the aim was to move the primary away, and its host may be down.
            cluster_.wait_until(config().policy.follow_check_after, [&](const View& view) {
                return streams(*view.find(step.node), *view.find(primary), config().policy);
            });
            return primary.str() + " is the primary";
        }

        // A standby that has just returned may still be catching up.
        cluster_.wait_until(config().command_timeout, [&](const View& view) {
            return to ? failover::against_switchover(view, State{}, config().policy, *to).empty()
                      : failover::switchover_target(view, State{}, config().policy).has_value();
        });
        const auto done = switch_over(config(), {.to = to ? std::optional{*to} : std::nullopt});
        cluster_.probe();
        if (!done) return fail(done.error());
        if (auto restarted = verify_restart(step); !restarted) return fail(restarted.error());
        const auto outage = done->report.outage;
        return cluster_.primary().value_or(NodeName{}).str() + " is the primary" +
               (outage && operation_.goal ? "; writes were unavailable for " + output::duration(*outage) : "");
    }

    Detail begin_maintenance(const operation::PlannedStep& step) {
        const auto done = change_members(config(), {.alters = {{step.node, {"maintenance=" + step.argument}}}});
        return done.transform(
            [&](const CommandResult&) { return "end it with: pgcm resume " + shell_quoted(step.node.str()); });
    }

    // After a failover during the switch, the former primary is still rejoining.
    Detail activate(const NodeName& member) {
        cluster_.wait_until(config().policy.primary_start_timeout, [this](const View& view) {
            return failover::returning_standby(view, config().policy).empty();
        });
        return set_passive(member, false);
    }

    Detail set_passive(const NodeName& member, bool is_passive) {
        wait_for_earlier_requests();
        const auto done = change_members(config(), {.alters = {{member, {fmt::format("passive={}", is_passive)}}}});

        // The next step is planned by the membership that the local agent has stored.
        cluster_.wait_until(config().command_timeout, [this](const View& view) {
            const auto stored = config::kept_members(config().state_dir, config().cluster);
            return stored && stored->edition >= view.local_node()->members;
        });
        return done.transform([](const CommandResult&) { return std::string{}; });
    }

    Detail verify_site(const std::string& site) {
        if (config().policy.is_in_transition)
            if (auto settled = set_passive(*config().local, false); !settled) return settled;

        std::string obstacle;
        cluster_.wait_until(config().policy.follow_check_after, [&](const View& view) {
            obstacle = failover::against_active_site(site, view, config().policy);
            return obstacle.empty();
        });
        if (!obstacle.empty()) return fail(obstacle, "pgcm status");
        judge_site_switch();
        return cluster_.primary().value_or(NodeName{}).str() + " is the primary";
    }

    operation::BlockingCluster& servers_;
    operation::CommandLock command_lock_{config(), "scheduled operation", {}};
};

// A change of nothing completes one whose target is stored, and undoes any other.
Result<void> settle_membership(const config::Config& config) {
    if (!config.policy.is_in_transition) return {};

    operation::CommandLock lock{config, "interrupted change", {}};
    if (auto locked = lock.acquire(); !locked) return locked;
    const MembersRequest unchanged{.alters = MembersRequest::Alteration{*config.local, {}}};
    return change_members(config, unchanged).transform([](const CommandResult&) {});
}

}  // namespace

Result<void> work_on_operation(const std::string& config_file) {
    // The membership may change between two steps.
    for (;;) {
        auto config = config::load(config_file);
        if (!config) return fail(config.error());
        if (!config->local) return {};

        operation::BlockingCluster cluster{std::move(*config), postgres::worker_session};
        PlannedTasks tasks{cluster};
        if (auto done = tasks.run(); !done) return done;
        if (!tasks.has_more_steps()) return settle_membership(cluster.config());
    }
}

}  // namespace pgcm::commands
