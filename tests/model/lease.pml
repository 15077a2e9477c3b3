// The lease with its timers, and the proxy vote. Commits wait for no standby here, so every primary acknowledges.
#include "common.pml"

SEARCH(THREE_NODES)        // all three compete
SEARCH(TWO_NODES)          // voter 2 is the third vote
SEARCH(THREE_NODES_PROXY)  // two compete, and the third is repaired again and again
SEARCH(TWO_NODES_PROXY)    // node 1 competes between its repairs

RULE(majority, THREE_NODES)                   // "The lease is PostgreSQL's own lock": when a lock counts
RULE(ttl_from_question, TWO_NODES)            // "The lease is PostgreSQL's own lock": when a lock counts
RULE(lock_delay, THREE_NODES)                 // "The lease is PostgreSQL's own lock": a new lock has to ripen
RULE(fence, THREE_NODES)                      // "The primary's duty", 1
RULE(probe_after_request, TWO_NODES_PROXY)    // "A node under repair", 2
RULE(proxy_delay, THREE_NODES_PROXY)          // "A node under repair", 3
RULE(no_holder_after_gap, THREE_NODES_PROXY)  // "A node under repair", 3
RULE(no_request_after_gap, TWO_NODES_PROXY)   // "A node under repair", 3

// The server under repair does not start and stop between two timely probes. The last holder could renew its vote
// there by exception 1, unknown to the agent under repair.
ASSUMPTION(start_is_noticed, THREE_NODES_PROXY)

GOAL(commit_after_failover, THREE_NODES)
GOAL(commit_by_proxy_vote, TWO_NODES_PROXY)
GOAL(failover_by_proxy_vote, THREE_NODES_PROXY)

#if defined(THREE_NODES)
#define AGENTS 3
#define REPAIRED NOBODY
#elif defined(TWO_NODES)
#define AGENTS 2
#define REPAIRED NOBODY
#elif defined(THREE_NODES_PROXY)
#define AGENTS 2
#define REPAIRED 2
#elif defined(TWO_NODES_PROXY)
#define AGENTS 2
#define REPAIRED 1
#endif
// With a repair, the other two voters are split between the agents, so that the proxy vote decides.
#define REACHES(a, voter) (REPAIRED == NOBODY || voter == REPAIRED || (a == 0) == (voter == 0))
#define TTL 2  // in ticks; each timer holds the ticks that are left

byte holder[3] = NOBODY;  // whose session has the lock of a voter
byte ripens[3];           // that agent's timer for this session

typedef Agent {
    bool is_primary;
    byte counts[3];             // the timer of each vote
    byte answer_from = NOBODY;  // a yes that is on its way
    byte answer_counts
};
Agent agent[AGENTS];

bool is_closed;       // the server under repair admits no session
byte lock_may_count;  // a timer from its stop, only for the goals

// What its agent knows:
bool seen_closed;
byte last_holder = NOBODY;
byte reserved;   // until another agent may get the vote
byte until_gap;  // until the last probe is a ttl old
byte request;    // the timer of the last holder's request, which waits for a probe

#define VOTES(a, ticks) ((agent[a].counts[0] > ticks) + (agent[a].counts[1] > ticks) + (agent[a].counts[2] > ticks))
#define LEASE_OUTLASTS(a, ticks) (VOTES(a, ticks) >= (ON(majority) -> 2 : 1))
#define COUNT_DOWN(timer) timer = timer - (timer > 0)
#define NEEDS_PROXY_VOTE (is_closed && lock_may_count == 0 && VOTES(me, 0) == 2 && self.counts[REPAIRED % 3] > 0)
#define self agent[me]

inline end_session(voter) { holder[voter] = NOBODY; ripens[voter] = 0 }

inline give_proxy_vote() {
    WHEN(request > 0 && agent[last_holder].answer_from == NOBODY,
         agent[last_holder].answer_from = REPAIRED; agent[last_holder].answer_counts = request);
    request = 0
}

