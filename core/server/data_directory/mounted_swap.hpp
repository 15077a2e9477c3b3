#pragma once
// A data directory that is a mount point cannot be renamed. Its copies (clone_directory.hpp) are inside it, with names
// that begin with inner_copy_prefix, and the swap moves their entries:
//   1. The old entries go to -outgoing, PG_VERSION first.
//   2. -ready becomes -incoming, and -outgoing becomes the old copy.
//   3. The new entries leave -incoming, PG_VERSION last.
// So no server starts on a mixture, and the names show where to continue after a kill.
#include "model/error.hpp"

namespace pgcm::server {

// Why the entries cannot be moved. Empty: they can.
std::string mounted_swap_obstacle(const std::string& data_dir);
bool is_mounted_swap_unfinished(const std::string& data_dir);
// Begins or continues it. `old_path` is the unused name that the old copy gets.
Result<void> swap_mounted(const std::string& data_dir, const std::string& old_path);

}  // namespace pgcm::server
