#include "upgrade/command.hpp"

#include <fmt/format.h>

#include "failover/sync_names.hpp"
#include "node/pooler/pause.hpp"
#include "operation/follow.hpp"
#include "output/units.hpp"
#include "upgrade/coordinator.hpp"
#include "upgrade/method.hpp"
#include "upgrade/participant.hpp"
#include "upgrade/steps.hpp"
#include "upgrade/workers.hpp"

namespace pgcm::upgrade {
namespace {

// Of one step. The agents go on after it.
constexpr milliseconds upgrade_patience = std::chrono::hours{12};

milliseconds time_to_copy(std::uint64_t bytes, std::uint64_t bytes_per_second) {
    return milliseconds{static_cast<std::int64_t>(bytes / std::max<std::uint64_t>(bytes_per_second / 1000, 1))};
}

// The standbys begin when the primary is back, and work at the same time.
void estimate_downtime(UpgradeCheck& check, const Survey& survey, const Policy& policy) {
    constexpr milliseconds stop_and_start = 2s;
    std::uint64_t bytes = 0;
    for (const auto& [location, size] : survey.bytes) bytes += size;

    std::vector<milliseconds> synchronous;
    for (auto& node : check.nodes) {
        auto downtime =
            stop_and_start + milliseconds{node.is_primary ? node.schema_check_ms : check.nodes.front().downtime_ms};
        if (node.method == FileTransfer::copy) downtime += time_to_copy(bytes, node.write_bytes_per_second);
        node.downtime_ms = downtime.count();
        check.without_failover = std::max(check.without_failover, downtime + stop_and_start);
        if (failover::may_be_waited_for(NodeName::make(node.node).value(), check.primary, policy) && !node.is_primary)
            synchronous.push_back(downtime);
    }

    std::ranges::sort(synchronous);
    const auto awaited = std::min<std::size_t>(
        policy.sync_strict ? static_cast<std::size_t>(policy.synchronous_standbys()) : 0, synchronous.size());
    check.without_writes = awaited > 0 ? synchronous[awaited - 1] : milliseconds{check.nodes.front().downtime_ms};

    if (policy.sync_mode == SyncMode::off)
        check.durability = "follow your synchronous_standby_names, which is carried over";
    else if (policy.sync_strict)
        check.durability =
            "wait for an upgraded standby, so none can be lost; with sync.strict = false they would resume after " +
            output::duration(milliseconds{check.nodes.front().downtime_ms});
    else
        check.durability = "are on the primary alone until a standby is upgraded, as whenever the standbys are down";
}

class UpgradeCommand : operation::Command {
  public:
    UpgradeCommand(const config::Config& config, const CommandOptions& options)
        : Command(config, options), may_link_(options.may_link) {}

    Result<UpgradeCheck> check(const Target& target) {
        if (auto ready = check_cluster(true); !ready) return fail(ready.error());
        const int version = major_version_of(*cluster_.view().find(primary()));
        if (target.version <= version)
            return fail(ErrorCode::usage,
                        fmt::format("--to {}: the cluster runs PostgreSQL {}", target.version, version),
                        "name a later major version; `pgcm upgrade --rollback` undoes an unfinished upgrade");

        if (auto opened = agents_.open(nodes_); !opened) return fail(opened.error());
        const auto survey = agents_.send(primary(), Order::survey, {{"target", target}});
        if (!survey) return fail(survey.error());

        UpgradeCheck result{version, target.version, primary(), {}, {}, {}, {}};
        for (const auto& node : nodes_) {
            OperationReport report;
            server::StepRunner step{report, options_.progress, "check",
                                    fmt::format("check {} for PostgreSQL {}", node.str(), target.version)};
            step.begin();
            const auto answer = agents_.send(
                node, Order::check,
                {{"target", target}, {"survey", *survey}, {"primary", node == primary()}, {"chooses_methods", true}});
            if (!answer) return fail(answer.error());
            const auto& checked = result.nodes.emplace_back(answer->get<NodeCheck>());
            step.end_as(checked.problems.empty() ? StepState::done : StepState::failed, "");
        }
        result.keeper = choose_methods(result.nodes, config().policy, may_link_);
        estimate_downtime(result, survey->get<Survey>(), config().policy);
        return result;
    }

    Result<PlannedOperation> upgrade(Target target) {
        const auto checked = check(target);
        if (!checked) return fail(checked.error());
        if (const auto problem = checked->first_problem()) return fail(*problem);

        auto operation = operation::new_operation(OperationKind::upgrade, fmt::format("upgrade to {}", target.version));
        operation.steps = upgrade_steps(primary(), checked->old_version, target.version);
        target.keeper = checked->keeper;
        for (const auto& node : checked->nodes) target.methods[node.node] = node.method;
        return carry_out(operation, target, check_text(*checked, {}));
    }

