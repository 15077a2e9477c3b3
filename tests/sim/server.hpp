#pragma once
// A PostgreSQL server as far as pgcm can tell it from a real one: WAL and timelines, replication, sessions and their
// advisory locks. It stands apart from what it is used to judge: nothing of pgcm's rules is in here.
#include <optional>
#include <string>
#include <vector>

#include "etcd.hpp"
#include "model/lease.hpp"
#include "model/lsn.hpp"
#include "model/promise.hpp"
#include "schedule.hpp"

namespace pgcm::sim {

// One record of the WAL: a client's row, or a setting of pgcm's role: the mark of a promotion (below 0: index into
// World::marks, from -1 down), or what a person asks for (from first_order down: index into World::orders).
using Record = std::int32_t;
inline constexpr Record first_order = -1'000'000;

// A session by whose name one agent tells another that it may take over (handover_session).
struct Word {
    int from = 0;
    std::string request;
    std::size_t end = 0;  // of the WAL that the one has who gives it
};

enum class ServerState { down, starting, up, stopping };  // stopping: a shutdown that sends its last WAL

// How a server fails, and what cures it. What replicates fails on whichever node is the primary, until all is mended.
enum class Unnamed { errors_until_restart, silent_until_restart, errors_until_clone, replicates };

struct Session {
    int id = 0;
    int agent = 0;  // the node whose agent opened it
    bool lock = false;
    Term promised = 0;
    std::optional<int> favours;
    BootTime last{};      // when it was last used, by the server's clock
    milliseconds ttl{0};  // what the holder of the lock tells
    bool ripens = false;
};

struct Server {
    int number = 0;
    bool witness = false;
    ServerState state = ServerState::down;
    bool primary = false;                  // out of recovery; false for a witness too, which needs no distinction
    bool by_hand = false;                  // a person started it, so nobody's rules brought it up
    bool standby_signal = false;           // of the directory
    bool rewinding = false;                // a rewind died half-way: not to be started
    std::optional<Progress> acknowledged;  // as noted in the marker of that rewind
    bool orphaned = false;                 // a backend of the dead postmaster still runs, and prevents a start
    bool shut_down = false;                // its last stop wrote a checkpoint
    bool logins_fail = false;              // its shared memory was removed
    bool damaged = false;                  // a restart does not cure that, and ends the sessions that still worked
    std::optional<Unnamed> fails;
    bool promotions_fail = false, promotions_crash = false, inspections_fail = false, senders_frozen = false;
    Time promotions_hang{0};
    bool refuses_answers = false;        // to the requests that it stores
    bool snapshot_overflowed = false;    // at its restartpoint
    bool awaits_snapshot = false;        // it is up, and may stream, but admits no login
    bool has_unfinished_rejoin = false;  // as operation.json says
    std::optional<std::size_t> garbled;  // the record at which its replay and its stream end
    bool has_other_libc = false;
    bool is_locked_by_recovery = false;  // pgcm recover has its session here
    unsigned life = 0;                   // counts starts and ends of the postmaster
    bool promoting = false;

    // on disk
    bool upgraded = false;  // it has another major version and system identifier
    int lineage = 0;        // each upgrade, restore and undo makes a new one
    Timeline timeline{1};
    std::vector<TimelineSwitch> history;
    std::vector<Record> wal;
    std::size_t replayed = 0;
    std::optional<int> upstream;
    std::string promise_tag;  // in primary_conninfo
    std::string sync_names;
    std::string waits_by;                  // what commits wait by: sync_names, or those before (Setting::late_names)
    int names_read = 0, names_heeded = 0;  // how often, and which of those readings `waits_by` is
    bool led_last = false;                 // its last life ended as a primary's
    Term term = 0;                         // of the lease that it was promoted with last
    bool names_itself = true;              // primary_conninfo has the node's name as application_name

