#pragma once
// Recovery from a lost majority: whether the reachable nodes may become the cluster. Pure.
#include "model/error.hpp"
#include "model/state.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

// A recovery continues with a multiple of this term. Lost hosts that keep electing each other do not catch up with it,
// so no membership of theirs is newer than the recovered one.
inline constexpr Term recovery_term_step = 10'000'000;

// Whether there was a recovery between the two terms.
constexpr bool recovered_between(Term earlier, Term later) {
    return later / recovery_term_step > earlier / recovery_term_step;
}

// A restore takes the term of a recovery too. That of a single server adds this, to show that no node was lost.
inline constexpr Term single_restore_offset = recovery_term_step / 2;

// Whether the cluster has one node by choice, and not because a recovery has left only that.
inline bool is_single_server(const View& view, Term membership_term) {
    const bool was_restored_alone = membership_term % recovery_term_step >= single_restore_offset;
    return view.nodes.size() == 1 && (was_restored_alone || !recovered_between(0, membership_term));
}

enum class RecoveryObstacle {
    // These may end without the operator.
    local_down,
    membership_outdated,  // a server has a newer one than the local agent
    fence_pending,        // the local server is still a primary
    host_alive,           // it is no survivor, but its server or its agent responds
    position_unknown,
    agent_missing,
    // These do not.
    already_recovered,
    primary_reachable,
    majority_reachable,
    better_survivor,
    terms_exhausted,
};

constexpr bool is_transient(RecoveryObstacle obstacle) {
    return obstacle < RecoveryObstacle::already_recovered;
}

struct RecoveryRefusal {
    RecoveryObstacle obstacle{};
    NodeName node;
    bool operator==(const RecoveryRefusal&) const = default;
};

// The local node becomes the primary of the survivors.
struct RecoveryPlan {
    std::vector<NodeName> survivors;
    std::vector<NodeName> lost;  // nodes, without witnesses
    Edition version;             // of the new membership; its term is also that of the promotion
    // With passive members it is a takeover: these nodes and witnesses become active, and all others passive.
    std::vector<NodeName> active{};
    bool is_takeover() const { return !active.empty(); }
    bool operator==(const RecoveryPlan&) const = default;
};

// It is a primary, and has the synchronous standbys that its commits wait for.
bool can_commit(const Observation& primary);
bool reaches_majority(const View& view);

// The view must have a local node; `state` is that of its agent.
std::expected<RecoveryPlan, RecoveryRefusal> plan_recovery(const View& view, const State& state, const Policy& policy);

// One primary can commit, has its lease if it needs one, and all members stream and use the membership of `policy`.
// After a takeover, those that are passive or down do not count.
bool is_recovery_complete(const View& view, const Policy& policy);

// A server that shows a recovery after that membership version; null: there is none.
const Observation* recovery_after(Edition known, const View& view);

// The agent's state for the recovered cluster. What it saw on the lost primary would make the survivors look outdated,
// and its timers have run since the loss.
State state_after_recovery(const State& state, Edition version);

}  // namespace pgcm::failover
