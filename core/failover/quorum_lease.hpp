#pragma once
// The rules of the lease under `quorum = "majority"` (PROTOCOL.md, "The lease is PostgreSQL's own lock"), without
// clock, socket or random numbers: what is asked of each voter and when, what an answer means, and until when this
// agent may lead. voter.hpp carries the questions to real servers; the simulator drives these same rules with servers
// of its own.
#include <map>

#include "model/lease.hpp"
#include "model/policy.hpp"

namespace pgcm::failover {

// After how much silence of its holder a voter frees the lock by itself (idle_session_timeout, PostgreSQL 14 and
// later). Losing a session takes nothing from valid_until, so this may be short.
milliseconds idle_limit(const Policy& policy);

enum class QuestionKind {
    take,     // try the lock, once
    renew,    // still ours?
    release,  // unlock, in favour of `to` where that is given
    close,    // end the session
};
// What the session that holds a lock tells about it, for hosts may have different values of lease.ttl.
struct Told {
    milliseconds ttl{0};  // for how long this agent or an earlier holder may count the vote once the lock is free
    bool counts = false;
    bool operator==(const Told&) const = default;
};
struct VoterQuestion {
    QuestionKind kind = QuestionKind::take;
    Term term = 0;                  // to be promised with it, where the lock is or becomes ours; 0: promise nothing yet
    std::optional<NodeName> to;     // of release
    std::optional<Told> tell = {};  // where the lock is or becomes ours; empty: it is told already
    // Of take: the session of whoever has the lock with a lower term, or with none, is ended. Enough nodes have
    // promised this term; or the lock was ours a moment ago, and counts still.
    bool overrules = false;
    bool operator==(const VoterQuestion&) const = default;
};

struct VoterAnswer {
    bool held = false;              // the lock is this session's
    Term promised = 0;              // what this session has promised: the term that was asked for, or a higher one
    bool favoured = false;          // the last holder let go in our favour
    Vote seen;                      // the lock's holder, where that is another session
    std::optional<WallTime> clock;  // the voter's
    std::optional<milliseconds> idle_limit = {};  // the voter ends this session after such a silence
    Edition members = {};                         // the newest list of members that the voter knows
};

// What outlives the process, in the lease file: votes that counted, so that the next agent of this node finds them its
// own (within one boot of the host), and the voters' clocks, so that it finds out if the host slept in between.
struct LeaseRecord {
    Term term = 0;
    int postmaster_pid = 0;  // of the local server while it was written; 0: not known
    struct Heard {
        WallTime clock;  // the voter's
        BootTime sent;   // when it was asked
        bool operator==(const Heard&) const = default;
    };
    struct Kept {
        NodeName voter;
        BootTime valid_until;
        std::optional<Heard> heard = {};
        bool operator==(const Kept&) const = default;
    };
    std::vector<Kept> votes;
    milliseconds ttl{0};  // the longest that was in use when this was written; holds beyond the boot
    // Since when the local server had been a primary that no agent had the lease for: the next one has no more time.
    std::optional<BootTime> unleased_since = {};
    // The locks that do not count as votes yet, and until when they cannot count for another node.
    std::vector<Kept> unripe = {};
    bool operator==(const LeaseRecord&) const = default;
};

class QuorumLease {
  public:
    explicit QuorumLease(Policy policy, LeaseRecord inherited = {});
    // Until when nobody else can lead, for a majority of those votes and locks; empty: there is none.
    static std::optional<BootTime> end_of(const LeaseRecord& record, std::size_t voters);

    // What the latest decision wants. `random` in [0, 1) spreads the tries of candidates.
    void wish(const LeaseWish& wish, BootTime now, double random);

    // Whether some of the last agent's votes are still good and not yet renewed: an agent that ends before that wastes
    // them. Half of the time that is left is for the next one, which may know the voters by other addresses.
    bool is_renewing(BootTime now) const;
    // The last agent's votes are worth nothing to this one.
    void disinherit();
    // For the record.
    void set_local(int postmaster_pid, std::optional<BootTime> unleased_since) {
        postmaster_pid_ = postmaster_pid;
        unleased_since_ = unleased_since;
    }

    // Not after broken(), whatever became of the connection.
    bool has_session(std::size_t voter) const { return locks_.at(voter).session; }
    bool is_asking(std::size_t voter) const { return locks_.at(voter).asking; }
    // When the voter is to be asked next; empty: not before something happens. Not while a question is under way.
    std::optional<BootTime> due(std::size_t voter) const;
    // The question that is due now, if any. From here on it is under way, until answered() or broken().
    std::optional<VoterQuestion> ask(std::size_t voter, BootTime now);
    // `sent`: just before the question was sent.
    void answered(std::size_t voter, const VoterQuestion& ask, const VoterAnswer& answer, BootTime sent, BootTime now);
    // The voter's agent has answered a request that was made at `asked`, in place of its server. It has kept the lock
    // delay itself, so the vote counts at once.
    void answered_by_proxy(std::size_t voter, const VoterQuestion& ask, BootTime asked, BootTime now);
    // The term that is written beside the locks; 0: none yet. Empty: the lease is not wanted.
    std::optional<Term> requested_term(BootTime now) const;
    // No answer, or the session ended. The next question needs a new session.
    void broken(std::size_t voter, std::string trouble, BootTime now);

