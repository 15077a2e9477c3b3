#pragma once
// The first segment of a timeline begins with the WAL of its parent (FACTS.md 47). Blocks.
#include <string>

#include "model/error.hpp"

namespace pgcm::server {

// For a stopped standby that lost its upstream while it fetched that part: copies it from the parent's segment.
// Otherwise the incomplete file hides WAL that was already replayed, and the server never becomes consistent.
Result<void> complete_forked_segment(const std::string& data_dir, const std::string& bin_dir);

}  // namespace pgcm::server