proctype session(byte me, voter) {
    do
    :: d_step {  // take a free lock; one that still counts need not ripen (exception 1)
        holder[voter] == NOBODY && !(voter == REPAIRED && is_closed) ->
        holder[voter] = me;
        ripens[voter] = (BY(lock_delay, self.counts[voter] > 0 && LEASE_OUTLASTS(me, 0)) -> 0 : TTL) }
    :: d_step {  // the voter confirms a ripe lock
        holder[voter] == me && ripens[voter] == 0 && self.answer_from == NOBODY ->
        self.answer_from = voter; self.answer_counts = TTL }
    :: d_step {  // the answer arrives
        self.answer_from == voter ->
        self.counts[voter] = (ON(ttl_from_question) -> MAX(self.counts[voter], self.answer_counts) : TTL);
        self.answer_from = NOBODY; self.answer_counts = 0 }
    :: d_step {  // a contested session ends, unnoticed by its agent
        holder[voter] == me && (REPAIRED == NOBODY || voter == REPAIRED) -> end_session(voter) }
    od
}

proctype node(byte me) {
    do
    :: d_step {  // become primary, and acknowledge
        !self.is_primary && LEASE_OUTLASTS(me, 0) && !(me == REPAIRED && is_closed) ->
        for (i : 0 .. AGENTS - 1) { CHECK(one_node_acknowledges, !agent[i].is_primary) }
        self.is_primary = true;
        REACHED(commit_after_failover, me != 0);
        REACHED(commit_by_proxy_vote, NEEDS_PROXY_VOTE);
        REACHED(failover_by_proxy_vote, NEEDS_PROXY_VOTE && me != 0) }
    :: d_step {  // the agent under repair accepts a request of this one
        me != REPAIRED && seen_closed && BY(proxy_delay, last_holder == me || reserved == 0) ->
        last_holder = me; reserved = TTL; request = TTL;
        WHEN(!ON(probe_after_request), give_proxy_vote()) }
    od
}

proctype repair(byte me) {
    do
    :: d_step {  // the server stops
        !is_closed && BY(start_is_noticed, !seen_closed || until_gap == 0) ->
        is_closed = true; end_session(me); lock_may_count = (FIND -> TTL : 0);
        WHEN(me < AGENTS, self.is_primary = false) }
    :: d_step { is_closed -> is_closed = false }  // the server starts
    :: d_step {  // a probe shows the lock
        !is_closed ->
        last_holder = (ripens[me] == 0 -> holder[me] : NOBODY);
        seen_closed = false; request = 0; reserved = 0; until_gap = TTL }
    :: d_step {  // a probe is refused
        is_closed ->
        WHEN(until_gap == 0 && ON(no_request_after_gap), request = 0);
        give_proxy_vote();
        WHEN(until_gap == 0 && ON(no_holder_after_gap), last_holder = NOBODY);
        WHEN(until_gap == 0 || !seen_closed, reserved = TTL);
        seen_closed = true; until_gap = TTL }
    od
}

init {
    atomic {
        for (j : 0 .. 2) { WHEN(REACHES(0, j), holder[j] = 0; agent[0].counts[j] = TTL) }
        agent[0].is_primary = true;
        for (i : 0 .. AGENTS - 1) {
            run node(i);
            for (j : 0 .. 2) { WHEN(REACHES(i, j), run session(i, j)) }
        }
        WHEN(REPAIRED != NOBODY, run repair(REPAIRED))
    }
    do
    :: d_step {  // a tick; the agent or its guard has stopped a server whose lease ends with it
        for (i : 0 .. AGENTS - 1) {
            WHEN(ON(fence) && !LEASE_OUTLASTS(i, 1), agent[i].is_primary = false);
            for (j : 0 .. 2) { COUNT_DOWN(agent[i].counts[j]) }
            COUNT_DOWN(agent[i].answer_counts);
            WHEN(ON(ttl_from_question) && agent[i].answer_counts == 0, agent[i].answer_from = NOBODY)
        }
        for (j : 0 .. 2) { COUNT_DOWN(ripens[j]) }
        COUNT_DOWN(reserved); COUNT_DOWN(until_gap); COUNT_DOWN(request); COUNT_DOWN(lock_may_count) }
    od
}
