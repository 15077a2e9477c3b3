// The WAL, the streams and the promises of NODES nodes, for promises.pml and sync_record.pml. Node 0 is the primary
// of term 0. There are no clocks and no lease: any standby may ask for promises, and no primary has to stop.
//
// The including model defines the bounds, whom commits wait for, and what it adds to a commit and to a restart.

// A WAL is a sequence of hexadecimal digits, the oldest one lowest. A digit names the term and the node that wrote it.
// The first digit of a promotion is its marker, and the others are commits.
#define DIGIT(term, node) (4 * term + node + 1)
#define UP_TO(wal, lsn) (wal & ((1 << 4 * (lsn)) - 1))
#define HAS_WAL_OF(a, b) (UP_TO(a.wal, b.lsn) == b.wal)
#define LAST_DIGIT(n) (16 * n.wal >> 4 * n.lsn)
#define WAL_TERM(n) (LAST_DIGIT(n) / 4)
#define ENDS_WITH_COMMIT_OF(n, writer) (LAST_DIGIT(n) == DIGIT(node[writer].led, writer) && \
    (WAL_TERM(n) == 0 || (16 * n.wal >> 4 * n.lsn - 4) % 16 == LAST_DIGIT(n)))
#define POSITION(term, lsn) ((ON(term_before_lsn) -> 8 * (term) : 0) + lsn)
#define UNKNOWN 255
#define ANY 255

mtype:Role = { standby, candidate, promoting, primary, under_repair };

typedef Node {
    int wal;
    byte lsn;
    mtype:Role role = standby;
    byte upstream;              // where it points, whatever has become of that node
    byte commits_left;
    byte led = UNKNOWN;         // the last term in which a probe may have shown it as a primary
    byte asked, released;       // its own terms
    byte promotion;             // the highest term that it has followed, received or been promoted with
    byte promise, promised_to = NOBODY;
    bool is_final;              // the promise has replaced a binding one
    byte reported = UNKNOWN;    // a candidate's: the lowest position that came with a promise of its term
    byte limit                  // under repair: what it reports as its position
};
Node node[NODES];
byte candidacies;  // that are left

#define self node[me]
#define peer node[other]
#define OWN_POSITION (self.role == under_repair -> self.limit : POSITION(WAL_TERM(self), self.lsn))
#define BOUND MAX(self.promise, self.promotion)
#define SEES_PRIMARY (peer.led != UNKNOWN && BY(promise_binds, peer.led >= self.promise) && \
                      BY(promotion_binds, peer.led >= self.promotion))
#define HAS_PROMISE (self.reported != UNKNOWN && BY(no_better_wal, self.reported <= OWN_POSITION))
#define IS_IDLE (self.role == standby || self.role == candidate)

// What the clients know. Only the properties and goals read it.
typedef History { int wal; byte lsn };
History acknowledged;
byte acknowledger = DIGIT(0, 0);
short replaced;  // a bit for each earlier one

// Node n makes a commit durable, so that its client may be told at any later time. A primary must not acknowledge
// again once another has, and all acknowledged commits must lie in one WAL.
inline acknowledge(n) {
    WHEN(LAST_DIGIT(n) != acknowledger, replaced = replaced | 1 << acknowledger; acknowledger = LAST_DIGIT(n));
    CHECK(one_node_acknowledges, (replaced & 1 << acknowledger) == 0);
    CHECK(no_commit_is_lost, HAS_WAL_OF(n, acknowledged) || HAS_WAL_OF(acknowledged, n));
    REACHED(commit_after_two_failovers, WAL_TERM(acknowledged) == 1 && WAL_TERM(n) == 2);
    AT_COMMIT(n);
    WHEN(n.lsn > acknowledged.lsn, acknowledged.wal = n.wal; acknowledged.lsn = n.lsn)
}

inline append(term) { self.wal = self.wal | DIGIT(term, me) << 4 * self.lsn; self.lsn++ }
inline become(next) { self.role = next; self.reported = UNKNOWN; self.commits_left = 0; self.limit = 0 }
inline withdraw() { WHEN(self.role == candidate, become(standby)) }
inline drop_promise() { self.promise = 0; self.promised_to = NOBODY; self.is_final = false }
inline bind(term) {
    self.promotion = MAX(self.promotion, term);
    WHEN(ON(promotion_binds) && self.promise <= self.promotion, drop_promise())  // it adds nothing any more
}
inline begin_promotion() { become(promoting); bind(self.asked) }

