#pragma once
// What is to happen to a world, apart from the dice of its network: drawn from a seed, or read from a story.
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "model/names.hpp"
#include "model/policy.hpp"
#include "schedule.hpp"

namespace pgcm::sim {

enum class FaultKind {
    crash_server,        // kill -9 of the postmaster and all
    crash_agent,         // kill -9; started again after `lasts`
    restart_agent,       // an upgrade: SIGTERM, started again at once
    crash_host,          // power off; boots after `lasts`
    pause_agent,         // SIGSTOP of the agent alone
    pause_host,          // SIGSTOP of all of the node: clocks run on
    suspend_host,        // the hypervisor stops it, clocks and all
    cut,                 // links from `node` to `other` carry nothing
    cut_both,            // both ways
    isolate,             // node from all others
    slow,                // the links of a node delay and lose
    lose_packets,        // TCP retransmits on the links of a node, and the probes show it; only in stories
    black_hole,          // the large packets of a node are dropped, so its WAL never arrives; only in stories
    fail_starts,         // the server does not start, as without room for a WAL segment; only in stories
    refuse_settings,     // ALTER SYSTEM fails, as with an unreadable postgresql.auto.conf; only in stories
    jump_clock,          // the wall clock is set
    crowd,               // the connection slots are used up, those for replication too
    disk_full,           // nothing can be written
    disk_stuck,          // nothing comes back
    slow_disk,           // what is written is on disk a second and a half later
    slow_stop,           // the server takes long to stop
    slow_start,          // and to start
    slow_replay,         // and to replay
    operator_restart,    // pg_ctl restart by hand
    operator_stop,       // pg_ctl stop by hand
    operator_start,      // pg_ctl start by hand, of a server that is down
    kill_sessions,       // pg_terminate_backend of all sessions of pgcm
    kill_all_sessions,   // of all voters, one after the other
    forget,              // the agent's state file is gone, and it is started again
    lose_host,           // power off for good: nobody brings it back
    lose_agent,          // kill -9, and nobody starts it again
    forge_refusals,      // a firewall answers for `node` that its ports are closed
    stall_checkpointer,  // commits do not begin to wait for the first synchronous_standby_names
    pause_cluster,       // pgcm pause; resumed after `lasts`, or over by itself then
    switchover,          // pgcm switchover --to `other`, given up after `lasts`
    restart_node,        // pgcm restart of `other`, by a command that is killed before it can withdraw its request
    change_members,      // pgcm join, remove or witness with `other`, begun on `node`
    pgcm_promote,        // by hand on `node`, as are those that follow; nothing is forced
    pgcm_demote,         // with a method of its own where `other` is odd
    pgcm_follow,
    change_rules,          // pgcm config set, begun on `node`; `other` is a RuleChange
    kill_command,          // of the membership change in progress, which is run again after `lasts`
    abandon,               // the host is never repaired; `other` is an Abandoned
    break_link,            // between `node` and `other`, for good
    stall_stream,          // the replication connection of `node` stays open, but delivers nothing
    crash_postmaster,      // kill -9 of it alone; a busy backend stays
    remove_shared_memory,  // every new login fails until the server is restarted
    damage_data,           // the same, until its data are copied anew; only in stories
    fail_unnamed,          // no client commits there, for no reason that pgcm knows; `other` is an Unnamed
    garble_wal,            // a standby cannot read the next WAL that it receives, until it is restarted
    change_libc,           // the host sorts differently from now on
    fail_promotions,       // for no reason that pgcm knows; by a timeout if it `lasts`
    fail_inspections,      // the agent cannot see whether its server runs
    freeze_senders,        // the server sends no WAL until it is restarted
    hang_shutdown,         // pg_ctl stop by hand, and after its checkpoint a WAL sender or the archiver does not end
    crash_promotions,      // the server exits whenever it ends its recovery
    leave_rejoin,          // a clone beside the running standby was interrupted, and its record stays
    overflow_snapshot,     // from its next start, a standby admits no login until it has got WAL from a writer
    reject_logins,         // the server admits no new session of the agent of `other`
    refuse_records,        // a witness cannot write the sync record, nor read it if `other` is odd
    refuse_answers,        // no request can be answered or taken back on this server, as with a damaged catalog
    snapshot_record,       // somebody takes a snapshot of a witness
    restore_record,        // and sets it back to that
    cut_sites,             // the link between the two sites carries nothing
    crash_site,            // power off of all hosts in the site of `node`
    abandon_site,          // the passive one, for good
    switch_site,           // pgcm switchover --site, to the one without the primary
    cancel_switch,
    take_over,  // pgcm recover in the site that `node` is not in, repeated for `lasts`
    operation,  // no fault: the Order by which operations/ stores its record
};
// How a host stays for ever. Between hosts, a firewall may let connections through in one direction only.
enum class Abandoned { dead, frozen, no_connections_in, no_connections_out };
// Each switches between two values.
enum class RuleChange { strict, count, mode, elsewhere, ttl, quorum, adaptive };
// What the membership versions of a world change besides the nodes.
enum class Reconfigured {
    nothing,
    rules,       // by change_rules, but never sync.strict
    strict,      // that too
    durability,  // sync.strict is on with three synchronous nodes or more
};
inline constexpr int the_primary = -1;  // whichever node accepts writes in that moment; written as *

struct Fault {
    Time at{0};
    FaultKind kind = FaultKind::crash_server;
    int node = 0;  // or the_primary
    int other = 0;
    Time lasts{0};
};

struct Setting {
    Quorum quorum = Quorum::majority;
    int nodes = 3;
    int witnesses = 0;
    bool etcd = false;  // the witnesses are votes in etcd; each can fail alone, too
    milliseconds ttl{2000}, fence_margin{500}, scan_period{250}, probe_timeout{250}, failover_after{0};
    milliseconds primary_start_timeout{5000};
    bool default_patience = false;  // that and sick_after are as in a cluster that has not set them
    milliseconds suspect_after{200};
    OnCrash on_crash = OnCrash::restart;
    SyncMode sync = SyncMode::automatic;
    bool strict = false;
    bool adaptive = false;  // with `strict`: while there are two nodes, the first witness has a sync record
    bool trust_refused = false;
    double drift = 0.009;  // of each host's clock, at most
    // Of nodes whose file has a shorter one; `ttl` is the longest.
    std::map<int, milliseconds> shorter_ttl;
    milliseconds ttl_of(int node) const {
        const auto own = shorter_ttl.find(node);
        return own == shorter_ttl.end() ? ttl : own->second;
    }
    // Nodes, as letters, of clusters that were not made by pgcm.
    std::string two_syncs;      // their file has sync.count = 2
    std::string strict_files;   // their file has sync.strict, unlike the others'
    std::string misnamed;       // made by pg_basebackup -R: the walreceiver is called "walreceiver"
    std::string unreadable;     // pgcm's role is no member of pg_monitor there
    std::string older;          // PostgreSQL 12 runs there, which cannot promise: the lease decides
    std::string outside;        // no members at first: standbys without an agent, and witnesses
    std::string hosts_witness;  // the first witness shares the host of this node
    // Standbys, as letters, that are never promoted.
    std::string nofailover;
    std::string maintenance;  // after `pgcm pause NODE`: commits wait for them only as a last resort
    std::string copies;       // they have no vote either
    std::string cascaded;     // those of them that follow the first one
    std::string second_site;  // nodes and witnesses that are passive at first; round_trip is that between the sites
    bool has_sites() const { return !second_site.empty(); }
    std::string site_of(int host) const { return has(second_site, host) ? "B" : "A"; }
    // Commits go on waiting by the old synchronous_standby_names for a while after the new ones are shown.
    bool late_names = false;
    // A minority is abandoned, and clients must commit again with the others (liveness.cpp).
    bool liveness = false;
    // A node or the_primary. Nothing heals: that host dies instead, if the guarantee allows it (guarantee.cpp).
    std::optional<int> loses;
    milliseconds round_trip{0};                // between two hosts, beyond that of a local network
    milliseconds repair_takes{0};              // a rewind or a clone, at most; 0: less than any lease
    milliseconds follow_takes{0};              // its checks or its proof, not counting outages; only in stories
    milliseconds checkpoint_takes{0};          // that of a switchover; only in stories
    int wal_kept = 0;                          // records that a server keeps without a slot; 0: all
    std::optional<int> most_promotions;        // more are a violation
    std::optional<milliseconds> promotion_by;  // no promotion until then is a violation
    std::optional<milliseconds> commit_by;     // no commit in the ttl before then is a violation
    bool stays_synchronous = false;            // an empty synchronous_standby_names is a violation; only in stories
    bool stops_no_server = false;              // the action `stop` is a violation; only in stories
    bool hasty_shutdown = false;               // it does not wait for the standbys; only in stories
    bool calm = false;                         // nothing in it is a reason for a failover
    Reconfigured reconfigured = Reconfigured::nothing;
    bool strict_varies() const { return reconfigured >= Reconfigured::strict; }
    // Enough nodes promise a new primary that no commit is acknowledged without it: the lease of the old one may go on.
    bool by_promises() const {
        return (strict || strict_varies()) && quorum == Quorum::majority && unreadable.empty() && older.empty();
    }
    bool is_unpromotable(int node) const { return has(nofailover, node) || has(maintenance, node); }
    int sync_count_of(int node) const { return has(two_syncs, node) ? 2 : 1; }
    static bool has(const std::string& nodes, int node) {
        return nodes.find(static_cast<char>('a' + node)) != std::string::npos;
    }
};

// What becomes of one message, of all that are sent in the world, in their order.
enum class Fate { lost, late, very_late };
Time delay_of(Fate fate);

struct Scenario {
    std::uint64_t seed = 1;
    Setting setting;
    std::vector<Fault> faults;
    std::map<std::uint64_t, Fate> messages;
    Time heals_at{0};
};

enum class Worlds {
    usual,      // under a lease
    adopted,    // under a lease, in a cluster that others made: names, roles and files differ
    forging,    // firewalls may forge refusals, and they are trusted
    timers,     // without a lease: what timers alone can keep, which is all but a divided network and hosts that stand
    growing,    // under a lease, while nodes come and go
    witnessed,  // while witnesses come and go
    reconfigured,  // while cluster-wide keys change
    defaults,      // strict, as `pgcm init` and `pgcm join` leave a cluster; half of them with the default timings
    maintained,    // the same with a standby that is in maintenance or nofailover
    elections,     // strict or adaptive, with all faults in one election
    etcd,          // with the lease in etcd, also while that begins or ends
    liveness,      // a minority stays broken, while repairs are slow, WAL is recycled and links are long
    guaranteed,    // defects stay, and a host dies that the guarantee says may fail
    mixed,         // the primary is abandoned in a cluster that is strict, or partly so, but has no promises
    adaptive,      // two nodes and a third vote: all kinds above that apply, and a third voter that loses its data
    sites,         // two sites with switches and takeovers, or one with non-voting and cascading standbys
    calm,          // an hour with the default timings, and what every cluster must bear without a failover
};
Scenario draw(std::uint64_t seed, Worlds worlds = Worlds::usual);
// Of Worlds::sites, with the faults of a world of Worlds::defaults.
Scenario with_sites(Scenario scenario);
// Of Worlds::elections.
Scenario disturbed_election(std::uint64_t seed, Setting setting);
std::string write(const Scenario& scenario);
// Of the text above a line of dashes. Throws std::runtime_error with the line.
Scenario read(const std::string& text);

}  // namespace pgcm::sim