    // All votes are renewed at once rather than at their pace.
    void renew_all(BootTime now);
    // The holder of a voter's lock, as a look showed it that was begun at `asked`.
    void noticed(std::size_t voter, const Vote& vote, BootTime asked, BootTime now);
    // The lease.ttl that another node's agent works by.
    void heard_ttl(const NodeName& node, milliseconds ttl) { ttls_[node] = ttl; }
    // What the voters' clocks showed, also where no voter answers any more.
    void judge_suspension(BootTime now);
    // As far as they have shown: more time may have passed since that moment than this host's clock says.
    bool was_suspended_since(BootTime moment) const;
    // No process of the local server was left at that moment: its vote goes on counting, for it gives its lock to
    // nobody.
    void own_server_stopped(BootTime seen);
    // Server and agent of `holder` both refused connections, asked at that moment: it believes in nothing any more.
    void proven_dead(const NodeName& holder, BootTime asked, BootTime now);
    // The last holders of unripe locks whose death, if it were proven, would make these locks count at once.
    std::vector<NodeName> worth_proving() const;

    // record() as it is by now is on disk, or never will be: only then may votes be let go in favour of somebody.
    bool waits_for_record() const { return hand_over_ == HandOver::to_record; }
    void recorded(bool stored);
    LeaseRecord record() const;

    LeaseSeen seen(BootTime now) const;
    const Policy& policy() const { return policy_; }

  private:
    // A voter's clock ran ahead of ours between these moments, at most by so much.
    struct Jump {
        BootTime from, to;
        nanoseconds by;
    };
    // The voter's clock beside ours, to see a sleep of this host.
    struct Watch {
        std::optional<WallTime> clock;  // of the last answer
        BootTime sent{}, seen{};        // when that was asked and answered
        BootTime steady_since{};        // from then on the two clocks ran alike
        std::optional<Jump> jumped;
        std::optional<BootTime> ran_ahead;  // when it was last seen so, whatever others said of it
    };
    struct Holder {
        NodeName node;
        BootTime since, until;  // in between no other node was seen to hold the lock
        bool promised = false;  // a term, which takes a majority of locks
    };
    struct Lock {
        NodeName voter;
        bool asking = false;
        bool session = false;  // one is open
        bool held = false;
        bool denied = false;  // in this round
        Term promised = 0;
        BootTime taken_at{};                      // when the answer came
        BootTime ripe_at{};                       // a question sent from then on makes it a vote
        bool counts_early = false;                // it counts before that, for as long as the lease does not end
        bool had_counted = false;                 // in a hand-over: it counted
        std::optional<Told> told;                 // by our session
        BootTime renewed{};                       // sending time of the last question that was answered "yours"
        std::optional<BootTime> inherited_until;  // of a vote of this node's last agent
        std::optional<BootTime> counted_until;    // of votes that counted, with or without a session
        std::optional<BootTime> withheld_until;   // ripe or not: until then it counts for nobody else
        std::optional<BootTime> due;
        std::optional<Holder> last_holder;  // before us
        milliseconds last_ttl{0};           // of those who held it before us
        Term other_term = 0;                // promised there by another
        std::string trouble;
        Watch watch;

        // It counts no more from this moment.
        void forget() {
            counted_until.reset();
            promised = 0;
            counts_early = false;
        }
    };
    enum class HandOver { none, to_record, favoured, plain };

    int needed() const;
    int held() const;
    bool holds_majority(BootTime now) const;  // of the locks, whether they count or not
    bool gives_up() const { return wish_.kind == LeaseWishKind::none || wish_.kind == LeaseWishKind::hand_over; }
    bool has_majority(BootTime now) const;
    bool counts(const Lock& lock) const;
    std::optional<BootTime> counted_until(const Lock& lock) const;
    std::optional<BootTime> valid_until() const;
    std::optional<BootTime> inherited_until() const;
    std::optional<BootTime> withheld_until() const;
    void begin_round(BootTime now);
    void adopt_term(Term promised, BootTime now);
    void judge_round(BootTime now, double random);
    void release_all(BootTime now);
    void taken(Lock& lock, const VoterAnswer& answer, BootTime sent, BootTime now);
    void lose(Lock& lock);
    void note_held(Lock& lock, const VoterAnswer& answer, BootTime sent, BootTime now);
    bool goes_on(BootTime now) const;
    void count_early(BootTime now);
    void end_early_votes(BootTime now);
    bool proof_would_do(const Lock& lock) const;
    milliseconds longest_ttl() const;
    std::map<NodeName, milliseconds> ttls_;  // of other agents, as they last told
    void compare_clocks(Lock& lock, const VoterAnswer& answer, BootTime sent, BootTime now);
    void age_votes(const Jump& sleep);
    void void_votes();
    void promise_majority(BootTime now);
    void note_lock(BootTime now);
    std::optional<BootTime> locked_since(BootTime now) const;

    const Policy policy_;
    std::vector<Lock> locks_;
    LeaseWish wish_;
    Term term_ = 0;
    Term highest_ = 0;  // of all terms that were ever seen
    double random_ = 0;
    std::optional<BootTime> began_;  // of the first wish
    bool in_round_ = false;
    std::optional<BootTime> pause_until_;
    std::optional<BootTime> locked_since_;
    HandOver hand_over_ = HandOver::none;
    bool slept_ = false;
    std::optional<BootTime> woke_by_;  // the latest possible end of the last suspension
    std::optional<BootTime> unleased_since_;
    int postmaster_pid_ = 0;
};

}  // namespace pgcm::failover
