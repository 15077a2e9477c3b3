#pragma once
// The names of time zones in a recovery target.
#include "config/config.hpp"

namespace pgcm::backup {

// `local` is a time of day as if it were in UTC. These return the moment at which that zone's clocks show it.

// For an abbreviation that has one meaning in the time zone database, unlike CST or IST.
std::optional<WallTime> moment_by_abbreviation(WallTime local, const std::string& zone);
// For what the primary's log prints at that time, or a name such as Europe/Berlin. Empty: no moment or two. Blocks.
std::optional<WallTime> moment_by_server(const config::Config& config, WallTime local, const std::string& zone);

}  // namespace pgcm::backup
