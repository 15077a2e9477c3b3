#pragma once
// The list of the cluster's members (PROTOCOL.md, "Members"): whether this agent's one still holds, and whether it may
// be changed. Pure.
#include "failover/quorum_lease.hpp"
#include "model/decision.hpp"
#include "model/state.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

// The server that has the newest list; null: none is newer than that of `policy`. A list by which only agents work was
// lost with a primary, and nobody waits for it.
const Observation* newest_list(const View& view, const Policy& policy);

// The cluster has no list yet, or its primary has not written the present one: not in its term, or not at all, for the
// node was promoted before that came to it.
bool must_be_written(const View& view, const Policy& policy);
// An agent in view that works by a list with so many other voters that both lists may have a majority without a common
// voter. That can only be where the files of the hosts name the members, and differ.
std::optional<NodeName> works_apart(const View& view, const Policy& policy);

// Which agent in view works by another list, in words; empty: none does.
std::string agent_behind(const View& view, const Policy& policy);
// Why the present list must not be written again yet, in words; empty: it may be.
std::string against_writing(const View& view, const Policy& policy);
// Why the list must not be changed yet; empty: it may be, once this has been so for changes_after().
std::string against_change(const View& view, const Policy& policy);
// Empty if a majority of the voters has the membership, so that no agent with the previous one gets a lease.
std::string too_few_informed(const View& view, const Policy& policy);
// The edition of what the primary writes next.
Edition next_edition(const View& view, const Policy& policy);
// Under failover.quorum = "any": the votes that the local primary may count if the next version introduces the lease.
// No node had that version when it was probed, so no other agent can count a vote within lease.ttl of that. Empty: this
// view proves nothing, and the previous result stands.
std::optional<LeaseRecord> initial_lease(const View& view, const State& state, const Policy& policy);
// What the agent's lease is worth by a new list. One voter more takes nothing from it: whoever has a majority of the
// voters before keeps every other node from one of the new ones.
LeaseRecord by_new_list(LeaseRecord record, const Policy& before, const Policy& after);
// After that time nobody counts a vote any more that was given by an older list.
nanoseconds changes_after(const Policy& policy);

// One has waited for a standby longer than a working one takes.
bool are_commits_held(const Observation& primary);

}  // namespace pgcm::failover
