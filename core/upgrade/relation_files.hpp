#pragma once
// The files of tables and indexes in the directory of one database. Blocks.
#include <cstdint>
#include <map>

#include "os/removal.hpp"

namespace pgcm::upgrade {

// Of a path in a data directory: "base/5" or "pg_tblspc/16390/PG_17_202406281/5". Only these hold users' relations.
bool is_database_directory(const std::string& path);

// The names of all forks and segments, by the number that they begin with: "16400" has "16400.1" and "16400_vm".
Result<std::map<std::string, Paths>> relation_files_in(const std::string& directory);

// The size of a relation's main fork, without the pages at its end that no WAL record has touched. Extending a
// relation is not logged, so only this size is the same on a primary and its standby. `relation` is its first file.
std::uint64_t logged_size(const std::string& relation);

// Compares their first `bytes`. False if they cannot be read.
bool have_same_bytes(const std::string& one, const std::string& other, std::uint64_t bytes);

// Whether pg_upgrade has taken the relation over from the old version, instead of creating it.
bool was_transferred(const std::string& old_relation, const std::string& new_relation);

}  // namespace pgcm::upgrade
