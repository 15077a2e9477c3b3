// Two nodes with adaptive durability, and the sync record on their third voter. The promises are in nodes.pml.
#include "common.pml"

SEARCH(TWO_FAILOVERS)
SEARCH(LOST_RECORD)  // one failover; the third voter loses the record once, or returns to its first version

RULE(compare_and_swap, TWO_FAILOVERS)       // "Two nodes and a third vote"
RULE(trust, LOST_RECORD)                    // "Two nodes and a third vote", 1
RULE(record_before_alone, TWO_FAILOVERS)    // "Two nodes and a third vote", 2
RULE(own_latest_write, TWO_FAILOVERS)       // "Two nodes and a third vote", 2
RULE(empty_names_in_effect, TWO_FAILOVERS)  // "Two nodes and a third vote", 3
RULE(test_commit_waits, TWO_FAILOVERS)      // "Two nodes and a third vote", 3
RULE(standby_has_flushed, TWO_FAILOVERS)    // "Two nodes and a third vote", 3
RULE(standby_knows_id, LOST_RECORD)         // "Two nodes and a third vote", 3
RULE(second_promise, TWO_FAILOVERS)         // "Two nodes and a third vote", 4
RULE(candidate_in_sync, TWO_FAILOVERS)      // "Two nodes and a third vote", 4
RULE(old_primary_refused, TWO_FAILOVERS)    // "Two nodes and a third vote", 5
RULE(unverified_is_useless, LOST_RECORD)    // "Two nodes and a third vote", 6

// An agent that has seen no newer version cannot tell an old snapshot from the present.
ASSUMPTION(rollback_is_noticed, LOST_RECORD)

GOAL(commit_alone, TWO_FAILOVERS)
GOAL(commit_after_two_failovers, TWO_FAILOVERS)
GOAL(failover_after_return, TWO_FAILOVERS)
GOAL(failover_by_new_record, LOST_RECORD)

// promises.pml switches these off.
mtype = { higher_term_only, end_stream_first, promotion_binds, promise_binds, term_before_lsn, no_better_wal,
          no_promise_while_promoting, repair_limit };

#if defined(TWO_FAILOVERS)
#define LAST_TERM 2
#define LOSSES 0
#elif defined(LOST_RECORD)
#define LAST_TERM 1
#define LOSSES 1
#endif
#define WRITES 4  // that succeed
#define CANDIDACIES 2
#define NODES 2
#define FIRST_COMMITS 1
#define REPAIR
#define AT_COMMIT(n) skip
#define WAITS_FOR(primary, standby) true
#define AT_RESTART set_names(false)

// A record is a number with these decimal digits.
#define RECORD(id, serial, term, node, state) (10000 * (id) + 1000 * (serial) + 100 * (term) + 10 * node + state)
#define ID(r) (r / 10000)
#define SERIAL(r) (r / 1000 % 10)
#define TERM(r) (r / 100 % 10)
#define NODE(r) (r / 10 % 10)
#define STATE(r) (r % 10)
#define IN_SYNC 1
#define OUT_OF_SYNC 2
#define UNVERIFIED 3
#define MISSING 0
#define FIRST_RECORD RECORD(0, 0, 0, 0, IN_SYNC)
#define CONTINUES(r, known) (r != MISSING && ID(r) == ID(known) && SERIAL(r) >= SERIAL(known))

short record = FIRST_RECORD;
short pending;  // a write that is on its way, for any length of time
byte writes, losses;

mtype:Status = { unread, lost, current, written };
mtype:Proof = { no_proof, commit_waited, verified };

typedef Agent {
    short known = FIRST_RECORD;  // the newest version that it trusts
    short shown = FIRST_RECORD;  // by its last read
    short sent;
    mtype:Status status = current;
    mtype:Proof proof = no_proof;
    byte proof_lsn;
    // synchronous_standby_names is empty: in the file, as the checkpointer has read it, and in effect
    bool names_empty, read_empty, is_alone
};
Agent agent[2];

#define own agent[me]
#define IS_CURRENT (own.status == current || own.status == written)
#define IS_USABLE (IS_CURRENT && BY(unverified_is_useless, STATE(own.known) != UNVERIFIED))
#define LEADS (self.role == primary && BY(old_primary_refused, NODE(own.known) == me || TERM(own.known) <= self.led))
#define HAS_EXCLUDED_PEER(term) (IS_CURRENT && BY(own_latest_write, own.status == written) && \
                                 own.known % 1000 == RECORD(0, 0, term, me, OUT_OF_SYNC))

inline forget_proof() { own.proof = no_proof; own.proof_lsn = 0 }
inline learn(version) { WHEN(version != own.known, forget_proof()); own.known = version }

// Of all writes that expect one version, at most one succeeds. The others change nothing and permit nothing, so only
// that one is sent here. Its agent learns the outcome by a read.
#define MAY_SEND (writes < WRITES && pending == 0 && BY(compare_and_swap, own.shown == record))
inline send() {
    pending = own.sent; writes++;
    WHEN(own.status == written, own.status = current)
}
inline send_next(term, state) { own.sent = RECORD(ID(own.known), SERIAL(own.known) + 1, term, me, state); send() }

