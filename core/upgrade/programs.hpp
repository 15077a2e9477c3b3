#pragma once
// Runs PostgreSQL's programs for an upgrade. All of it blocks.
#include "server/scratch_server.hpp"
#include "upgrade/survey.hpp"

namespace pgcm::upgrade {

// The value that a start of that copy would give the parameter, from its files or from its build.
Result<std::string> configured_value(const Copy& copy, const std::string& name);

// For PGOPTIONS, which overrides the settings of a database or a role. Empty if that version has no login triggers.
std::string without_event_triggers(const Copy& copy);

// PostgreSQL 17.0 to 17.5 does not start for pg_upgrade while a configuration file limits this.
inline constexpr std::string_view binary_upgrade_obstacle = "max_slot_wal_keep_size";
// Lifts that limit in postgresql.auto.conf of a new copy.
Result<void> allow_binary_upgrade(const Copy& copy);
// Error: refused, if it is in the way of the old copy, whose files an upgrade does not change.
Result<void> check_binary_upgrade(const Copy& copy);

// The data directory must be empty or absent. It gets the modes and groups of `old_copy`. Nothing in it is synced.
Result<void> run_initdb(const Copy& old_copy, const Copy& copy, const Survey& survey);
Result<void> sync_data_directory(const Copy& copy);

// `work_dir` is created and removed. The caller syncs the new data directory.
Result<void> run_pg_upgrade(const Copy& from, const Copy& to, const std::string& superuser, const std::string& work_dir,
                            FileTransfer method);
// The same with --check, while the old server runs. Returns its warnings.
Result<std::vector<std::string>> check_pg_upgrade(const Copy& from, const Copy& to, const std::string& superuser,
                                                  const std::string& work_dir);

// The errors in a log of pg_restore or of a server, with the object that failed. It leaves out the statements, which
// may hold passwords.
std::string errors_in_log(const std::string& log);

}  // namespace pgcm::upgrade