    Result<PlannedOperation> roll_back() {
        if (operation::is_worker_needed(config().state_dir)) return roll_back_running_upgrade();
        const auto states = read_states(true);
        if (!states) return fail(states.error());
        for (const auto& [node, state] : *states) {
            const bool can_return =
                !state.is_null() && state.at("version") == state.at("new_version") && state.at("has_unused_copy");
            if (!can_return)
                return fail(ErrorCode::refused,
                            fmt::format("cannot roll back: {} has no copy from before an upgrade", node.str()),
                            "a rollback works until `pgcm upgrade --finish`; remove a node that has joined since");
        }

        if (auto kept = check_keeper(*states); !kept) return fail(kept.error());
        if (auto possible = check_clone_sources(*states); !possible) return fail(possible.error());

        const auto& state = states->at(primary());
        const int old_version = state.at("old_version");
        const auto writes = agents_.send(primary(), Order::writes);
        if (!writes) return fail(writes.error());
        auto operation = operation::new_operation(OperationKind::rollback, fmt::format("rollback to {}", old_version));
        operation.steps = rollback_steps(primary(), old_version, state.at("new_version"));
        // Statistics lag, and begin anew on a promoted standby, so they prove no absence of writes.
        const auto known = writes->get<std::string>();
        return carry_out(operation, {},
                         loss_text(parse_time(state.at("stopped_at").get<std::string>())) +
                             (known.empty() ? "" : " They include at least " + known + ".") + restore_text(*states));
    }

    Result<PlannedOperation> finish() {
        const auto states = read_states(false);
        if (!states) return fail(states.error());
        std::string directories;
        for (const auto& [node, state] : *states)
            if (!state.is_null())
                directories += fmt::format("\n  {}: {}", node.str(), state.at("unused_data_dir").get<std::string>());
        if (directories.empty())
            return fail(ErrorCode::refused, "there is no upgrade to finish", "pgcm upgrade --to VERSION");

        auto operation = operation::new_operation(OperationKind::finish_upgrade, "end of the upgrade");
        operation.steps = finish_steps(config(), primary());
        return carry_out(operation, {},
                         "These copies will be deleted, and no rollback is possible afterwards:" + directories);
    }

    Result<OperationReport> abandon(bool to_old_version) {
        const auto record = running_record();
        if (!record) return fail(record.error());
        if (!to_old_version) return Command::abandon(*record, LocalRequest::abandon, "");
        if (const auto possible = check_old_data_is_available(*record); !possible) return fail(possible.error());
        // A standby cannot know whether another one has confirmed commits of the new version.
        const bool may_lose_writes = record->has_new_data || record->coordinator != config().local;
        return Command::abandon(*record, LocalRequest::abandon_to_old,
                                may_lose_writes ? " " + loss_text(record->stopped_at) : "");
    }

  private:
    using States = std::map<NodeName, nlohmann::json>;
    static std::string loss_text(const std::optional<WallTime>& since) {
        return fmt::format("ALL WRITES SINCE {} WILL BE LOST, including changes of the schema, roles and settings.",
                           since ? output::time(*since) : "THE UPGRADE");
    }

    static bool is_spent(const States::value_type& state) { return state.second.value("old_copy_spent", false); }

    Result<void> check_keeper(const States& states) const {
        const auto& of_primary = *states.find(primary());
        const auto keeper = NodeName::make(of_primary.second.value("keeper", "")).value_or(NodeName{});
        if (!is_spent(of_primary) || states.contains(keeper)) return {};
        return fail(
            ErrorCode::refused,
            fmt::format("cannot roll back: {} had the old version's data, and is no longer a node", keeper.str()),
            "pgcm upgrade --finish");
    }

    // A primary whose old copy is spent clones the keeper, and such a standby clones the primary, while writes wait.
    Result<void> check_clone_sources(const States& states) const {
        const auto keeper = NodeName::make(states.at(primary()).value("keeper", ""));
        for (const auto& state : states) {
            if (!is_spent(state)) continue;
            const auto source = state.first == primary() ? keeper.value() : primary();
            if (const auto obstacle = states.at(source).value("basebackup_obstacle", ""); !obstacle.empty())
                return fail(
                    ErrorCode::refused,
                    fmt::format("cannot roll back: pg_basebackup must clone {}, where {}", source.str(), obstacle),
                    "change its mode or move it away, and run this again");
        }
        return {};
    }

    // Otherwise this node would stop the only copy that it can run. A keeper that still copies has no server.
    Result<void> check_old_data_is_available(const UpgradeRecord& record) {
        if (!record.is_old_copy_spent) return {};
        const auto* keeper = cluster_.probe().find(record.keeper);
        if (keeper != nullptr && (keeper->reach == Reach::accepting || keeper->reach == Reach::refused)) return {};
        if (source_of_old_data(cluster_.view(), record) != nullptr) return {};
        return fail(ErrorCode::refused,
                    fmt::format("cannot roll back: only {} has the old version's data, and does not answer",
                                record.keeper.str()),
                    "start its host; if it is lost, abandon first on a node that has not linked, or else keep the new "
                    "version, on each host: pgcm upgrade --abandon");
    }

