#pragma once
// Debian's systemd units for a server that pgcm's agent starts.
#include "bootstrap/host_server.hpp"

namespace pgcm::bootstrap {

// Disables the start at boot, and writes drop-ins for postgresql.service and postgresql@.service. Needs root.
Result<void> adapt_debian_units(const HostServer& server, const std::string& instance);

}  // namespace pgcm::bootstrap
