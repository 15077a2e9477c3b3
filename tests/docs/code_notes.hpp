#pragma once
// What pgcm-codes(7) adds to the program's messages: severities, thresholds and conditions. The notes are plain text.
// In a condition, {lag}, {retained}, {wal} and {skew} stand for the values of failover::Thresholds.
#include <map>
#include <string_view>

#include "model/alert.hpp"
#include "model/decision.hpp"
#include "model/finding.hpp"

namespace pgcm::docs {

struct AlertNote {
    std::string_view severity;
    std::string_view condition{};
};

// Every alert needs an entry.
inline const std::map<AlertCode, AlertNote> alert_notes{
    {AlertCode::no_primary, {"critical"}},
    {AlertCode::election_blocked, {"critical", "With a lease and a majority of the voters, but without a primary."}},
    {AlertCode::many_primaries, {"critical", "Also for a non-promotable standby that was promoted."}},
    {AlertCode::no_standby, {"warning or notice", "A notice for a single node, unless pgcm recover has left it."}},
    {AlertCode::node_unreachable,
     {"warning or critical",
      "Also while open sessions continue but new logins fail: the server is out of connections, is in a smart "
      "shutdown, or has not answered its agent's login for 5 s. Only that can be critical, on the primary."}},
    {AlertCode::witness_unreachable, {"warning", "Only with a lease; also for etcd."}},
    {AlertCode::not_following, {"warning"}},
    {AlertCode::lag, {"warning", "More than {lag} is not replayed or, on a delayed standby, not received."}},
    {AlertCode::replay_paused, {"warning"}},
    {AlertCode::settings_too_low, {"warning"}},
    {AlertCode::system_differs, {"critical", "Its system identifier differs."}},
    {AlertCode::diverged, {"critical", "By its timeline and LSN, or its promotion marker."}},
    {AlertCode::lease_no_majority, {"critical"}},
    {AlertCode::lease_stranger, {"warning"}},
    {AlertCode::lease_without_primary, {"warning"}},
    {AlertCode::primary_without_lease, {"warning", "Even if it holds the votes of all unreachable voters."}},
    {AlertCode::sync_degraded, {"warning"}},
    {AlertCode::commits_wait, {"critical", "For longer than sync.degrade_after."}},
    {AlertCode::writes_refused, {"critical"}},
    {AlertCode::configuration_differs,
     {"warning",
      "In the voters, the membership version, failover.quorum, lease.ttl, lease.fence_margin, sync.mode, sync.count or "
      "sync.strict."}},
    {AlertCode::slot_retains_wal,
     {"warning or notice",
      "More than {retained}. A notice for any inactive slot that is not pgcm's, or is a former primary's logical slot. "
      "Needs --inventory."}},
    {AlertCode::slot_lost, {"warning", "Needs --inventory, except for failover slots."}},
    {AlertCode::wal_grows, {"warning", "Beyond {wal}. Needs --inventory."}},
    {AlertCode::clock_skew, {"warning", "By {skew} or more from this host's."}},
    {AlertCode::missing_grant, {"notice or warning", "A warning for primary_conninfo, which can delay a failover."}},
    {AlertCode::disk_stalled, {"critical"}},
    {AlertCode::disk_unwritable, {"critical"}},
    {AlertCode::answers_late, {"warning", "7 of the last 20 probes took half of timing.probe_timeout or longer."}},
    {AlertCode::packets_lost,
     {"warning", "In 4 of the last 20 probes of each other voter; in one, if the node is or recently was unhealthy."}},
    {AlertCode::gave_way, {"notice", "Within the last hour."}},
    {AlertCode::network_down, {"critical"}},
    {AlertCode::state_unwritable, {"warning", "A restarted agent may read an outdated state."}},
    {AlertCode::state_unreadable, {"warning"}},
    {AlertCode::guard_missing, {"critical"}},
    {AlertCode::operation_failed, {"warning", "The agent retries the action; a rejoin at most 10 times."}},
    {AlertCode::paused, {"notice"}},
    {AlertCode::hook_failed, {"warning"}},
    {AlertCode::hook_vetoed, {"warning"}},
    {AlertCode::disk_full,
     {"warning or critical",
      "Less than 1 GiB and less than 5 % is free for the data or pg_wal. Critical below 16 MiB."}},
    {AlertCode::logical_slots_missing, {"warning or notice", "The notice needs --inventory."}},
    {AlertCode::agent_missing,
     {"warning",
      "Silent for 10 s, or for 3 * (scan_period + probe_timeout) if that is longer. Not raised in a cluster "
      "without a lease, a stored membership and any agent."}},
    {AlertCode::agent_status_hidden, {"warning", "A strict failover then waits for the lease."}},
    {AlertCode::hba_differs,
     {"warning",
      "A promotable standby lacks a rule of the primary, or has an additional reject. Order, options, and rules for "
      "replication or pgcm's roles are not compared."}},
    {AlertCode::binary_replaced, {"warning", "Linux only."}},
    {AlertCode::wal_unarchived, {"warning"}},
    {AlertCode::wal_diverged, {"warning"}},
    {AlertCode::maintenance, {"notice", "The fact \"why\" has the requester and the reason."}},
    {AlertCode::operation_planned,
     {"notice", "The facts are title, by, state, not_before or step, message, coordinator, loses, and its commands."}},
    {AlertCode::pooler_failed,
     {"warning",
      "For 3 s it was unreachable, was not repointed, lacked a node's file, had an entry that does not follow the "
      "primary, or shared its address with another process."}},
    {AlertCode::out_of_sync, {"warning", "With adaptive durability, while the third voter's record says so."}},
    {AlertCode::virtual_ip_failed,
     {"warning", "This agent cannot assign the address, or another agent is configured without it."}},
    {AlertCode::failover_impossible,
     {"warning", "Not while the cluster is paused, in manual mode, or if its configuration tolerates no failure."}},
    {AlertCode::commits_not_durable,
     {"warning or critical",
      "Critical for the primary's own setting. fsync counts always, and synchronous_commit off or local if commits "
      "should wait for a standby. With sync.strict, remote_write and settings of roles and databases count too. A "
      "session's SET cannot be seen. fsync is in effect again once the agent has synced the data directory."}},
    {AlertCode::archive_failing, {"warning", "For a minute."}},
    {AlertCode::agent_cannot_connect, {"warning", "Only for a voter that accepts connections from here."}},
    {AlertCode::replication_refused, {"warning", "From the checks of pgcm config check, which each agent repeats."}},
    {AlertCode::server_exited, {"warning", "The message is the server's FATAL or PANIC line."}},
    {AlertCode::start_would_fail, {"warning", "By a test start, every 5 minutes and after a reload of the server."}},
    {AlertCode::check_failed, {"warning", "Any other error that pgcm config check would report on that node."}},
    {AlertCode::certificate_expires, {"warning", "Within 14 days, and in the last fifth of its lifetime."}},
    {AlertCode::configuration_rejected, {"warning", "The agent keeps its last valid configuration until it stops."}},
    {AlertCode::upgrade_unfinished, {"warning or notice", "A warning after 24 hours."}},
    {AlertCode::restore_unfinished, {"warning or notice", "A warning after 24 hours."}},
    {AlertCode::not_serving, {"critical or warning", ""}},
    {AlertCode::wraparound, {"critical or warning", "From a billion used; critical with 100 million left."}},
    {AlertCode::libraries_differ, {"critical or warning", ""}},
    {AlertCode::hba_restored, {"notice", "For 24 hours."}},
    {AlertCode::old_data_kept, {"warning or notice", ""}},
    {AlertCode::change_unfinished, {"warning or notice", ""}},
    {AlertCode::not_routed, {"critical or warning", ""}},
    {AlertCode::site_behind, {"warning", "None of its nodes streams, or all lag by 10 s or 64 MiB."}},
    {AlertCode::site_awaited, {"critical", ""}},
    {AlertCode::commits_kept, {"warning", ""}},
    {AlertCode::site_split, {"warning", "Not during a switch."}},
    {AlertCode::archive_gap, {"warning", "Until the WAL is in the archive, or a later base backup has ended."}},
    {AlertCode::backup_failed, {"warning", "The repository is away or lacks WAL, or the last backup failed."}},
};

// Only where the message leaves something out.
inline const std::map<Rule, std::string_view> reason_notes{
    {Rule::primary_alive_but_rejecting,
     "There is no failover. \"Starting up\" counts for timing.primary_start_timeout, other answers until its agent "
     "steps down."},
    {Rule::primary_heard_by_standby, "Within the last 2.5 scan_period, so there is no failover."},
    {Rule::promotion_under_way, "No other node is promoted or started meanwhile."},
    {Rule::members_differ, "No standby takes over until then."},
    {Rule::leaves_lead_to_others, "For timing.primary_start_timeout."},
    {Rule::target_lags, "By more than 16 MB."},
    {Rule::slots_behind, "PostgreSQL does so once the subscriber has advanced, which needs writes."},
    {Rule::lease_ripens, "This is the lock delay, in which the last holder may still count the lock."},
    {Rule::lease_never_held, "The server is fenced, because another node may be about to become the primary."},
    {Rule::memory_lost, "Only while too few other nodes answer or, in a strict cluster, for the lock delay."},
    {Rule::looks_again_with_lease, "It may have received more WAL before it voted."},
    {Rule::commits_may_be_lost, "It is promoted, because sync.strict is off."},
    {Rule::standbys_attached, "With them it could still acknowledge commits, so a strict promotion waits."},
    {Rule::standbys_parted, "It is stopped, and can be elected."},
    {Rule::primary_missed_by_few, "This standby has not heard it for timing.suspect_after."},
    {Rule::mark_missing, "Standbys follow by that marker, so a primary that pgcm did not promote gets one."},
    {Rule::primary_without_lease, "No node rejoins as its standby."},
    {Rule::nofailover, "Or it is in maintenance."},
    {Rule::never_saw_primary, "Only with failover.max_lag."},
    {Rule::promotion_unknown,
     "Its WAL is from a primary that was lost just after its promotion. Compare the nodes with `pgcm status`, and use "
     "`pgcm promote --force`."},
    {Rule::candidate_awaited, "Only without a lease, for up to timing.primary_start_timeout."},
    {Rule::locked_out, "Only without a lease, until it has logged in to one of them."},
    {Rule::lag_over_max, "By more than failover.max_lag."},
    {Rule::local_process_runs, "A smart shutdown is ended after timing.failover_after, and the server is restarted."},
    {Rule::data_directory_missing,
     "If it was the primary, a standby takes over. A complete clone beside it, left by a killed pgcm, is used. "
     "Otherwise mount its disk, or run pgcm rebuild."},
    {Rule::broken_by_rewind, "It is re-cloned."},
    {Rule::conflict_wait, "After timing.conflict_after."},
    {Rule::streams_by_other_name, "PostgreSQL 12 is restarted for that."},
    {Rule::diverged,
     "It rejoins. If the primary is on an older timeline, the operator must decide, unless sync.strict proves that "
     "this WAL was never acknowledged."},
    {Rule::sync_degrade_wait, "After sync.degrade_after."},
    {Rule::slots_not_synced,
     "The agent turns on sync_replication_slots and hot_standby_feedback, and drops stale slots of the same names."},
    {Rule::standby_slots_change, "So subscribers never have a change that a new primary lacks."},
};

// In place of the message, where that depends on the values found.
inline const std::map<FindingCode, std::string_view> finding_conditions{
    {FindingCode::node_address, "a node's conninfo has a loopback address"},
    {FindingCode::not_a_node, "this host has no node"},
    {FindingCode::voters_few, "there are fewer than three voters, or etcd lacks its votes"},
    {FindingCode::run_as, "postgres.run_as names no user, or is unset under root"},
    {FindingCode::programs, "postgres.bin_dir or a hook lacks a program"},
    {FindingCode::data_directory, "postgres.data_dir is unusable, has the wrong owner or mode, or is not the server's"},
    {FindingCode::file_unreadable, "a file that the configuration names is unreadable"},
    {FindingCode::watchdog, "lease.watchdog is not a writable device, or there is no lease"},
    {FindingCode::state_directory, "state.dir is missing or not writable, or its members.json is invalid"},
    {FindingCode::file_overridden, "a key, node or witness in the file has no effect"},
    {FindingCode::sync_not_strict, "a cluster of three or more nodes is not strict, and has not chosen a durability"},
    {FindingCode::unreachable, "a node or witness does not accept connections"},
    {FindingCode::database_differs, "pgcm's database has different names on the voters"},
    {FindingCode::system_differs, "a node has another system identifier"},
    {FindingCode::version_differs, "a node runs another major version"},
    {FindingCode::version_unknown, "pgcm does not know this major version"},
    {FindingCode::clock_skew, "a server's clock differs from this host's by {skew} or more"},
    {FindingCode::listens_locally, "listen_addresses has only loopback addresses"},
    {FindingCode::hba_refuses, "pg_hba.conf rejects another node"},
    {FindingCode::hba_order, "an earlier entry of pg_hba.conf rejects pgcm's role on the Unix socket"},
    {FindingCode::hba_clients, "pg_hba.conf of a standby rejects clients that the primary admits"},
    {FindingCode::wal_level_low, "wal_level is minimal"},
    {FindingCode::standby_setting_low, "max_connections or another replay limit is lower than on the primary"},
    {FindingCode::retry_interval_long, "wal_retrieve_retry_interval of a standby is above 100 ms"},
    {FindingCode::slot_retains_wal, "an inactive slot retains WAL"},
    {FindingCode::program_version, "a program's version does not match the data directory"},
    {FindingCode::clone_no_room, "the free space is below the size of the databases plus 5 % and 64 MiB"},
    {FindingCode::synchronous_commit_low, "synchronous_commit is off or local"},
    {FindingCode::sync_count_high, "synchronous_standby_names requires more standbys than can match"},
    {FindingCode::sync_strict_short, "sync.strict requires all standbys, or more"},
    {FindingCode::sync_count_low, "sync.count is below the largest minority of the synchronous nodes"},
    {FindingCode::standby_misnamed, "a standby's application_name is not its node's name"},
    {FindingCode::recovery_target_set, "a recovery target is set"},
    {FindingCode::promote_trigger_set, "promote_trigger_file is set"},
    {FindingCode::slot_timeout_set, "idle_replication_slot_timeout is set"},
    {FindingCode::track_activities_off, "track_activities is off for pgcm's role"},
    {FindingCode::query_size_low, "track_activity_query_size is below 1024"},
};

}  // namespace pgcm::docs
