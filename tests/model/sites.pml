// The active site A is lost, three nodes of B take over, and A returns. A switch needs no model of its own: it consists
// of the steps of members.pml and of a switchover.
#include "common.pml"

SEARCH(COLD_START)    // A boots at any moment of the takeover, and reaches any nodes of B
SEARCH(LOST_COMMITS)  // the three nodes of A have learned of it, and each has up to two commits that B lacks

RULE(waits_after_boot, COLD_START)      // "Sites", 3
RULE(majority_answers, COLD_START)      // "Sites", 3
RULE(sees_recovery, COLD_START)         // "Sites", 3
RULE(recovery_sees_agent, COLD_START)   // "Sites", 2
RULE(locks_until_known, COLD_START)     // "Sites", 2
RULE(rejoin_checks_wal, LOST_COMMITS)   // "Sites", 4
RULE(gives_way_to_better, LOST_COMMITS) // "Sites", 4
RULE(names_break_ties, LOST_COMMITS)    // "Sites", 4

// A site that runs on behind a dead link acknowledges commits until its first contact.
ASSUMPTION(old_site_is_down, COLD_START)

GOAL(old_site_leads_again, COLD_START)
GOAL(takeover_with_two_nodes, COLD_START)
GOAL(only_one_is_kept, LOST_COMMITS)

#define N 3
#define COUNT(flags) (flags[0] + flags[1] + flags[2])

bool a_leads = true, a_has_committed, b_has_committed;  // since the takeover
bool answered[N];       // by a recent probe of A, that node shows no takeover
bool agent_session[N];  // of A on that node; it outlasts the answer
bool locked[N];         // by the session of pgcm recover
bool knows[N];          // it has the new membership
bool was_checked[N], is_stored, has_ended;

byte commits[N], seen_commits[N], most_commits;
bool is_seen[N], has_rejoined[N];

proctype old_site(byte n) {
    do
    :: d_step { a_leads -> a_leads = false; answered[0] = false; answered[1] = false; answered[2] = false }  // boots
    :: d_step {  // probes a node of B
           agent_session[n] = true;
           answered[n] = !knows[n] && BY(sees_recovery, !locked[n]);
           WHEN(knows[n], a_leads = false)
       }
    :: d_step { answered[n] -> answered[n] = false }                       // the answer becomes too old
    :: d_step { agent_session[n] && !answered[n] -> agent_session[n] = false }  // the session expires
    :: d_step {  // leads
           !a_leads && BY(waits_after_boot, COUNT(answered) >= (ON(majority_answers) -> 2 : 1)) ->
           a_leads = true;
           REACHED(old_site_leads_again, true)
       }
    :: d_step {  // acknowledges a commit
           a_leads && is_stored -> a_has_committed = true;
           CHECK(one_node_acknowledges, !b_has_committed)
       }
    od
}

// The command runs on node 0. Node 1 survives too, and node 2 may be down.
proctype recovery(byte n) {
    do
    :: d_step { !locked[n] && !is_stored && COUNT(was_checked) == 0 -> locked[n] = true }  // locks a survivor
    :: d_step {  // finds no agent of A there; the operator guarantees that A does not lead
           locked[0] && locked[1] && locked[n] && !was_checked[n] && BY(old_site_is_down, !a_leads) &&
           BY(recovery_sees_agent, !agent_session[n]) -> was_checked[n] = true
       }
    :: d_step {  // promotes, and stores the membership
           n == 0 && !is_stored && COUNT(was_checked) >= 2 && COUNT(was_checked) == COUNT(locked) ->
           is_stored = true;
           knows[0] = true
       }
    :: d_step { is_stored && !knows[n] -> knows[n] = true }  // a node learns of it
    :: d_step {  // the command ends
           is_stored && !has_ended && BY(locks_until_known, knows[1] && (knows[2] || !locked[2])) ->
           has_ended = true; locked[0] = false; locked[1] = false; locked[2] = false
       }
    :: d_step {  // acknowledges a commit
           is_stored -> b_has_committed = true;
           CHECK(one_node_acknowledges, !a_has_committed);
           REACHED(takeover_with_two_nodes, has_ended && !knows[2])
       }
    od
}

#define IS_BETTER(other, n) (is_seen[other] && BY(gives_way_to_better, seen_commits[other] > commits[n] || \
                             seen_commits[other] == commits[n] && BY(names_break_ties, other > n)))
#define IS_KEPT(n) (!has_rejoined[n] && commits[n] == most_commits)

proctype returning_node(byte n) {
    do
    :: d_step { !has_rejoined[n] && !is_seen[n] -> is_seen[n] = true; seen_commits[n] = commits[n] }  // is probed
    :: d_step {  // rejoins, by probes of any age
           !has_rejoined[n] &&
           BY(rejoin_checks_wal, commits[n] == 0 || IS_BETTER((n + 1) % N, n) || IS_BETTER((n + 2) % N, n)) ->
           has_rejoined[n] = true;
           CHECK(no_commit_is_lost, most_commits == 0 || IS_KEPT(0) || IS_KEPT(1) || IS_KEPT(2));
           REACHED(only_one_is_kept, COUNT(has_rejoined) == 2 && COUNT(commits) == 6)
       }
    od
}

init {
    byte n;
    atomic {
        for (n : 0 .. N - 1) {
#ifdef COLD_START
            run old_site(n);
            run recovery(n)
#else
            if :: commits[n] = 0 :: commits[n] = 1 :: commits[n] = 2 fi;
            most_commits = MAX(most_commits, commits[n]);
            run returning_node(n)
#endif
        }
    }
}
