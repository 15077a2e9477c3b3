#pragma once
// The new copy of a standby, while the coordinator serves the new version. Each function blocks and can be repeated.
#include "upgrade/host.hpp"

namespace pgcm::upgrade {

// Makes it from the seed and from the old copy, which it stops. Returns false if that is impossible: the new copy then
// has only its configuration, and the history says why.
Result<bool> create_standby_copy(UpgradeHost& host);

// Starts the new copy, which must be selected, and returns when it streams. Clones it if nothing less will do.
Result<void> attach_standby_copy(UpgradeHost& host);

}  // namespace pgcm::upgrade
