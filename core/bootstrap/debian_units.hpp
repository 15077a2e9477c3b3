#pragma once
// Debian's systemd units for a server that pgcm's agent starts.
#include "bootstrap/host_server.hpp"

namespace pgcm::bootstrap {

// False in most containers, where systemctl is missing or fails.
bool is_systemd_running();
// Call it after `systemctl enable` or `disable`, whose symbolic links decide what starts after a power loss.
Result<void> sync_enabled_units();
// Disables the start at boot, and under systemd writes drop-ins for postgresql.service and postgresql@.service. Needs
// root.
Result<void> adapt_debian_units(const HostServer& server, const std::string& instance);
// Removes those drop-ins.
Result<void> remove_debian_drop_ins(const HostServer& server, const std::string& instance);
// Enables the start at boot, and makes the running server that of its unit, without a restart.
Result<void> give_to_debian_unit(const HostServer& server);

}  // namespace pgcm::bootstrap