inline set_names(to_empty) {
    own.names_empty = to_empty; own.read_empty = to_empty; own.is_alone = to_empty; forget_proof()
}

#include "nodes.pml"

inline promote(alone) { set_names(alone); begin_promotion() }

proctype adaptive(byte me, other) {
    do
    :: d_step {  // read the record
        own.shown = record;
        if
        :: record != MISSING && BY(trust, CONTINUES(record, own.known)) ||
           record == own.sent && STATE(record) == UNVERIFIED ->
            learn(record); own.status = (record == own.sent -> written : current)
        :: else -> own.status = lost
        fi }
    :: d_step {  // learn a newer version from the other agent, or another ID from the own primary
        LOSSES > 0 && agent[other].known != own.known &&
        (CONTINUES(agent[other].known, own.known) ||
         ID(agent[other].known) != ID(own.known) && self.upstream == other && SEES_PRIMARY) ->
        learn(agent[other].known); own.status = unread; own.shown = MISSING }
    :: d_step {  // replace a lost record
        MAY_SEND && own.status == lost && (LEADS || self.role == standby && NODE(own.known) == me) ->
        own.sent = RECORD(writes + 1, 0, (self.role == primary -> self.led : TERM(own.known)), me, UNVERIFIED);
        send() }

    :: d_step {  // give up the standby
        MAY_SEND && LEADS && IS_USABLE && !own.names_empty && !HAS_EXCLUDED_PEER(self.led) ->
        send_next(self.led, OUT_OF_SYNC) }
    :: d_step {  // empty the names
        LEADS && BY(record_before_alone, HAS_EXCLUDED_PEER(self.led)) -> own.names_empty = true; forget_proof() }
    :: d_step {  // the checkpointer applies what it has read, and reads the names again
        self.role == primary -> own.is_alone = own.read_empty; own.read_empty = own.names_empty }
    :: d_step {  // acknowledge alone
        self.role == primary && own.is_alone && ENDS_WITH_COMMIT_OF(self, me) ->
        acknowledge(self);
        REACHED(commit_alone, me == 0 && peer.lsn == 0);
        REACHED(failover_after_return,
                me == 1 && SERIAL(own.known) == 3 && agent[0].known == RECORD(0, 2, 0, 0, IN_SYNC));
        REACHED(failover_by_new_record, me == 1 && ID(own.known) > 0 && HAS_EXCLUDED_PEER(self.led)) }

    :: d_step { LEADS && BY(empty_names_in_effect, own.is_alone) -> own.names_empty = false }  // set the names
    :: d_step {  // a test commit waits
        LEADS && IS_CURRENT && writes < WRITES && STATE(own.known) != IN_SYNC && own.proof == no_proof &&
        !own.names_empty && BY(test_commit_waits, !own.is_alone) &&
        BY(standby_knows_id, ID(agent[other].known) == ID(own.known)) ->
        own.proof = commit_waited; own.proof_lsn = self.lsn }
    :: d_step {  // the standby has flushed the WAL up to there
        LEADS && own.proof == commit_waited && peer.upstream == me && HAS_WAL_OF(self, peer) &&
        BY(standby_has_flushed, peer.lsn >= own.proof_lsn) -> own.proof = verified; own.proof_lsn = 0 }
    :: d_step {  // record that it is in sync
        MAY_SEND && LEADS && IS_CURRENT && own.proof == verified -> send_next(self.led, IN_SYNC) }

    :: d_step {  // ask the third voter for its promise
        MAY_SEND && self.role == candidate && IS_USABLE && !HAS_EXCLUDED_PEER(self.asked) &&
        (NODE(own.known) == me || self.asked > TERM(own.known) &&
                                  BY(candidate_in_sync, STATE(own.known) != OUT_OF_SYNC)) ->
        send_next(self.asked, OUT_OF_SYNC) }
    :: d_step { self.role == candidate && HAS_EXCLUDED_PEER(self.asked) -> promote(true) }  // win by the third voter
    :: d_step { self.role == candidate && BY(second_promise, HAS_PROMISE) -> promote(false) }  // win by the other node
    od
}

inline store(version) {
    record = version; pending = 0;
    WHEN(agent[0].sent != record, agent[0].sent = 0);  // no read will show it again
    WHEN(agent[1].sent != record, agent[1].sent = 0)
}

init {
    atomic { start_nodes(); run adaptive(0, 1); run adaptive(1, 0) }
    do
    :: d_step { pending != 0 -> store(pending) }  // the write arrives
    :: d_step { losses < LOSSES -> losses++; store(MISSING) }  // the record is lost
    :: d_step {  // the third voter is restored from a snapshot
        losses < LOSSES && BY(rollback_is_noticed, agent[0].known != FIRST_RECORD && agent[1].known != FIRST_RECORD) ->
        losses++; store(FIRST_RECORD) }
    od
}
