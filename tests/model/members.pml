// The lease while voters join and leave. Nodes 0 and 1 compete. Voters 2 and 3 are further nodes or witnesses, so one
// search serves both topologies. Every primary acknowledges.
//
// As lease.pml has the timers, a vote here counts for one agent at a time, and may expire at any moment.
#include "common.pml"

SEARCH(THREE_VOTERS)

RULE(one_voter_at_a_time, THREE_VOTERS)    // "Members": a change
RULE(old_list_gets_no_vote, THREE_VOTERS)  // "Members": an old list makes no primary
RULE(majority_knows_list, THREE_VOTERS)    // "Members": a change, 2
RULE(list_of_own_term, THREE_VOTERS)       // "Members": a change, 4
RULE(waiting_time, THREE_VOTERS)           // "Members": a change

// The promises of a majority ensure this. Without them, a voter forgets a term with the session that wrote it.
ASSUMPTION(terms_rise, THREE_VOTERS)

GOAL(failover_after_two_changes, THREE_VOTERS)
GOAL(change_after_failover, THREE_VOTERS)

#define WRITES 4

// The lists in the order of their writing. A set of voters has one bit for each.
byte voters[WRITES + 1], term[WRITES + 1];
byte written;
byte knows[4];  // the newest list of each voter

typedef Agent {
    byte list;          // that it works by
    byte votes;
    byte lent;          // a new voter, which counts while the lease of the others lasts
    bool is_primary;
    bool has_written;   // its list is of its present term
    bool is_waiting;
    byte aging          // the other agent's votes from before the waiting time: it ends after their ttl
};
Agent agent[2];

#define self agent[me]
#define rival agent[1 - me]
#define BIT(voter) (1 << voter)
#define SIZE(set) (((set) & 1) + ((set) >> 1 & 1) + ((set) >> 2 & 1) + ((set) >> 3))
#define IS_MAJORITY(set, all) (2 * SIZE((set) & (all)) > SIZE(all))
#define MEMBERS voters[self.list]
#define HAS_LEASE IS_MAJORITY(self.votes | self.lent, MEMBERS)
#define IS_NEWER(a, b) (term[a] > term[b] || term[a] == term[b] && a > b)
#define KNOWS(voter) ((knows[voter] == self.list) << voter)
#define MAJORITY_KNOWS IS_MAJORITY(KNOWS(0) | KNOWS(1) | KNOWS(2) | KNOWS(3), MEMBERS)
#define MAY_WRITE (self.is_primary && knows[me] == self.list && written < WRITES)
#define MAY_CHANGE (MAY_WRITE && BY(list_of_own_term, self.has_written))
#define HAS_WAITED (self.is_waiting && BY(waiting_time, self.aging == 0 && self.lent == 0))

inline end_wait() { self.is_waiting = false; self.aging = 0 }

inline fence_without_lease() {
    WHEN(!IS_MAJORITY(self.votes, MEMBERS & ~self.lent), self.lent = 0);
    WHEN(!HAS_LEASE, self.is_primary = false; self.has_written = false; end_wait())
}

// A term matters only in a list, so a primary's is chosen with its first one. Without terms_rise it is only
// above that of its list, and even for node 0, odd for node 1.
inline write_list() {
    j = term[self.list];
    WHEN(!self.has_written, j = (ON(terms_rise) -> term[written] + 1 : j - j % 2 + 2 + me));
    written++; voters[written] = MEMBERS; term[written] = j;
    knows[me] = written; self.has_written = true; end_wait()
}

proctype session(byte me, voter) {
    do
    :: d_step {  // get or renew a vote
        (MEMBERS & ~rival.votes & BIT(voter)) && BY(old_list_gets_no_vote, !IS_NEWER(knows[voter], self.list)) ->
        self.votes = self.votes | BIT(voter); rival.aging = rival.aging & ~BIT(voter) }
    :: d_step {  // the vote expires
        (self.votes | self.lent) & BIT(voter) ->
        if
        :: self.lent == BIT(voter) -> self.lent = 0
        :: else -> self.votes = self.votes & ~BIT(voter); rival.aging = rival.aging & ~BIT(voter)
        fi;
        fence_without_lease() }
    :: d_step {  // the voter learns the list; one that only votes does so no sooner than a change needs it
        IS_NEWER(knows[me], knows[voter]) && (voter < 2 || MAY_CHANGE && !MAJORITY_KNOWS && (MEMBERS & BIT(voter))) ->
        knows[voter] = knows[me] }
    :: d_step {  // add or remove this voter
        MAY_CHANGE && HAS_WAITED && voter != me ->
        REACHED(change_after_failover, me == 1);
        write_list();
        voters[written] = (ON(one_voter_at_a_time) -> MEMBERS ^ BIT(voter) : BIT(me) | BIT(voter)) }
    od
}

proctype node(byte me) {
    do
    :: d_step {  // become primary, and acknowledge
        !self.is_primary && HAS_LEASE && (MEMBERS & BIT(me)) ->
        CHECK(one_node_acknowledges, !rival.is_primary);
        REACHED(failover_after_two_changes, me == 1 && SIZE(MEMBERS ^ voters[0]) == 2);
        self.is_primary = true }
    :: d_step {  // load the newest list
        knows[me] != self.list ->
        i = voters[knows[me]] ^ MEMBERS;
        self.list = knows[me]; self.votes = self.votes & MEMBERS; rival.aging = rival.aging & MEMBERS;
        self.lent = (SIZE(i) == 1 -> i & MEMBERS : 0);
        end_wait(); fence_without_lease() }
    :: d_step { MAY_WRITE && !self.has_written -> write_list() }  // write the same list in the own term
    :: d_step {  // the waiting time begins
        MAY_CHANGE && !self.is_waiting && BY(majority_knows_list, MAJORITY_KNOWS) ->
        self.is_waiting = true; self.aging = rival.votes }
    od
}

init {
    atomic {
        voters[0] = BIT(0) | BIT(1) | BIT(2);
        agent[0].votes = voters[0]; agent[0].is_primary = true; agent[0].has_written = true;
        for (i : 0 .. 1) {
            run node(i);
            for (j : 0 .. 3) { run session(i, j) }
        }
    }
}
