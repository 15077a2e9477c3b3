#pragma once
// What follows from a view: actions for the local node, and the reasons for and against.

#include "model/facts.hpp"
#include "model/lease.hpp"
#include "model/promise.hpp"

namespace pgcm {

// Why something is done, or is not. The words that a person reads are in output/words.
enum class Rule {
    // the cluster
    primary_healthy,
    primary_alive_but_rejecting,
    primary_heard_by_standby,
    promotion_under_way,
    no_primary,
    many_primaries,
    // the agent
    no_local_node,
    operation_running,
    members_changed,
    members_differ,
    operation_unfinished,
    manual_mode,
    retry_later,
    hook_vetoed,
    paused,
    pause_ends,
    // switchover
    primary_sick,
    no_healthier_standby,
    leaves_lead_to_others,
    switchover_asked,
    switchover_failed,
    not_streaming,
    target_lags,
    agent_missing,
    slots_behind,
    // the lease
    lease_held,
    lease_expires,
    lease_sought,
    lease_ripens,
    lease_out_of_reach,
    lease_held_elsewhere,
    lease_never_held,
    lease_renewed_first,
    higher_term,
    host_slept,
    promotes_without_lease,
    memory_lost,
    rank_waits,
    looks_again_with_lease,
    standbys_missing,
    standbys_enough,
    commits_may_be_lost,
    standbys_attached,
    standbys_parted,
    gives_way_to_candidate,
    promises_to_candidate,
    promises_sought,
    promises_out_of_reach,
    primary_missed_by_few,
    agent_sees_to_it,
    mark_missing,
    primary_without_lease,
    sync_not_ready,
    waits_as_standby,
    other_mark,
    mark_awaited,
    vote_needed,
    candidate_lacks_wal,
    rejoin_source_lost,
    repair_from_standby,
    primary_may_return,
    // election
    failover_after_running,
    network_down,
    network_unknown,
    observation_stale,
    never_saw_primary,
    nofailover,
    not_standby,
    not_primary,
    not_accepting,
    position_unknown,
    promotion_unknown,
    replays_own_wal,
    candidate_awaited,
    locked_out,
    system_differs,
    older_than_last_seen,
    lag_over_max,
    better_standby,
    best_standby,
    only_standby,
    // a server that is down
    not_managed,
    local_process_runs,
    postmaster_died,
    logins_fail,
    standby_hangs,
    not_serving,
    remedies_spent,
    replay_stalled,
    libraries_differ,
    not_routed,
    site_awaited,
    commits_kept,
    local_unknown,
    data_directory_missing,
    broken_by_rewind,
    start_standby,
    standby_does_not_start,
    start_primary,
    start_grace,
    start_timed_out,
    hand_over_after_crash,
    former_primary_rejoins,
    another_primary_lives,
    // two primaries
    conflict_wait,
    conflict_keeps,
    conflict_loses,
    conflict_manual,
    conflict_undecided,
    conflict_unelected,
    // following
    follows,
    streams_by_other_name,
    follows_wrong_node,
    not_streaming_yet,
    stream_stalled,
    diverged,
    rebuild_asked,
    restart_asked,
    retry_interval_high,
    replay_delay_differs,
    replay_delayed,
    // synchronous standbys
    sync_right,
    sync_changes,
    sync_degrade_wait,
    sync_strict_holds,
    sync_count_not_known,
    commits_would_wait,
    continues_alone,
    sync_record_changes,
    sync_record_missing,
    out_of_sync,
    // logical replication
    slots_not_synced,
    standby_slots_change,
};

struct Reason {
    Rule rule;
    std::optional<NodeName> node;
    Facts facts;
    bool operator==(const Reason&) const = default;
};
using Reasons = std::vector<Reason>;

enum class ActionKind {
    start,               // start the local server as its data directory stands
    fence,               // stop the local server until no process of it is left
    start_as_standby,    // lay standby.signal first: it holds data that may be older than the cluster's
    promote,             // make the local standby primary
    mark,                // write the mark of a promotion for the timeline of the local primary
    detach,              // point the local standby at nobody, so that no primary counts on it any more
    adopt,               // point the standby `node`, whose agent is gone, at the local standby, which is to be primary
    follow,              // point the local standby at `node`
    rejoin,              // turn the local (former) primary into a standby of `node`: pg_rewind, then pg_basebackup
    set_sync_names,      // ALTER SYSTEM SET synchronous_standby_names TO `value`
    set_retry_interval,  // keep wal_retrieve_retry_interval short (FACTS.md 23)
    set_replay_delay,    // of a copy: recovery_min_apply_delay to `value` milliseconds
    give_way,            // stop the local primary, which is sick, so that a healthier standby takes over
    switchover,          // stop the local primary, and hand over to `node`; `value` is the request's id
    decline_switchover,  // answer the request with `value`, why it is not done
    end_pause,           // take the pause out of the catalog
    restart,             // stop the local server; the rules then start it again
    sync_slots,          // have the primary's logical slots here, without the slots `value` from before
    set_standby_slots,   // ALTER SYSTEM SET synchronized_standby_slots TO `value`
    stop,                // stop the local server, which is stuck; the rules then start it again or fail over
    verify_sync,         // set the names `value`, and see that commits wait and that the standby `node` has all WAL
};

struct Action {
    ActionKind kind;
    std::optional<NodeName> node;  // the other node, where there is one
    std::string value;
    bool operator==(const Action&) const = default;
};

// One node's chances in an election. Eligible: nothing but a better candidate holds it back.
struct Candidate {
    NodeName node;
    bool eligible = false;
    std::optional<int> rank;  // 0 is the best; only eligible ones have one
    Reasons reasons;
    bool operator==(const Candidate&) const = default;
};

struct Election {
    std::optional<NodeName> primary;  // the one that serves and stays; then nobody is elected
    std::optional<NodeName> winner;   // who should be promoted
    std::vector<Candidate> candidates;
    Reasons reasons;
    bool operator==(const Election&) const = default;
};

struct Decision {
    std::vector<Action> actions;  // in this order; at most one of them long
    Reasons reasons;
    std::optional<Election> election;       // where there was one
    std::optional<BootTime> look_again_at;  // when a timer of the rules ends; empty: the next turn is soon enough
    LeaseWish wish;                         // what to do about the lease
    std::optional<BootTime> fence_at;       // when the local server must be fenced unless a later decision says other
    std::optional<Promise> promises;        // to be kept on disk; to the local node: it asks the others for that term
    Word says;                              // to the agents of the other nodes
    std::optional<SyncRecord> records{};    // to be written on the third voter; Failover adds its ID and serial
    bool operator==(const Decision&) const = default;
};

}  // namespace pgcm
