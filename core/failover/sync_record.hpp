#pragma once
// Which sync record an agent trusts, and whom the third voter would promise (PROTOCOL.md, "Two nodes and a third
// vote"). Pure.
#include "model/decision.hpp"
#include "model/state.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

// The third voter has shown this record, or none. `is_own`: it is the latest one that this agent has sent.
void note_sync_record(State& state, const std::optional<SyncRecord>& shown, bool is_own);
// A standby trusts the record of the primary that it streams from. `primary` is null unless there is exactly one.
void track_sync_record(State& state, const View& view, const Policy& policy, const Observation* primary);

// The voter on which this agent has the record.
const NodeName& keeper_of(const State& state, const Policy& policy);
// The same for the agent that says this.
const NodeName& keeper_of(const Word& word, const Policy& policy);
// This record, which the agent does not trust, could get a standby elected that lacks commits of the local node.
bool is_misleading(const SyncRecord& shown, const State& state, const Policy& policy);

// The newest version in view of the record that the agent of this node trusts.
std::optional<SyncRecord> record_trusted_by(const NodeName& node, const View& view, const State& state,
                                            const Policy& policy);
// Why the third voter would not promise a term to this standby; empty: it would.
std::optional<Reason> against_third_promise(const Observation& node, const View& view, const State& state,
                                            const Policy& policy);
// The same, unless the other node could give its promise instead. Empty, too, in any other kind of cluster.
std::optional<Reason> lacks_second_promise(const Observation& node, const View& view, const State& state,
                                           const Policy& policy);

// The third voter has promised the local node the term that it asks for.
bool has_third_promise(const State& state);
// The third voter has recorded in that term of the local node that the other one is out of sync, and no write that is
// on its way can still undo that.
bool may_commit_alone(const State& state, std::optional<Term> term);
// The same for a candidate: its first commit need not wait for the other node.
bool will_lead_alone(const State& state);

// Less than suspect_after, so that the primary keeps its role when only the link between the two nodes fails.
inline milliseconds standby_suspected_after(const Policy& policy) {
    return policy.suspect_after * 3 / 4;
}

// Of the two data nodes.
const Observation& other_node(const NodeName& node, const View& view);

// Whether the action makes an adaptive primary wait for its standby again. Its empty names must be in effect first.
bool ends_committing_alone(const Action& action, const View& view, const Policy& policy);

}  // namespace pgcm::failover
