#include "failover/invariants.hpp"

#include <algorithm>

#include "failover/adoption.hpp"
#include "failover/lease_validity.hpp"
#include "failover/promises.hpp"
#include "failover/sites.hpp"
#include "failover/sync_record.hpp"
#include "model/assert.hpp"

namespace pgcm::failover {
namespace {

bool decides_to(const Decision& decision, ActionKind kind) {
    return std::ranges::contains(decision.actions, kind, &Action::kind);
}

// PROTOCOL.md, "Who may be primary": with a valid lease, and a guard that stops the server before the lease ends.
void assert_leased(const View& view, const Policy& policy, const Decision& decision) {
    if (policy.quorum != Quorum::majority) return;

    PGCM_ASSERT(view.lease && is_valid(*view.lease, policy, view.at));
    PGCM_ASSERT(decision.fence_at && *decision.fence_at <= fence_deadline(*view.lease, policy));
}

// PROTOCOL.md, "Becoming primary".
void assert_elected(const View& view, const State& state, const Policy& policy) {
    PGCM_ASSERT(accepts_as(Role::standby, *view.local_node()));
    PGCM_ASSERT(policy.find_copy(*view.local) == nullptr);
    PGCM_ASSERT(leading(view, state, policy).empty());
    if (!state.by_promises) return;

    const auto own = progress_of(*view.local_node(), state);
    PGCM_ASSERT(own && promised_to_us(state.asked, *own, view, policy) >= promises_needed(view, state, policy));
    PGCM_ASSERT(state.promises_kept);
}

// PROTOCOL.md, "Failover by promises", rules 1 and 2.
void assert_promises(const View& view, const State& state, const Policy& policy, const Decision& decision) {
    const auto& given = decision.promises;
    if (given && given->to != view.local) {
        PGCM_ASSERT(given->term > bound_by(state));
        PGCM_ASSERT(given->term > state.asked || given == tagged_promise(*view.local_node(), policy));
    }

    const auto& published = decision.says.promise;
    if (!published || published->to == view.local) return;
    PGCM_ASSERT(state.promises_kept && published == state.promise);
    PGCM_ASSERT(!decision.says.reached || state.cut_for == published->term);
}

}  // namespace

void assert_invariants(const View& view, const State& state, const Policy& policy, const Decision& decision) {
    if (decides_to(decision, ActionKind::promote)) {
        assert_leased(view, policy, decision);
        assert_elected(view, state, policy);
    }
    if (decides_to(decision, ActionKind::start) && view.host->directory_role == DataDirectoryRole::primary)
        assert_leased(view, policy, decision);
    assert_promises(view, state, policy, decision);

    // PROTOCOL.md, "Sites".
    const bool asks_for_promises = decision.promises && decision.promises->to == view.local;
    PGCM_ASSERT(!(asks_for_promises || decides_to(decision, ActionKind::promote)) ||
                !awaited_site(view, state, policy));

    // PROTOCOL.md, "Two nodes and a third vote".
    const bool stops_waiting =
        std::ranges::contains(decision.actions, Action{ActionKind::set_sync_names, view.local, ""});
    PGCM_ASSERT(!policy.sync_adaptive || !stops_waiting || will_lead_alone(state) ||
                may_commit_alone(state, term_of(*view.local_node())));

    // A fence waits for no other action, and only a fence interrupts an operation.
    const bool fences = decides_to(decision, ActionKind::fence);
    PGCM_ASSERT(!fences || decision.actions.front().kind == ActionKind::fence);
    PGCM_ASSERT(!state.operation || decision.actions.empty() || fences);
}

}  // namespace pgcm::failover
