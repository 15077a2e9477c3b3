#pragma once
// The files of tables and indexes in the directory of one database. Blocks.
#include <cstdint>
#include <map>

#include "os/removal.hpp"

namespace pgcm::upgrade {

// The names of all forks and segments, by the number that they begin with: "16400" has "16400.1" and "16400_vm".
std::map<std::string, Paths> relation_files_in(const std::string& directory);

// The size of a relation's main fork, without the pages at its end that no WAL record has touched. Extending a
// relation is not logged, so only this size is the same on a primary and its standby. `relation` is its first file.
std::uint64_t logged_size(const std::string& relation);

// Whether pg_upgrade has taken the relation over from the old version, instead of creating it.
bool was_transferred(const std::string& old_relation, const std::string& new_relation);

}  // namespace pgcm::upgrade
