#pragma once
// Standing facts that a person should know of, and the cluster's health in one word.
#include "model/facts.hpp"
#include "model/names.hpp"
#include "model/node_name.hpp"

namespace pgcm {

enum class AlertCode {
    no_primary,
    many_primaries,
    no_standby,
    node_unreachable,
    witness_unreachable,
    not_following,
    lag,
    replay_paused,
    settings_too_low,
    system_differs,
    diverged,
    lease_no_majority,
    lease_stranger,
    lease_without_primary,
    primary_without_lease,
    sync_degraded,
    commits_wait,
    writes_refused,
    configuration_differs,
    slot_retains_wal,
    slot_lost,
    wal_grows,
    clock_skew,
    missing_grant,
    disk_stalled,
    disk_unwritable,
    answers_late,
    packets_lost,
    gave_way,
    network_down,
    state_unwritable,
    state_unreadable,
    guard_missing,
    operation_failed,
    paused,
    hook_failed,
    hook_vetoed,
    disk_full,
    logical_slots_missing,
    agent_missing,
    agent_status_hidden,
    hba_differs,
    binary_replaced,
    wal_unarchived,
    wal_diverged,
    maintenance,
    operation_planned,
    pooler_failed,
    election_blocked,
    failover_impossible,
    commits_not_durable,
    archive_failing,
    agent_cannot_connect,
    replication_refused,
    server_exited,
    start_would_fail,
    check_failed,
    certificate_expires,
    configuration_rejected,
    upgrade_unfinished,
    virtual_ip_failed,
    out_of_sync,
    archive_gap,
    backup_failed,
    restore_unfinished,
    not_serving,
    wraparound,
    libraries_differ,
    hba_restored,
    old_data_kept,
    change_unfinished,
    not_routed,
    site_behind,
    site_awaited,
    commits_kept,
    site_split,
};

// notice: worth telling, the cluster is healthy; warning: degraded; critical: no service, or data at risk.
enum class Severity { notice, warning, critical };

struct Alert {
    AlertCode code;
    Severity severity;
    std::optional<NodeName> node;
    Facts facts;
    std::string instance{};  // Policy::instance, for the commands in its hint
    bool operator==(const Alert&) const = default;
};
using Alerts = std::vector<Alert>;

enum class Verdict { healthy, degraded, no_primary, many_primaries };

}  // namespace pgcm
