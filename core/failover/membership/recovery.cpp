#include "failover/membership/recovery.hpp"

#include <algorithm>
#include <limits>
#include <tuple>
#include <utility>

#include "failover/membership/members.hpp"
#include "failover/membership/site_switch.hpp"
#include "failover/promises.hpp"
#include "failover/rules.hpp"
#include "failover/sites.hpp"
#include "failover/update_state.hpp"
#include "model/relay.hpp"
#include "model/sync_set.hpp"

namespace pgcm::failover {
namespace {

using Survivors = std::vector<const Observation*>;

// Whether the host of an unreachable node still runs. Its server may be, or become, a primary.
bool host_responds(const Observation& node, const Survivors& survivors) {
    if (node.reach == Reach::rejecting || node.reach == Reach::stalled) return true;
    return std::ranges::any_of(
        survivors, [&](const Observation* survivor) { return has_session(*survivor, agent_session(node.node)); });
}

// The term of the last promotion in a survivor's WAL. Its marker may be in the part that is not replayed yet.
Term survivor_term(const Observation& node, const Survivors& survivors) {
    Term term = node.mark.value_or(PromotionMark{}).term;
    if (term_of(node) || node.replayed == position(node)) return term;

    for (const auto* other : survivors)
        if (other->timeline == node.timeline) term = std::max(term, term_of(*other).value_or(0));
    return term;
}

// The local node, unless another survivor has better WAL.
const Observation* best_survivor(const Observation* local, const Survivors& survivors) {
    // A promotion without a lease has no term, and only its timeline orders it.
    const bool terms_compare =
        std::ranges::none_of(survivors, [](const Observation* node) { return term_of(*node) == Term{0}; });
    const auto wal = [&](const Observation* node) {
        return std::tuple{terms_compare ? survivor_term(*node, survivors) : 0, node->timeline, position(*node)};
    };

    const auto* best = local;
    for (const auto* node : survivors)
        if (wal(node) > wal(best)) best = node;
    return best;
}

// Whether the cluster can do without a recovery.
std::optional<RecoveryRefusal> against_need(const View& view, const Survivors& survivors, const Policy& policy) {
    const auto& local = *view.local;
    const auto term = policy.members.term;
    const bool is_recovered_version = term != 0 && term % recovery_term_step == 0 && policy.members.number == 1;
    const auto survives = [&](const Observation& node) { return std::ranges::contains(survivors, &node); };
    const bool is_whole = policy.has_passive_members() ? std::ranges::all_of(view.nodes, survives)
                                                       : survivors.size() == view.servers().size();
    if (is_recovered_version && is_whole && !policy.is_passive(local))
        return RecoveryRefusal{RecoveryObstacle::already_recovered, local};

    for (const auto* node : survivors)
        if (node->role == Role::primary && node->node != local)
            return RecoveryRefusal{RecoveryObstacle::primary_reachable, node->node};
    if (reaches_majority(view)) return RecoveryRefusal{RecoveryObstacle::majority_reachable, local};
    return std::nullopt;
}

std::optional<RecoveryRefusal> against_survivors(const View& view, const Survivors& survivors, const Policy& policy) {
    const auto* local = view.local_node();
    if (local->reach != Reach::accepting) return RecoveryRefusal{RecoveryObstacle::local_down, local->node};
    // Without a lease a primary outlasts its majority, but needs a recovery to change the membership.
    // Nor does anybody fence a passive node that an interrupted takeover has promoted.
    if (local->role == Role::primary && policy.quorum == Quorum::majority && !policy.is_passive(local->node))
        return RecoveryRefusal{RecoveryObstacle::fence_pending, local->node};
    if (const auto* newest = newest_list(view, policy))
        return RecoveryRefusal{RecoveryObstacle::membership_outdated, newest->node};

    for (const auto* node : view.servers())
        if (node->reach != Reach::accepting && host_responds(*node, survivors))
            return RecoveryRefusal{RecoveryObstacle::host_alive, node->node};
    for (const auto* node : survivors) {
        if (!position(*node) || !node->timeline) return RecoveryRefusal{RecoveryObstacle::position_unknown, node->node};
        if (!has_session(*node, agent_session(node->node)))
            return RecoveryRefusal{RecoveryObstacle::agent_missing, node->node};
    }

    // A primary's position may have been read before that of its standby.
    const auto* best = local->role == Role::primary ? local : best_survivor(local, survivors);
    if (best != local) return RecoveryRefusal{RecoveryObstacle::better_survivor, best->node};
    return std::nullopt;
}

// The whole site, if what is left of it can keep a lease and commit. Otherwise only its nodes that have survived.
// Empty without passive members.
std::vector<NodeName> active_after_takeover(const RecoveryPlan& plan, const View& view, const Policy& policy) {
    std::vector<NodeName> whole_site, survivors;
    std::size_t voters = 0, voters_up = 0, leaders_up = 0;
    for (const auto& member : policy.site_members) {
        if (member.site != policy.find(*view.local)->site) continue;
        const bool survives = std::ranges::contains(plan.survivors, member.name);
        whole_site.push_back(member.name);
        if (survives) survivors.push_back(member.name);
        if (!member.votes) continue;

        voters += 1;
        voters_up += survives || (member.is_witness && is_up(member, view)) ? 1U : 0U;
        leaders_up += survives && member.leads ? 1U : 0U;
        // A witness that has voted for the lost site goes on doing so, unless it can be told of the takeover.
        if (member.is_witness && !member.is_passive && !is_up(member, view)) whole_site.pop_back();
    }

    const auto leaders =
        std::ranges::count_if(whole_site, [&](const NodeName& name) { return policy.find_site_member(name)->leads; });
    const bool has_standbys = leaders_up >= 2 && std::cmp_greater(2 * leaders_up, leaders);
    return has_standbys && 2 * voters_up > voters ? whole_site : survivors;
}

bool agent_has_membership(const Observation& node, const Policy& policy) {
    const auto status = node.rules.find(agent_session(node.node));
    if (status == node.rules.end()) return node.hides_agent_status;
    return members_in(status->second) == policy.members;
}

}  // namespace

bool can_commit(const Observation& primary) {
    if (!accepts_as(Role::primary, primary)) return false;
    const auto names = read_sync_names(primary.synchronous_standby_names.value_or(""));
    const auto confirms = [](const Replica& replica) {
        return replica.sync_state == "sync" || replica.sync_state == "quorum";
    };
    return !names || std::ranges::count_if(primary.replicas.value_or(std::vector<Replica>{}), confirms) >= names->count;
}

bool reaches_majority(const View& view) {
    const auto voters = view.voters();
    return std::ranges::count(voters, Reach::accepting, &Observation::reach) >= majority_of(voters.size());
}

std::expected<RecoveryPlan, RecoveryRefusal> plan_recovery(const View& view, const State& state, const Policy& policy) {
    RecoveryPlan plan;
    Survivors survivors;
    for (const auto* node : view.servers()) {
        const bool survives = node->reach == Reach::accepting && !other_system(*node, cluster_system(view));
        if (survives) survivors.push_back(node);
        (survives ? plan.survivors : plan.lost).push_back(node->node);
    }
    if (auto refusal = against_need(view, survivors, policy)) return std::unexpected{*refusal};
    if (auto refusal = against_survivors(view, survivors, policy)) return std::unexpected{*refusal};

    // Terms are keys of advisory locks, which are signed.
    constexpr Term most_recoveries = std::numeric_limits<std::int32_t>::max() / recovery_term_step;
    const Term recoveries = std::max(highest_term(view, state, policy), policy.members.term) / recovery_term_step;
    if (recoveries >= most_recoveries)
        return std::unexpected{RecoveryRefusal{RecoveryObstacle::terms_exhausted, *view.local}};

    plan.version = {(recoveries + 1) * recovery_term_step, 1};
    plan.active = active_after_takeover(plan, view, policy);
    return plan;
}

bool is_recovery_complete(const View& view, const Policy& policy) {
    const auto serving = primaries(view, cluster_system(view));
    if (serving.size() != 1) return false;
    const auto& primary = *serving.front();

    const auto backs = [&](const Observation* voter) {
        const auto vote = voter->vote.value_or(Vote{});
        return vote.holder == primary.node && !vote.ripens;
    };
    if (policy.quorum == Quorum::majority && std::ranges::count_if(view.voters(), backs) < majority_of(policy.voters()))
        return false;

    const auto is_ready = [&](const Observation* node) {
        if (policy.has_passive_members() && (policy.is_passive(node->node) || node->reach != Reach::accepting))
            return true;
        if (may_keep_lost_commits(*node, view, policy)) return true;  // it waits for the operator, with an alert
        const auto& upstream = source_of(*policy.find(node->node), view, primary, policy);
        return agent_has_membership(*node, policy) && (node == &primary || streams(*node, upstream, policy));
    };
    return can_commit(primary) && std::ranges::all_of(view.servers(), is_ready);
}

const Observation* recovery_after(Edition known, const View& view) {
    // A lagging standby's membership may lack a node that has joined since, which would then stand down.
    const Observation* newest = nullptr;
    for (const auto* node : view.servers()) {
        if (!recovered_between(known.term, node->members.term) || other_system(*node, cluster_system(view))) continue;
        if (newest == nullptr || node->members > newest->members) newest = node;
    }
    return newest;
}

State state_after_recovery(const State& state, Edition version) {
    const bool saw_new_primary = !recovered_between(state.last_mark.value_or(PromotionMark{}).term, version.term);
    if (saw_new_primary) return durable_part(state);

    // Promises stay: one of them may have been given since the recovery.
    State fresh;
    fresh.predates_recovery = true;  // until track_sites() sees the local server
    fresh.system_identifier = state.system_identifier;
    fresh.promise = state.promise;
    fresh.promise_is_final = state.promise_is_final;
    fresh.asked = state.asked;
    fresh.follows = state.follows;
    return fresh;
}

}  // namespace pgcm::failover
