// Three nodes with sync.strict and k = 1. Most steps are in nodes.pml.
#include "common.pml"

SEARCH(REPAIR)   // nodes promise while they are under repair
SEARCH(RELEASE)  // candidates release their terms
SEARCH(REMOVAL)  // node 2 is removed

RULE(enough_promises, REPAIR)             // "Failover by promises": how many
RULE(higher_term_only, REPAIR)            // "Failover by promises", 1
RULE(end_stream_first, REPAIR)            // "Failover by promises", 2
RULE(promotion_binds, REPAIR)             // "Failover by promises", 3
RULE(promise_binds, REPAIR)               // "Failover by promises", 4
RULE(term_before_lsn, REPAIR)             // "Failover by promises", 5
RULE(no_better_wal, REPAIR)               // "Failover by promises", 6
RULE(no_promise_while_promoting, REPAIR)  // "Failover by promises", 7
RULE(release_unused_term, RELEASE)        // "Failover by promises": releasing
RULE(repair_limit, REPAIR)                // "A node under repair": the promise
RULE(no_wait_for_leaver, REMOVAL)         // "Members": commits
RULE(others_have_all, REMOVAL)            // "Members": commits
RULE(agents_use_list, REMOVAL)            // "Members": a change, 3
RULE(old_list_not_elected, REMOVAL)       // "Members": an old list makes no primary
RULE(leaver_is_not_elected, REMOVAL)      // "Members": commits

GOAL(commit_after_two_failovers, REPAIR)
GOAL(elected_by_node_under_repair, REPAIR)
GOAL(promise_is_released, RELEASE)
GOAL(commit_after_removal_and_failover, REMOVAL)

#define NODES 3
#define LAST_TERM 2
#define UNBOUNDED (WITHOUT || FIND -> 2 : ANY)  // a counterexample needs only two, and is then found sooner
#if defined(REPAIR)
#define FIRST_COMMITS 2  // so that the older WAL can be as long as the newer
#define CANDIDACIES UNBOUNDED
#elif defined(RELEASE)
#define FIRST_COMMITS 1
#define CANDIDACIES UNBOUNDED
#elif defined(REMOVAL)
#define FIRST_COMMITS 1
#define CANDIDACIES 2
#endif

// The lists of a removal of node 2.
#define ALL_THREE 0
#define LEAVING 1  // no commit waits for it
#define REMOVED 2
byte list[NODES];  // that each agent works by

#define WAITS_FOR(primary, standby) BY(no_wait_for_leaver, standby != 2 || list[primary] == ALL_THREE)
#define AT_COMMIT(n) REACHED(commit_after_removal_and_failover, list[1] == REMOVED && LAST_DIGIT(n) == DIGIT(1, 1))
#define AT_RESTART skip
#include "nodes.pml"

#define LEADS (self.role == primary && self.led == 0)
#define VOTES_FOR_ME(voter) (list[(voter) % NODES] <= list[me])

proctype election(byte me) {
    do
    :: d_step {  // win with N - k promises, the own one included
        self.role == candidate && BY(enough_promises, HAS_PROMISE || list[me] == REMOVED) &&
        BY(old_list_not_elected, VOTES_FOR_ME(me + 1) || VOTES_FOR_ME(me + 2)) ->
        REACHED(elected_by_node_under_repair,
                node[0].role == under_repair && node[3 - me].role == primary && self.asked > node[3 - me].led);
        begin_promotion() }
    :: d_step {  // load the next list; a leaver that has one either retires, which needs no step, or competes by it
        list[me] < list[0] && (me != 2 || !ON(leaver_is_not_elected) && list[me] == ALL_THREE) -> list[me]++ }
    od
}

// The command, on the first primary. It has the remaining standby in view.
proctype removal(byte me, other) {
    do
    :: d_step { LEADS && list[me] == ALL_THREE -> list[me] = LEAVING }  // store the first list
    :: d_step {  // see that the standby has all WAL, and store the second list
        LEADS && list[me] == LEAVING && peer.upstream == me && HAS_WAL_OF(self, peer) &&
        BY(others_have_all, peer.lsn == self.lsn) && BY(agents_use_list, list[other] == LEAVING) ->
        list[me] = REMOVED }
    od
}

init {
    atomic {
        start_nodes(); run election(0); run election(1); run election(2);
#if defined(REMOVAL)
        run removal(0, 1)
#endif
    }
}
