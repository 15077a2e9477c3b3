#include "failover/membership/change.hpp"

#include <algorithm>

#include "failover/membership/change_checks.hpp"
#include "failover/membership/members.hpp"
#include "model/assert.hpp"

namespace pgcm::failover {
namespace {

// A witness denies its vote to a node with an older version, so it gets a version after the nodes that are up.
std::string node_behind(const View& view, Edition edition) {
    for (const auto& node : view.nodes)
        if (node.reach == Reach::accepting && node.members != edition)
            return node.node.str() + " has not replayed the new membership";
    return {};
}

// A witness has an earlier version of this change only because too few nodes were up. With its vote, those that were
// down could still make a majority.
std::string witness_behind(const View& view, Edition edition) {
    for (const auto& witness : view.witnesses)
        if (witness.members != Edition{} && witness.members != edition)
            return "the witness " + witness.node.str() + " has not recorded the new membership";
    return {};
}

// A standby whose disk hangs still streams.
std::string against_commits(const Observation& primary, const Policy& policy, const View& view) {
    return are_commits_held(primary) ? "it confirms no commits" : against_replication(primary, policy, Lsn{}, view);
}

}  // namespace

MembershipChange::MembershipChange(ChangeRequest request)
    : request_(std::move(request)),
      steps_(plan_change(request_)),
      edition_(request_.current.members),
      transition_(request_.unfinished) {}

MembershipChange::Instruction MembershipChange::advance(View view, const Policy& policy) {
    PGCM_ASSERT(!is_done());
    PGCM_ASSERT(policy.members == edition_);
    if (failure_) return *failure_;

    waiting_.began = waiting_.began.value_or(view.at);
    for (auto& witness : view.witnesses) witness.members = recorded_[witness.node];

    if (newest_list(view, policy) != nullptr)
        return Error{ErrorCode::busy, "another command has changed the membership", "run this command again"};
    const auto serving = primaries(view, cluster_system(view));
    if (serving.size() != 1) return wait_for(against_writing(view, policy), view.at);
    if (serving.front()->node != request_.primary)
        return Error{ErrorCode::failed, "the primary changed during the membership change", "run this command again"};

    if (auto error = check_standby(view, policy)) return *error;

    const auto& step = steps_[step_];
    if (step.stores && !step_has_acted_) return store_when_safe(view, policy);
    if (step.kind == ChangeStepKind::test_witness) return await_logins(view, policy);
    if (step.kind == ChangeStepKind::adopt) return await_adoption(view, policy);
    if (step.kind == ChangeStepKind::drop_slot && !std::exchange(step_has_acted_, true)) return DropSlot{};
    return await_commits(view, policy);
}

// The change ends if commits wait only because of it: otherwise the primary would continue alone, or with the standby
// that is leaving.
std::optional<Error> MembershipChange::check_standby(const View& view, const Policy& policy) {
    const auto& primary = *view.find(request_.primary);
    const bool has_stored = step_ > 0 || step_has_acted_;
    if (!has_stored || !transition_) return std::nullopt;

    const bool could_continue_alone = transition_->on_primary.adaptive && transition_->on_primary.never_degrades;
    const bool has_fewer_standbys = synchronous_candidates(policy, primary.node).size() <
                                    synchronous_candidates(request_.current, primary.node).size();
    const bool could_use_another =
        has_fewer_standbys && against_replication(primary, request_.current, Lsn{}, view).empty();
    const auto why = could_continue_alone || could_use_another ? against_commits(primary, policy, view) : "";
    standby_lost_at_ = why.empty() ? std::nullopt : std::optional{standby_lost_at_.value_or(view.at)};
    if (view.at < standby_lost_at_.value_or(view.at) + policy.scan_period) return std::nullopt;

    std::string standbys;
    for (const auto& name : synchronous_candidates(policy, primary.node)) standbys += " " + name.str();
    return Error{ErrorCode::timeout, "the standby was lost during the change: " + why,
                 "check these nodes in `pgcm status`, then retry:" + standbys};
}

MembershipChange::Instruction MembershipChange::store_when_safe(const View& view, const Policy& policy) {
    if (const auto why = against_writing(view, policy); !why.empty()) return wait_for(why, view.at);
    if (const auto why = against_request(request_, view); !why.empty()) return wait_for(why, view.at);
    const auto busy = busy_agent(*view.find(request_.primary), policy);
    if (must_be_written(view, policy)) return busy.empty() ? store({}, view, policy) : wait_for(busy, view.at);

    // The standby that holds the commits up will not replay the membership either.
    const bool awaits_node = !node_behind(view, edition_).empty() && !are_commits_held(*view.find(request_.primary));
    const bool needs_witness = !too_few_informed(view, policy).empty() && !awaits_node;
    if (needs_witness)
        if (const auto record = pick_witness(view)) return *record;
    if (const auto why = against_change(view, policy); !why.empty()) return wait_for(why, view.at);
    if (track_clear_time(view.at) < lock_delay(policy)) return Wait{};
    if (!busy.empty()) return wait_for(busy, view.at);

    step_has_acted_ = true;
    return store(*steps_[step_].stores, view, policy);
}

// An agent tries once, when it has loaded the version that proposes the witness.
MembershipChange::Instruction MembershipChange::await_logins(const View& view, const Policy& policy) {
    const auto missing = std::ranges::find_if(
        policy.nodes, [&](const NodePolicy& node) { return !std::ranges::contains(logins_, node.name); });
    if (missing == policy.nodes.end()) return finish_step();
    if (const auto why = against_change(view, policy); !why.empty()) return wait_for(why, view.at);
    if (track_clear_time(view.at) < 2 * (policy.scan_period + policy.probe_timeout)) return ReadWitnessLogins{};

    const auto& name = missing->name.str();
    failure_ =
        Error{ErrorCode::refused, "the agent of " + name + " could not log in to the witness, which was not added",
              "its log has the cause; on the host of " + name + ": journalctl -u pgcm-watch"};
    return store({}, view, policy);
}

MembershipChange::Instruction MembershipChange::await_adoption(const View& view, const Policy& policy) {
    if (const auto why = agent_behind(view, policy); !why.empty()) return wait_for(why, view.at);

    // A node that missed the change must not become primary by the old rules, with the votes of the witnesses.
    const auto& before = request_.current;
    const bool drops_votes = policy.nodes.size() < before.nodes.size() || policy.quorum != Quorum::majority;
    if (drops_votes && !view.witnesses.empty()) {
        if (const auto why = node_behind(view, edition_); !why.empty()) return wait_for(why, view.at);
        if (const auto record = pick_witness(view)) return *record;
        if (const auto why = witness_behind(view, edition_); !why.empty()) {
            waiting_.witnesses_tried.clear();
            return wait_for(why, view.at);
        }
    }
    // The new guarantee holds only when no candidate can be elected without it.
    if (const auto why = too_few_informed(view, policy); steps_[step_].awaits_commits && !why.empty()) {
        if (node_behind(view, edition_).empty())
            if (const auto record = pick_witness(view)) return *record;
        return wait_for(why, view.at);
    }
    return await_commits(view, policy);
}

MembershipChange::Instruction MembershipChange::await_commits(const View& view, Policy policy) {
    if (!steps_[step_].awaits_commits) return finish_step();

    policy.local = request_.primary;
    if (transition_) transition_->apply_to(policy);
    PGCM_ASSERT(guaranteed_standbys(SyncRules::of(policy)) > 0);

    const auto& primary = *view.find(request_.primary);
    // By an earlier version, its agent could still let it continue alone.
    auto obstacle = policy.sync_adaptive ? against_primary_rules(primary, edition_) : "";
    if (obstacle.empty()) obstacle = against_sync_names(primary, policy);
    if (!obstacle.empty()) {
        waiting_.commits_end.reset();
        waiting_.has_commit_waited = false;
        return wait_for(obstacle, view.at);
    }
    // No commit waits before the checkpointer has read the first names (FACTS.md 61).
    if (!waiting_.has_commit_waited) {
        const auto timeout = wait_for("commits on " + primary.node.str() + " do not wait for a standby yet", view.at);
        return std::holds_alternative<Error>(timeout) ? timeout : TestCommit{};
    }
    if (!waiting_.commits_end) {
        // The WAL senders load the new names later than the session that shows them.
        if (track_clear_time(view.at) < policy.scan_period) return Wait{};
        waiting_.commits_end = primary.written;
    }
    if (!waiting_.commits_end) return wait_for("the WAL position of the primary is unknown", view.at);

    const auto why = against_replication(primary, policy, *waiting_.commits_end, view);
    return why.empty() ? finish_step() : wait_for(why, view.at);
}

MembershipChange::Instruction MembershipChange::store(const MembersVersion& version, const View& view,
                                                      const Policy& policy) {
    const bool changes = version.base != MembersVersion::Base::stored;
    PGCM_ASSERT(against_writing(view, policy).empty());
    PGCM_ASSERT(!changes || against_change(view, policy).empty());

    edition_ = next_edition(view, policy);
    if (changes) transition_ = version.transition;
    waiting_ = Waiting();
    return Store{edition_, version};
}

MembershipChange::Instruction MembershipChange::wait_for(const std::string& obstacle, BootTime now) {
    waiting_.clear_since.reset();
    if (now < *waiting_.began + lock_delay(request_.current) + request_.timeout) return Wait{};
    return Error{ErrorCode::timeout, "cannot change the membership yet: " + obstacle,
                 "check `pgcm status`, then retry; if the majority is lost for good, run `pgcm recover`"};
}

MembershipChange::Instruction MembershipChange::finish_step() {
    step_ += 1;
    step_has_acted_ = false;
    waiting_ = Waiting();
    return StepDone{};
}

// Each witness is tried once in a wait: it may be read-only. Earlier releases ignore its record.
std::optional<MembershipChange::RecordOnWitness> MembershipChange::pick_witness(const View& view) {
    if (!outdated_agent(view).empty()) return std::nullopt;
    for (const auto& witness : view.witnesses) {
        if (witness.reach != Reach::accepting || std::ranges::contains(waiting_.witnesses_tried, witness.node))
            continue;
        waiting_.witnesses_tried.push_back(witness.node);
        waiting_.clear_since.reset();
        return RecordOnWitness{witness.node, edition_};
    }
    return std::nullopt;
}

// How long there has been no obstacle.
nanoseconds MembershipChange::track_clear_time(BootTime now) {
    waiting_.clear_since = waiting_.clear_since.value_or(now);
    return now - *waiting_.clear_since;
}

// By the longest lease.ttl that an agent may use.
nanoseconds MembershipChange::lock_delay(Policy policy) const {
    if (!steps_[step_].awaits_old_votes) return 0ns;
    if (transition_) policy.lease_ttl = std::max(policy.lease_ttl, transition_->standby_ttl);
    return changes_after(policy);
}

}  // namespace pgcm::failover
