#pragma once
// The roles, grants and schema that this release needs.
#include "bootstrap/host_server.hpp"

namespace pgcm::bootstrap {

// Creates what is missing, and records the release in the catalog. Sets no password. For a primary on which
// find_superuser() has succeeded.
Result<void> update_privileges(const HostServer& server);

}  // namespace pgcm::bootstrap
