#pragma once
// The replication slot that belongs to PostgreSQL itself.
#include <string_view>

namespace pgcm {

// PostgreSQL keeps it for subscriptions with retain_dead_tuples, and lets nobody else create, use or drop it.
inline constexpr std::string_view reserved_slot = "pg_conflict_detection";
inline constexpr int first_major_with_reserved_slot = 19;

}  // namespace pgcm
