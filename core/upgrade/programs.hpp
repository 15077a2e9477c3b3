#pragma once
// Runs PostgreSQL's programs for an upgrade. All of it blocks.
#include "upgrade/survey.hpp"

namespace pgcm::upgrade {

// The data directory must not exist.
Result<void> run_initdb(const Copy& copy, const Survey& survey);
// Of a copy that is not running. Also fails if it cannot load its shared_preload_libraries.
Result<std::vector<std::string>> available_extensions(const Copy& copy);

// pg_upgrade copies the files, so that the old version can be started again. `work_dir` is created and removed.
Result<void> run_pg_upgrade(const Copy& from, const Copy& to, const std::string& superuser,
                            const std::string& work_dir);
// The same with --check, while the old server runs.
Result<void> check_pg_upgrade(const Copy& from, const Copy& to, const std::string& superuser,
                              const std::string& work_dir);

// Rough statistics take seconds, and keep the first queries from the worst plans.
enum class Statistics { rough, full };
Result<void> analyze_all(const Copy& copy, Statistics statistics);

}  // namespace pgcm::upgrade
