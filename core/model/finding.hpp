#pragma once
// Something about the configuration, the host or a server that a person should mend before it matters.

#include "model/alert.hpp"

namespace pgcm {

enum class FindingCode {
    // the file, and what it names
    node_address,
    not_a_node,
    voters_few,
    run_as,
    programs,
    data_directory,
    file_unreadable,
    watchdog,
    state_directory,
    file_overridden,
    sync_not_strict,
    // who answers, and as what
    unreachable,
    etcd_endpoint,
    examination_failed,
    database_differs,
    system_differs,
    version_differs,
    version_unknown,
    clock_skew,
    listens_locally,
    // replication
    replication_refused,
    hba_refuses,
    hba_order,
    hba_clients,
    hba_unseen,
    wal_level_low,
    hot_standby_off,
    wal_senders_few,
    standby_setting_low,
    retry_interval_long,
    // slots
    slots_few,
    slot_lost,
    slot_retains_wal,
    slot_wal_unlimited,
    // rejoin
    changes_untraced,
    full_page_writes_off,
    wal_not_kept,
    archiver_idle,
    archiver_fails,
    program_version,
    clone_hindered,
    clone_no_room,
    // the role
    not_replication_role,
    grant_missing,
    superuser_needed,
    alter_system_off,
    connect_public,
    // durability and availability
    fsync_off,
    synchronous_commit_low,
    sync_name_unknown,
    sync_count_high,
    sync_strict_short,
    sync_count_low,
    sync_star_stranger,
    standby_misnamed,
    apply_delayed,
    no_candidate,
    one_candidate,
    settings_broken,
    restart_pending,
    logical_slots_missing,
    // settings that interfere with the agents
    recovery_target_set,
    promote_trigger_set,
    receiver_status_off,
    slot_timeout_set,
    track_activities_off,
    query_size_low,
    wait_events_off,
    // the next start
    start_would_fail,
    certificate_expires,
    server_unit_enabled,
    // clients
    not_routed,
};

// What was found on a server, as facts; preflight/check_messages makes a Finding of it.
struct CheckResult {
    FindingCode code;
    Severity severity;
    std::optional<NodeName> node;  // empty: the cluster as a whole
    Facts facts;
    bool operator==(const CheckResult&) const = default;
};
using CheckResults = std::vector<CheckResult>;

// The same in words.
struct Finding {
    Severity severity;
    FindingCode code;
    std::optional<NodeName> node;  // whose server it is about; empty: this host and its file, or the whole cluster
    std::string subject;           // the key of the file it is about, e.g. "postgres.bin_dir"; may be empty
    std::string what;
    std::string remedy;            // in words; beside `sql`: what is left to do
    std::vector<std::string> sql;  // to be run on `node` as a superuser, in this order, each by itself
    bool operator==(const Finding&) const = default;
};

}  // namespace pgcm
