#pragma once
// Failover by promises (PROTOCOL.md, "Failover by promises"): who is bound by what, and how much is promised. Pure.

#include "model/decision.hpp"
#include "model/state.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

// pgcm's role may not read where the standby streams from.
bool hides_upstream(const Observation& standby);
// Whether an agent can give promises, by its configuration and its local server; empty: that has not told yet.
std::optional<bool> can_promise(const View& view, const Policy& policy);
// What the agent of another node says, as the statements of its sessions show it; empty: no server shows any.
std::optional<Word> word_of(const NodeName& node, const View& view, const Policy& policy);
// The same as the node's own server shows it, so it is as old as all else that is known of that server.
std::optional<Word> status_on_own_server(const Observation& node, const Policy& policy);
// Whether the cluster elects by promises from now on: all agents were seen to know them, by this agent or by another.
bool elects_by_promises(const State& before, const View& view, const Policy& policy);

// The node gives this promise to another one, in the place of its last.
void record_promise(State& state, const Promise& promise);
// The local server was asked to promote itself, and may still do so: until then the node promises nothing.
bool may_be_promoted_yet(const View& view, const State& state);
// The candidate says that it will never lead with the term that it was promised.
bool is_free(const Promise& promise, const View& view, const Policy& policy);

// The term of its promotion, as its mark tells. Empty: it has not written one for its timeline yet.
std::optional<Term> term_of(const Observation& primary);
// The node follows no primary of a lower term, and gives no promise for one.
Term bound_by(const State& state);
// The same by what it followed and saw, without promises and what it asked for itself.
Term bound_by_wal(const State& state);
// The accepting primaries of the cluster that this node may take for its own: by promises, none that another one has
// superseded.
std::vector<const Observation*> leading(const View& view, const State& state, const Policy& policy);

// How far the WAL of the local server goes; empty: not known.
std::optional<Progress> progress_of(const Observation& local, const State& state);
// What the WAL of the local standby is of, for the time before it has replayed the mark of the primary.
void note_upstream(State& state, const Observation& local, const Observation& primary, const Policy& policy);
// The same for the WAL that comes from the candidate once that is promoted.
void note_candidate(State& state, const View& view, const Policy& policy);
// The local node is proven to have no stream of WAL.
bool receives_nothing(const View& view, const State& state, const Policy& policy);
// The local standby may get WAL from the last primary. If that is of another promotion than its own, on a timeline of
// the same number, the timeline no longer tells the term.
void forget_term_of_reused_timeline(State& state);
// So many nodes must have promised a term to a candidate, itself among them: then one of them has each commit that the
// old primary has acknowledged, and too few are left for it to acknowledge another.
std::int64_t promises_needed(const View& view, const State& state, const Policy& policy);
// How many have promised that term to the local node, and have no WAL that it lacks.
std::int64_t promised_to_us(Term term, const Progress& own, const View& view, const Policy& policy);
// The same, with those who have not ended their stream from the old primary yet.
std::int64_t promised_at_all(Term term, const View& view, const Policy& policy);
// That node asks for a higher term than the local one did. Of two with the same term, the later one in the membership
// is outbid.
bool outbids(const NodeName& rival, const View& view, const State& state, const Policy& policy);

// So many nodes have promised to follow nobody with the term of the local primary any more.
std::int64_t lost_to_promises(const Observation& local, const View& view, const Policy& policy);

// The highest term that anybody is known to have led with, or asked for.
Term highest_term(const View& view, const State& state, const Policy& policy);

}  // namespace pgcm::failover