    // Of pg_last_wal_receive_lsn(): empty until this life of the server has streamed.
    std::optional<std::size_t> received;
    std::optional<int> streams_from;   // the walreceiver's present sender
    BootTime last_message{};           // by this server's clock
    std::vector<std::size_t> flushed;  // of each standby, as its sender heard last
    std::vector<bool> attached;        // which standbys stream from here
    std::vector<bool> slots;           // on disk: which nodes have a physical slot here; nobody streams without one
    std::vector<std::size_t> slot_at;  // on disk: from where each of them retains the WAL
    std::size_t oldest_kept = 0;       // on disk: earlier records were recycled, and cannot be sent any more
    bool stream_stalls = false;        // until the walreceiver connects again
    int compared_with = 0;             // whose WAL its agent reads, in a replication session that is listed there
    Time compared_until{0};
    std::vector<Session> sessions;
    std::vector<bool> looks;           // of each node: its agent keeps a session to look with
    std::vector<std::string> remarks;  // of each node: what its agent said there last
    std::vector<Word> words;
    std::optional<EtcdStore> etcd;  // a witness of that kind has no sessions
    std::string sync_record;        // on the disk of a witness of either kind
    std::string snapshot_of_record;
    bool reads_records = true, writes_records = true;
    std::optional<int> rejected_agent;  // which gets no new session
    bool was_given = false;    // its key was last taken from a release in the taker's favour; for the checks alone
    std::optional<Word> told;  // the last of them; for the checks alone

    // What is true of the votes, whoever believes in what; for the checks alone.
    std::vector<Time> backed_at;      // of each node: when a question of its agent last found or left the lock its own
    std::vector<Time> proxy_vote_at;  // of each node: when the agent of this server last voted for it
    std::vector<Time> looked_at;      // of each node: when its agent last had a look
    Time stopped_at{-1h}, up_since{-1h};
    // Of when its lock was last taken, by each node: what the server had, and from when on the lock may be a vote.
    struct Granted {
        Time at{0};
        Timeline timeline{};
        std::size_t position = 0;
        Time ripe_at{0};
        Time from{0};   // nobody else had it since
        Time taken{0};  // when the lock came, or came back
    };
    std::vector<Granted> granted;

    int next_session = 1;

    bool is_open() const { return state == ServerState::up && !awaits_snapshot; }
    bool wrote_last() const { return primary || (led_last && !upstream); }
    bool writable() const { return state == ServerState::up && primary; }
    bool serves() const { return !fails || (fails == Unnamed::replicates && !primary); }
    std::size_t position() const { return wal.size(); }
    // All of its own WAL is replayed: only then the startup process asks for more, and heeds who it is to ask.
    bool waits_for_wal() const { return replayed >= wal.size(); }
    // As far as a look can tell.
    std::size_t visible() const { return primary ? wal.size() : std::max(received.value_or(0), replayed); }

    // Sessions that fell silent end by themselves (idle_session_timeout).
    void expire(BootTime now, milliseconds idle) {
        std::erase_if(sessions, [&](const Session& session) { return now - session.last > idle; });
    }
    void end_sessions() {
        sessions.clear();
        words.clear();
        is_locked_by_recovery = false;
        looks.assign(looks.size(), false);
    }
    const Word* word_of(int from) const {
        for (const auto& word : words)
            if (word.from == from) return &word;
        return nullptr;
    }
    Session* session(int id) {
        for (auto& session : sessions)
            if (session.id == id) return &session;
        return nullptr;
    }
    const Session* holder() const {
        for (const auto& session : sessions)
            if (session.lock) return &session;
        return nullptr;
    }
    // How much of the WAL shows in its catalog.
    std::size_t shown() const { return primary ? wal.size() : std::min(replayed, wal.size()); }
    // The last mark among that.
    std::optional<int> mark() const {
        for (std::size_t i = shown(); i > 0; --i)
            if (wal[i - 1] < 0 && wal[i - 1] > first_order) return -wal[i - 1] - 1;
        return std::nullopt;
    }
};

inline constexpr std::size_t records_a_segment = 64;

// Position in the WAL as an LSN; the beginning is not 0/0, which PostgreSQL would call invalid.
inline Lsn lsn_of(std::size_t records) {
    return Lsn{0x2000000 + records * 0x100};
}

// How many of which standbys a commit waits for: "ANY k (a, b)" and "*", as pgcm writes them.
struct Waits {
    int count = 0;
    std::vector<int> standbys;
};
Waits waits_of(const std::string& sync_names, int nodes);

}  // namespace pgcm::sim