    std::string restore_text(const States& states) const {
        const auto nodes_with = [&](const char* flag) {
            std::string list;
            for (const auto& [node, state] : states)
                if (state.value(flag, false)) list += (list.empty() ? "" : ", ") + node.str();
            return list;
        };
        const auto names = nodes_with("old_copy_spent");
        if (names.empty()) return "";

        auto text = fmt::format("\nThe old data of {} was linked, and is cloned again.", names);
        if (is_spent(*states.find(primary())))
            text += fmt::format(" Writes stop until the primary has its clone; a switchover to {} first avoids that.",
                                states.at(primary()).value("keeper", ""));
        if (const auto full = nodes_with("must_delete_new_copy"); !full.empty())
            text += fmt::format("\nFor lack of space, {} will have NO DATA while cloning. Take a backup first.", full);
        return text;
    }

    Result<void> check_cluster(bool stops_primary) {
        if (auto found = find_all_nodes(); !found) return found;
        return stops_primary ? cluster_.run(node::check_poolers(config())) : Result<void>{};
    }

    Result<States> read_states(bool stops_primary) {
        const auto ready = check_cluster(stops_primary).and_then([this] { return agents_.open(nodes_); });
        if (!ready) return fail(ready.error());

        States states;
        for (const auto& node : nodes_) {
            const auto state = agents_.send(node, Order::state);
            if (!state) return fail(state.error());
            states[node] = *state;
        }
        return states;
    }

    Result<PlannedOperation> carry_out(const PlannedOperation& operation, const Target& target,
                                       const std::string& plan) {
        return Command::carry_out(operation, plan, upgrade_patience, [&] {
            return agents_.send(primary(), Order::begin, begin_arguments(operation, primary(), target));
        });
    }

    Result<UpgradeRecord> running_record() const {
        const auto record = load_record(config().state_dir);
        if (!record) return fail(record.error());
        if (!*record || !config().local || !operation::is_worker_needed(config().state_dir))
            return fail(ErrorCode::refused, "no upgrade is in progress on this host", "pgcm operation");
        return **record;
    }

    // The agents are held, so the request goes to the worker on this host.
    Result<PlannedOperation> roll_back_running_upgrade() {
        const auto record = running_record();
        if (!record) return fail(record.error());
        if (record->coordinator != config().local)
            return fail(
                ErrorCode::refused, "the upgrade is in progress, and " + record->coordinator.str() + " coordinates it",
                "run this on that host; if it is lost, run `pgcm upgrade --rollback --abandon` on each other one");
        if (record->operation.kind != OperationKind::upgrade || record->is_released)
            return fail(ErrorCode::busy, record->operation.title + " is about to end", "pgcm operation --wait");
        if (auto possible = check_old_data_is_available(*record); !possible) return fail(possible.error());

        auto operation =
            operation::new_operation(OperationKind::rollback, fmt::format("rollback to {}", record->old_copy.version));
        operation.steps = return_steps(record->coordinator, record->old_copy.version, record->is_committed);
        const auto plan = record->has_new_data
                              ? loss_text(record->stopped_at)
                              : "The new version has not started yet; writes that it takes from now on are lost.";
        if (auto agreed = options_.agree(plan); !agreed) return fail(agreed.error());
        if (options_.dry_run) return operation;

        if (auto written = operation::write_request(config().state_dir, record->operation, LocalRequest::rollback);
            !written)
            return fail(written.error());
        auto ended = operation::follow_operation(cluster_, record->operation.id, {options_.progress, upgrade_patience});
        if (ended && ended->state == operation::OperationState::done)
            return fail("the upgrade was complete before the rollback began", "pgcm upgrade --rollback");
        return ended.transform([&](PlannedOperation returned) {
            returned.title = operation.title;
            return returned;
        });
    }

    bool may_link_;
};

}  // namespace

Result<UpgradeCheck> check_upgrade(const config::Config& config, const Target& target, const CommandOptions& options) {
    return UpgradeCommand{config, options}.check(target);
}

Result<PlannedOperation> run_upgrade(const config::Config& config, const Target& target,
                                     const CommandOptions& options) {
    return UpgradeCommand{config, options}.upgrade(target);
}

Result<PlannedOperation> roll_back(const config::Config& config, const CommandOptions& options) {
    return UpgradeCommand{config, options}.roll_back();
}

Result<PlannedOperation> finish_upgrade(const config::Config& config, const CommandOptions& options) {
    return UpgradeCommand{config, options}.finish();
}

Result<OperationReport> abandon_upgrade(const config::Config& config, bool to_old_version,
                                        const CommandOptions& options) {
    return UpgradeCommand{config, options}.abandon(to_old_version);
}

}  // namespace pgcm::upgrade
