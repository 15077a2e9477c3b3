// `pgcm restore`: checks the target and the nodes, hands the operation to the primary's agent, and reports its
// progress.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "backup/commands.hpp"
#include "backup/inspection.hpp"
#include "backup/orders.hpp"
#include "backup/restore_host.hpp"
#include "backup/restore_steps.hpp"
#include "failover/membership/recovery.hpp"
#include "failover/promises.hpp"
#include "failover/sites.hpp"
#include "output/units.hpp"
#include "server/data_directory/used_places.hpp"

namespace pgcm::backup {
namespace {

using operation::OperationKind;
using operation::PlannedOperation;

class RestoreCommand : operation::Command {
  public:
    using Command::Command;

    Result<PlannedOperation> restore(const Target& target) {
        OperationReport checks;
        std::optional<RestorePlan> plan;
        auto done = find_participants();
        if (done)
            done = server::run_blocking_step(
                checks, options_.progress, "check", "check that the archive reaches " + describe(target),
                [&] { return find_plan(target).transform([&](const RestorePlan& found) { plan = found; }); });
        for (const auto& node : nodes_)
            if (done) done = agents_.send(node, Order::check_room, {{"plan", *plan}}).transform([](const auto&) {});
        if (!done) return fail(done.error());

        auto text = fmt::format(
            "All nodes restore {}.\nALL WRITES AFTER {} WILL BE DISCARDED: {}. Passwords and the membership stay as "
            "they are now; logical replication slots are lost, subscriptions are disabled, and unlogged "
            "tables become empty. Your own files in the data directory, except its configuration, become those of the "
            "backup.\nWrites go on until "
            "the copies are ready. The present data is kept, and no backup expires, until `pgcm restore --finish`.",
            describe(*plan), describe(plan->target), discarded(*plan));
        if (!plan->shortfall.empty()) text += "\nPARTIAL: " + plan->shortfall + ".";
        return carry_out(operation::new_operation(OperationKind::restore, "restore to " + describe(target)), plan,
                         restored_copy_name, text);
    }

    Result<PlannedOperation> undo() {
        auto kept = find_participants().and_then([this] { return read_kept(); });
        if (!kept) return fail(kept.error());
        drop_finished(*kept);
        if (kept->empty())
            return fail(ErrorCode::refused, "there is no restore to undo",
                        "an undo works until `pgcm restore --finish`");

        const auto& [name, holders] = *kept->begin();
        if (!std::ranges::contains(holders, primary().str()))
            return fail(ErrorCode::refused,
                        fmt::format("the primary {} has no copy from before the restore", primary().str()),
                        "pgcm switchover --to " + shell_quoted(holders.front()));
        const auto text = fmt::format(
            "The cluster returns to the copy {}, as it was when that restore began to stop the servers. Passwords and "
            "the membership stay as they are now. Unlogged tables become empty unless {} was the primary then. "
            "Subscriptions that run now are disabled.\n"
            "ALL WRITES SINCE THEN WILL BE DISCARDED. The present data is kept until `pgcm restore --finish`.",
            name, primary().str());
        return carry_out(operation::new_operation(OperationKind::undo_restore, "undo of the restore"), std::nullopt,
                         name, text);
    }

    Result<OperationReport> finish() {
        const auto kept = find_nodes().and_then([this] { return read_kept(); });
        if (!kept) return fail(kept.error());
        if (kept->empty())
            return fail(ErrorCode::refused, "no reachable node keeps data from before a restore", "pgcm status");

        std::string text = "These copies will be deleted, and no undo is possible afterwards:";
        for (const auto& [name, holders] : *kept) text += fmt::format("\n  {} on {}", name, fmt::join(holders, ", "));
        auto done = options_.agree(text + "\n" + describe_local_expiry(cluster_.config()));
        OperationReport report{"finish_restore", options_.dry_run, {}};
        for (const auto& node : nodes_) {
            if (!done) break;
            server::StepRunner step{report, options_.progress, "remove_copy", "remove the kept data on " + node.str()};
            if (!step.begin()) continue;
            const auto removed = agents_.send(node, Order::finish);
            done = step.end(removed.transform([](const auto&) {}), removed ? removed->get<std::string>() : "");
        }
        for (const auto& node : absent_)
            report.steps.push_back(server::step_of("remove_copy", "remove the kept data on " + node, StepState::skipped,
                                                   "it is down; run this again when it is back"));
        return done.transform([&] { return report; });
    }

    Result<OperationReport> abandon() {
        const auto& config = cluster_.config();
        const auto record = load_restore_record(config.state_dir);
        if (!record) return fail(record.error());
        if (!*record || !config.local)
            return fail(ErrorCode::refused, "no restore is in progress on this host", "pgcm operation");

        const bool is_coordinator = (*record)->coordinator == config.local;
        return Command::abandon(**record, operation::LocalRequest::abandon,
                                is_coordinator ? " It has its data from before. Do the same on the others." : "");
    }

  private:
    using Kept = std::map<std::string, std::vector<std::string>>;  // the nodes, by the name of the copy

    Result<void> find_nodes() {
        return Command::find_nodes().and_then([this] { return agents_.open(nodes_); });
    }

