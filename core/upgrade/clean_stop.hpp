#pragma once
// A clean shutdown waits until each WAL consumer has confirmed all WAL, also on a standby. One that is frozen would
// prolong the outage, and then force an immediate shutdown.
#include "upgrade/record.hpp"

namespace pgcm::upgrade {

// Stops the local server, which runs that copy. Returns the stalled consumers that it has disconnected, in words.
// Blocks.
Result<std::string> stop_despite_consumers(const config::Config& config, const Copy& copy);

}  // namespace pgcm::upgrade
