#pragma once
// What synchronous_standby_names should be, and whether a standby has every commit that waited for standbys. Pure.

#include "model/decision.hpp"
#include "model/state.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

struct SyncNames {
    std::optional<std::string> change_to;  // empty: as it is, it is right, or a change must wait
    Reason reason;
    std::optional<BootTime> look_again_at;  // when the wait ends
};

// By the configuration, whatever the standby does.
bool may_be_waited_for(const NodeName& standby, const NodeName& primary, const Policy& policy);
// PostgreSQL takes no acknowledgement from such a standby.
bool is_catching_up(const NodeName& standby, const Observation& primary);

// A host that has lost its membership file may take itself for the only node.
bool has_lost_membership(const Observation& local, const Policy& policy);

// `primary` is the local node, accepting and out of recovery.
SyncNames sync_names(const Observation& primary, const View& view, const State& state, const Policy& policy);

// Under sync.strict: its value on a standby before a promotion, so that the first commit waits. Empty: it does not
// matter.
std::optional<std::string> sync_names_when_primary(const NodeName& standby, const State& state, Policy policy);

// --- acknowledged commits
//
// An acknowledgement guarantees one thing only: the commit is on the primary and on k standbys, so on k + 1 of the data
// nodes, whoever led. All data nodes but k together therefore have each acknowledged commit, and the one with the most
// WAL among them has all.

// sync.strict promises that no acknowledged commit is lost: then nodes are counted, and what an agent remembers of
// timelines and promotions decides nothing.
bool counts_nodes(const Policy& policy);

// How many nodes together certainly have each acknowledged commit. For counts_nodes().
std::int64_t nodes_needed(const View& view, const State& state, const Policy& policy);

// Rule::standbys_enough: `node` has every commit that was acknowledged. Another rule: why it may lack some; too many
// nodes are out of view, or have more. Empty: nothing is promised.
std::optional<Reason> judge_commits(const Observation& node, const View& view, const State& state,
                                    const Policy& policy);

// Under sync.strict a primary whose host was suspended could go on acknowledging commits with the standbys that still
// stream from it. A reason: too few nodes have ended their stream for a promotion. Empty: enough have, or nothing is
// promised.
std::optional<Reason> still_attached(const View& view, const State& state, const Policy& policy);
// A standby that still streams from the lost primary and has no agent that would end that. The local server may take it
// over: it has no WAL that the local one lacks. Null: there is none.
const Observation* attached_unwatched(const View& view, const Policy& policy);

// Under sync.strict: so few standbys are left with this primary that another node may have been promoted since.
bool may_have_successor(const Observation& primary, const View& view, const Policy& policy);

}  // namespace pgcm::failover
