#pragma once
// Gathers the planner's statistics on the new version, which pg_upgrade does not transfer. Blocks.
#include "upgrade/record.hpp"

namespace pgcm::upgrade {

// Takes a few seconds at most, and keeps the first queries from the worst plans.
Result<void> analyze_roughly(const Copy& copy);

// Of every table, also a partitioned one. Returns, in words, the tables for which ANALYZE failed; empty: none.
Result<std::string> analyze_fully(const Copy& copy);

}  // namespace pgcm::upgrade
