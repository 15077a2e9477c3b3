#pragma once
// What the agent sees of its own host: the server's processes, its data directory, the network.

#include "model/lsn.hpp"
#include "model/names.hpp"
#include "model/promise.hpp"
#include "model/time.hpp"

namespace pgcm {

enum class Process { unknown, running, stopped };

// What the data directory would be when started.
enum class DataDirectoryRole { unknown, empty, primary, standby };

enum class Network { unknown, up, down };

// What the files of a standby show that admits no login yet.
struct StartingStandby {
    TimelineSwitch wal_end;     // the newest timeline in pg_wal, and the end of its last whole record
    bool has_upstream = false;  // primary_conninfo was set before that was read, so more WAL may have arrived
    bool operator==(const StartingStandby&) const = default;
};

struct LocalHost {
    BootTime looked_at;
    Process process = Process::unknown;
    std::optional<int> postmaster_pid;
    DataDirectoryRole directory_role = DataDirectoryRole::unknown;
    std::optional<std::uint64_t> system_identifier;  // of pg_control
    std::optional<Timeline> timeline;                // of pg_control's latest checkpoint
    std::optional<Lsn> checkpoint;
    std::optional<std::string> cluster_state;  // pg_control's, e.g. "shut down", "in production"
    bool rewinding = false;                    // a pg_rewind died here: never start it (FACTS.md 15)
    bool disk_stalled = false;                 // the data directory did not answer within the deadline
    std::string disk_error;                    // why nothing can be written where the server writes; may be empty
    std::string message;                       // what went wrong while looking; may be empty
    Network network = Network::unknown;
    std::string network_message;
    std::optional<WallTime> resumed;  // `pgcm resume` ended the pause of that moment here, for want of a primary
    std::optional<Lsn> redo{};        // where crash recovery would begin
    // With `rewinding`: no commit that the node had acknowledged before its repair lies beyond this. Empty: not known.
    std::optional<Progress> acknowledged{};
    bool orphaned = false;                        // the postmaster is dead, and the processes that run are its backends
    std::optional<ServiceFault> service_fault{};  // of a server whose open sessions still answer
    std::optional<BootTime> site_confirmed_at{};  // when the operator last said that no other site has taken over
    std::optional<StartingStandby> starting{};    // read only while there is no primary
    bool operator==(const LocalHost&) const = default;
};

}  // namespace pgcm
