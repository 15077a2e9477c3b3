#pragma once
// What pgcm needs from the service manager to stop its server before the host goes down.
#include <vector>

#include "model/error.hpp"
#include "model/time.hpp"
#include "os/server_processes.hpp"

namespace pgcm {

// How long the service manager waits for that: TimeoutStopSec of pgcm-watch.service, and the pre-shutdown timeout of
// the Windows service.
inline constexpr milliseconds host_shutdown_timeout{120'000};

// Whether a reboot or power-off is in progress. Error: the service manager did not answer.
Result<bool> host_is_shutting_down();

// The servers that run in the systemd unit of this process, or in a scope of enter_server_scope() for the same
// instance (empty: the default cluster). A server in another unit, such as Debian's postgresql@.service, is stopped by
// that unit.
std::vector<ServedDirectory> servers_of_service(const std::string& instance);

// Moves this process into a systemd scope of its own, so that a server that it starts does not stay in the caller's
// login session, which systemd kills early in a shutdown and on some sites at logout. Does nothing without root,
// systemd or D-Bus; without the last two there are no such sessions.
void enter_server_scope(const std::string& instance);

// Moves a running postmaster into such a scope; the children that it has already stay behind. Returns whether it is in
// one.
bool move_to_server_scope(const std::string& instance, int postmaster);

}  // namespace pgcm
