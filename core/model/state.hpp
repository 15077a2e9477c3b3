#pragma once
// What an agent remembers between turns. failover/update_state makes the next one from each view; the part marked
// durable is kept on disk (FACTS.md 4).
#include <map>

#include "model/lease.hpp"
#include "model/promise.hpp"
#include "model/request.hpp"

namespace pgcm {

// The last switchover that this agent began as the primary's.
struct TriedSwitchover {
    std::string id;                    // of the request
    std::string why;                   // how it failed; empty: it went well, or was cut short
    std::optional<BootTime> ended_at;  // not durable
    bool operator==(const TriedSwitchover&) const = default;
};

// A promotion that was asked for: of the local server, which may come about as long as that runs, or of the candidate
// that it streams from. What has no mark yet on a later timeline is of its term.
struct Promoted {
    Timeline from;  // the timeline that the server was on
    Term term = 0;
    int postmaster_pid = 0;     // 0: the candidate's
    bool only_planned = false;  // never on disk: the next agent cannot know
    bool operator==(const Promoted& other) const {
        return from == other.from && term == other.term && postmaster_pid == other.postmaster_pid;
    }
};

struct State {
    // durable: the last primary that this agent saw accept, and how far the cluster had come
    std::optional<NodeName> last_primary;
    std::optional<std::uint64_t> system_identifier;
    std::optional<Timeline> last_timeline;
    std::optional<Lsn> last_lsn;
    std::optional<PromotionMark> last_mark;  // of that primary
    std::string last_sync_names;             // its synchronous_standby_names
    std::optional<Pause> pause;              // as it was last known, also while nobody can be asked
    std::optional<TriedSwitchover> tried;
    std::optional<WallTime> gave_way;  // the local primary was sick, and was stopped for a healthier standby
    // The other members' pg_hba.conf rejected this host at the last contact: it may have been removed while it was
    // down.
    bool locked_out = false;

    // durable: what binds this node where the cluster elects by promises
    bool by_promises = false;              // it does, as far as this agent knows
    std::optional<Promise> promise;        // the last one to another node
    Term asked = 0;                        // the highest term that this node asked for itself
    std::optional<PromotionMark> follows;  // of the primary whose WAL it has on that timeline
    std::optional<Promoted> promotes;
    // not durable
    bool promises_kept = false;            // all of that is on disk
    std::optional<BootTime> promised_at;   // the last promise to another node
    Term cut_for = 0;                      // the last promise for which the old stream has certainly ended
    std::optional<BootTime> asked_at;      // first for the last term
    std::optional<BootTime> outbid_since;  // another node has a higher term than the local primary or candidate

    // what was kept could not be read: nothing is known of what this node had seen, until it sees a primary
    bool memory_lost = false;

    // since when; all by the agent's own clock
    std::optional<BootTime> no_primary_since;     // nobody is an accepting primary
    std::optional<BootTime> led_since;            // the last primary has led, at the earliest
    std::optional<BootTime> conflict_since;       // more than one is
    std::optional<BootTime> rejecting_since;      // the last primary is alive but lets nobody in
    std::optional<BootTime> local_down_since;     // the local server does not accept
    std::optional<BootTime> local_ran_at;         // a process of it was seen last, since then
    std::optional<BootTime> local_started_at;     // the agent last started it
    std::optional<BootTime> sick_since;           // the local primary is, as sickness() tells
    std::optional<BootTime> unsynced_since;       // no standby streams to the local primary
    std::optional<BootTime> not_following_since;  // the local standby does not stream from the one primary

    std::optional<BootTime> serving_since;   // the local server is primary, and was not proven stopped since
    std::optional<BootTime> unleased_since;  // it is, and this agent never had the lease
    // It was found so, not promoted; until it has the standbys that commits wait for. Another may have been promoted.
    std::optional<BootTime> found_since;
    std::optional<BootTime> fencing_since;  // the agent is about to stop it for certain

    // since when each voter's lock was seen in the hand of the one primary, without a break
    std::map<std::string, BootTime> backed_since;  // by voter

    // since when no session of a node's agent was seen on its server
    std::map<std::string, BootTime> agentless_since;  // by node

    // a failing action is tried again later and later
    std::map<std::string, BootTime> not_before;  // by action name

    // How often the agent has started the local server as far as its recovery, since that last let a session in.
    int starts_in_vain = 0;
    // The primary in whose history the WAL of the local standby was found not to be, when that was to follow it.
    std::optional<NodeName> parted_from;

    std::optional<BootTime> sole_primary_seen_at;  // the last view with exactly one primary
    // The timeline on which this agent saw the local server become a second primary while the first one kept running.
    std::optional<Timeline> promoted_itself;

    std::optional<std::string> vetoed;  // what the hook before_promote said against the last promotion
    // The local server is proven stopped for a switchover: the lease goes to that node; and since when.
    std::optional<NodeName> hands_over_to;
    std::optional<BootTime> hands_over_since;

    std::optional<std::string> operation;   // the long operation that runs on this node, by name
    std::optional<NodeName> rejoin_source;  // the primary of that operation, if it is a rejoin

    std::optional<BootTime> no_majority_since;     // no majority of the voters is reachable
    std::optional<BootTime> majority_back_at;      // when that ended last
    std::optional<BootTime> stream_stalled_since;  // the primary has sent WAL that does not reach the local standby

    // Of the local primary: when it was last in contact with its server and another voter, and the gaps in that.
    std::optional<BootTime> in_contact_at;
    std::optional<BootTime> stalled_at;
    Stalls stalls;

    bool promise_is_final = false;  // durable: `promise` replaced one that still bound the node, and is never released

    // Two nodes and a third vote. The record is durable: the newest version that this agent knows of the one it trusts.
    std::optional<SyncRecord> sync_record;
    RecordStatus record_status = RecordStatus::unknown;
    std::optional<NodeName> record_keeper;       // durable: the voter that has it; empty: the first witness
    bool record_fails = false;                   // the last read or the last write has failed
    std::optional<BootTime> keeper_fails_since;  // for either agent
    bool standby_verified =
        false;  // since that version was read, commits were seen to wait and the standby to have all

    Remedies remedies;                      // durable: the latest that any agent knows of
    std::optional<BootTime> failing_since;  // the local server does not serve
    std::uint64_t last_commit = 0;          // the newest that was seen meanwhile
    std::optional<BootTime> committed_at;   // when that last grew

    // The local standby has WAL beyond `stalled_replay`, and does not replay it.
    std::optional<BootTime> replay_stalled_since;
    std::optional<Lsn> stalled_replay;
    int follows_in_vain = 0;                       // that have succeeded since it last streamed
    std::optional<BootTime> standby_restarted_at;  // because it did not work

    // Only in a cluster with passive members (failover/sites.hpp).
    std::optional<BootTime> leader_seen_at;  // a primary with its lease
    bool predates_recovery = false;          // durable: the local WAL lacks the promotion of the last recovery
    bool has_lost_commits = false;           // a rejoin has found commits in it that the primary lacks

    // Durable: of the last promotion whose timeline the local standby is known to have replayed from. Unlike `follows`,
    // it is never an expectation.
    std::optional<PromotionMark> replayed_mark;
    bool operator==(const State&) const = default;
};

}  // namespace pgcm
