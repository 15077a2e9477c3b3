#pragma once
// What agents and commands exchange through the servers (PROTOCOL.md). Releases run side by side, so no name or number
// here may change. lock_keys.hpp has the locks of the lease, and model/view.hpp the sessions that name a node.
#include <cstdint>
#include <string>
#include <string_view>

namespace pgcm::postgres {

// Settings of pgcm's role, which replicate. role_settings.hpp has their texts.
inline constexpr std::string_view mark_setting = "pgcm.promotion";
inline constexpr std::string_view pause_setting = "pgcm.pause";
inline constexpr std::string_view switchover_setting = "pgcm.switchover";
inline constexpr std::string_view rebuild_setting = "pgcm.rebuild";
inline constexpr std::string_view operation_setting = "pgcm.operation";
// The edition, a blank, and the sections [[node]] and [[witness]] as TOML.
inline constexpr std::string_view members_setting = "pgcm.members";

// Advisory locks that let one act at a time: the second key beside LockKeys::turn_class.
enum class TurnLock : std::int32_t {
    rebuild = 1,            // on the primary: a standby is down to be rebuilt
    membership = 2,         // on the primary: a command changes it; on a witness: somebody writes its record
    switchover = 3,         // on the primary: a command asks for one
    recovery = 9,           // on each survivor
    operation_record = 10,  // on the primary: somebody changes the planned operation
    operation_worker = 11,  // on the primary: a worker carries it out
    command = 12,           // on each server: a command changes the cluster
    sync_record = 13,       // on a witness: an agent writes the sync record
};
// The arguments of PostgreSQL's functions for advisory locks, in parentheses.
std::string lock_arguments(std::string_view cluster, TurnLock lock);

// Values of application_name.
// A worker of a planned operation, on the primary.
inline constexpr std::string_view worker_session = "pgcm-operation";
// The coordinator of an upgrade, on its own server: the other nodes may follow that.
inline constexpr std::string_view serving_session = "pgcm-upgrade-serving";
// The same, on the keeper's server: that node is to start its old copy.
inline constexpr std::string_view old_copy_session = "pgcm-upgrade-old-copy";
// These begin those of a participant, on the coordinator's server: its agent is held, its server is stopped, or it
// could not reuse its files. They are as long as that of an agent, so a long name of a node is cut alike.
inline constexpr std::string_view held_session = "pgcm-holds/", stopped_session = "pgcm-stops/",
                                  unseeded_session = "pgcm-fetch/";

// What a command asks of an agent on the admin channel. It sends the name.
enum class AdminRequest {
    hello,
    query,
    test_logins,
    test_start,
    timeline,
    report,
    upgrade,  // an order of operation/orders.hpp, also for backups and restores
    hba_catch_up,
    hba_try,
    hba_confirm,
    hba_roll_back,
    rotation_check,
    rotation_prepare,
    rotation_follow,
};

}  // namespace pgcm::postgres
