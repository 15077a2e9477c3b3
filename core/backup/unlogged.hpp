#pragma once
// Carries the rows of unlogged tables through the recovery that gives a kept copy its new timeline. Every recovery
// deletes their files, so each gets a second name for that time. Each function blocks, and can be repeated.
#include "node/sql.hpp"

namespace pgcm::backup {

// Does nothing unless the copy was shut down as a primary: no other has valid rows there.
Result<void> save_unlogged_files(const std::string& data_dir, const std::string& bin_dir);
// After the promotion, and before any session has read them.
Result<void> restore_unlogged_files(const node::HostServer& server);
// Once no recovery will be repeated.
Result<void> discard_unlogged_files(const std::string& data_dir);

}  // namespace pgcm::backup