    // A node that is not restored must find no majority, now or later. The restored primary runs without a lease at
    // first, so it must also acknowledge nothing while it is cut off.
    Result<void> find_participants() {
        if (auto found = find_nodes(); !found || absent_.empty()) return found;

        const auto& policy = cluster_.config().policy;
        // The restored servers would start, and then wait for it.
        if (const auto site = failover::site_in_doubt(cluster_.view(), policy); site && policy.awaits_passive_site)
            return fail(ErrorCode::refused, fmt::format("a restore needs a majority of the nodes of site {}", *site),
                        "if you are sure that it has not taken over: pgcm config set failover.await_passive=false");

        const auto voters = policy.voter_names();
        const auto others = std::ranges::count_if(
            voters, [this](const NodeName& name) { return !std::ranges::contains(nodes_, name); });
        const bool is_outvoted = policy.quorum == Quorum::majority && others < majority_of(voters.size());
        if (is_outvoted && policy.sync_strict) return {};
        return fail(ErrorCode::refused,
                    fmt::format("the server or the agent of {} is not running, and it could be elected {}",
                                fmt::join(absent_, ", "),
                                is_outvoted ? "beside the restored primary, which is not strict" : "with its old data"),
                    "start it, or remove it with `pgcm remove`");
    }

    Result<Kept> read_kept() {
        Kept kept;
        for (const auto& node : nodes_) {
            const auto names = agents_.send(node, Order::kept);
            if (!names) return fail(names.error());
            for (const auto& name : *names) kept[name.get<std::string>()].push_back(node.str());
        }
        return kept;
    }

    // A node that was down during a --finish still has the copies of that restore.
    void drop_finished(Kept& kept) {
        for (const auto& node : nodes_) {
            const auto names = agents_.send(node, Order::finished);  // an agent of 0.2.0 does not know this order
            for (const auto& name : names.value_or(nlohmann::json::array())) kept.erase(name.get<std::string>());
        }
    }

    Result<RestorePlan> find_plan(const Target& target) {
        if (target.lsn && !target.timeline) {
            const auto kept = read_kept();
            if (!kept) return fail(kept.error());
            if (!kept->empty())
                return fail(ErrorCode::usage, "after a restore, the same LSN is on two timelines",
                            "choose one with --timeline; `pgcm history` shows which one the restore has left");
        }
        return agents_.send(primary(), Order::plan, {{"target", target}}).transform([](const nlohmann::json& answer) {
            return answer.get<RestorePlan>();
        });
    }

    std::string discarded(const RestorePlan& plan) const {
        const auto& view = cluster_.view();
        const auto written = view.find(primary())->written;
        const auto& target = plan.target;
        if (target.timeline != plan.newest) return "all since the last restore, and what followed the target before it";
        if (target.time)
            return "those of the last " +
                   output::duration(std::chrono::floor<std::chrono::seconds>(view.taken_at - *target.time));
        return output::size(bytes_between(target.lsn.value_or(Lsn{}), written.value_or(Lsn{}))) + " of WAL";
    }

    Result<PlannedOperation> carry_out(PlannedOperation operation, const std::optional<RestorePlan>& plan,
                                       const std::string& incoming, std::string text) {
        const auto& view = cluster_.view();
        const auto& policy = cluster_.config().policy;
        const auto recoveries =
            std::max(failover::highest_term(view, State{}, policy), policy.members.term) / failover::recovery_term_step;
        if (recoveries + 2 > std::numeric_limits<Term>::max() / failover::recovery_term_step)
            return fail(ErrorCode::refused, "the cluster has used up its terms",
                        "create a new one with `pgcm init --restore`");

        RestoreRecord record;
        record.coordinator = primary();
        record.participants.assign(nodes_.begin() + 1, nodes_.end());
        record.term = (recoveries + 1) * failover::recovery_term_step;
        if (failover::is_single_server(view, policy.members.term)) record.term += failover::single_restore_offset;
        record.plan = plan;
        record.incoming = incoming;
        record.outgoing = std::string{server::kept_copy_prefix} + file_stamp(view.taken_at);
        record.left = plan ? plan->newest : view.find(record.coordinator)->timeline.value_or(Timeline{});
        operation.steps = restore_steps(record);
        record.operation = operation;

        if (!absent_.empty())
            text += fmt::format(
                "\nNot restored, because its server or its agent is down: {}. Until its agent has rewound or cloned "
                "it, its server can show the discarded data. As the primary, it would let backups expire.",
                fmt::join(absent_, ", "));
        agents_.close(primary());  // while the operator reads the plan
        return Command::carry_out(operation, text, no_deadline, [&] {
            return agents_.send(primary(), Order::begin, {{"record", record}});
        });
    }
};

}  // namespace

Result<PlannedOperation> restore_cluster(const config::Config& config, const Target& target,
                                         const CommandOptions& options) {
    return RestoreCommand{config, options}.restore(target);
}

Result<PlannedOperation> undo_restore(const config::Config& config, const CommandOptions& options) {
    return RestoreCommand{config, options}.undo();
}

Result<OperationReport> finish_restore(const config::Config& config, const CommandOptions& options) {
    return RestoreCommand{config, options}.finish();
}

Result<OperationReport> abandon_restore(const config::Config& config, const CommandOptions& options) {
    return RestoreCommand{config, options}.abandon();
}

}  // namespace pgcm::backup
