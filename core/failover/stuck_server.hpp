#pragma once
// A local server or replication stream that runs, but is of no use (PROTOCOL.md, "A server that is stuck").
#include "model/state.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

// The value of a stop for the backends of a dead postmaster, which are killed.
inline constexpr std::string_view orphaned_backends = "orphans";

// A login that fails with this SQLSTATE shows a fault of the server, not of the client or the load.
bool is_system_error(std::string_view sqlstate);

// Only the message tells a shutdown from a start, so this is false if lc_messages is not English.
bool reports_shutdown(const Observation& node);

// The primary has sent WAL that the idle local standby has been waiting for since several seconds.
bool is_stream_stalled(const Observation& local, const Observation& primary, const View& view);

}  // namespace pgcm::failover