proctype server(byte me) {
    do
    :: d_step {  // ask for promises; a repetition skips a term
        IS_IDLE && MAX(BOUND, self.asked) < LAST_TERM && (self.role == candidate || candidacies > 0) ->
        WHEN(self.role == standby && candidacies != ANY, candidacies--);
        become(candidate); self.asked = MAX(BOUND, self.asked) + 1 }
    :: d_step {  // the promotion completes, and ends the stream; one that is superseded may lack later commits
        self.role == promoting ->
        CHECK(no_commit_is_lost, HAS_WAL_OF(self, acknowledged) || self.asked <= WAL_TERM(acknowledged));
        self.role = primary; self.upstream = NOBODY; self.led = self.asked; self.commits_left = 1;
        append(self.led) }
    :: d_step { self.commits_left > 0 -> self.commits_left--; append(self.led) }  // write a commit
    :: d_step { self.role == primary || self.role == promoting -> become(standby); AT_RESTART }  // restart as a standby
    :: d_step {  // end the stream after a promise
        self.promise > self.promotion && self.upstream != self.promised_to -> self.upstream = NOBODY }
    od
}

proctype link(byte me, other) {
    do
    :: d_step {  // receive and flush one record
        self.upstream == other && peer.lsn > self.lsn && HAS_WAL_OF(peer, self) ->
        self.lsn++; self.wal = UP_TO(peer.wal, self.lsn); bind(WAL_TERM(self));
        WHEN(peer.role == primary && WAITS_FOR(other, me) && ENDS_WITH_COMMIT_OF(self, other), acknowledge(self)) }
    :: d_step {  // promise the term that the other node asks for, or once did
        self.role != primary && BY(no_promise_while_promoting, self.role != promoting) &&
        peer.asked > 0 && BY(higher_term_only, peer.asked > MAX(BOUND, self.asked)) ->
#if defined(RELEASE)
        self.is_final = self.promise > self.promotion;
#endif
        withdraw(); self.promise = peer.asked; self.promised_to = other }
    :: d_step {  // turn to the candidate
        self.role == standby && self.promised_to == other && self.promise > self.promotion &&
        HAS_WAL_OF(peer, self) -> self.upstream = other }
    :: d_step {  // report the position; the candidate ignores a report for another term
        self.promised_to == other && self.promise > self.promotion &&
        BY(end_stream_first, self.upstream == NOBODY || self.upstream == other) &&
        peer.role == candidate && peer.asked == self.promise && OWN_POSITION < peer.reported ->
        peer.reported = OWN_POSITION }
    :: d_step {  // follow a primary
        IS_IDLE && SEES_PRIMARY && HAS_WAL_OF(peer, self) -> withdraw(); bind(peer.led); self.upstream = other }
#if defined(REPAIR)
    :: d_step {  // a repair destroys the WAL; its limit is the own term and the LSN of the source's marker
        IS_IDLE && SEES_PRIMARY && peer.role == primary && !HAS_WAL_OF(peer, self) ->
        become(under_repair); bind(peer.led);
        i = 0;
        do :: i < peer.lsn && (peer.wal >> 4 * i) % 16 != DIGIT(peer.led, other) -> i++ :: else -> break od;
        self.limit = (WAL_TERM(self) < peer.led && UP_TO(self.wal, i + 1) != UP_TO(peer.wal, i + 1) ->
                      POSITION(WAL_TERM(self), i) : UNKNOWN);
        WHEN(!ON(repair_limit), self.limit = 0);
        self.wal = 0; self.lsn = 0; self.upstream = NOBODY }
    :: d_step {  // the repair completes
        self.role == under_repair && SEES_PRIMARY && peer.role == primary ->
        become(standby); bind(peer.led); self.wal = peer.wal; self.lsn = peer.lsn; self.upstream = other }
#endif
#if defined(RELEASE)
    :: d_step {  // release the own term
        (self.role == primary || IS_IDLE && SEES_PRIMARY) && BY(release_unused_term, BOUND < self.asked) ->
        withdraw(); self.released = self.asked }
    :: d_step {  // drop a released promise; is_final is no RULE, because these bounds are safe without it
        self.promised_to == other && self.promise <= peer.released && !self.is_final ->
        REACHED(promise_is_released, true); drop_promise() }
#endif
    od
}

inline start_nodes() {
    candidacies = CANDIDACIES;
    node[0].role = primary; node[0].upstream = NOBODY; node[0].led = 0; node[0].commits_left = FIRST_COMMITS;
    for (i : 0 .. NODES - 1) {
        run server(i);
        for (j : 0 .. NODES - 1) { WHEN(i != j, run link(i, j)) }
    }
}
