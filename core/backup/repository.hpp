#pragma once
// All that pgcm asks of a backup tool. Each call blocks.
#include <memory>

#include "backup/catalog.hpp"
#include "backup/programs.hpp"
#include "backup/settings.hpp"
#include "bootstrap/host_server.hpp"

namespace pgcm::backup {

struct BackupOrder {
    bool is_full = false;
    bool keeps_old = false;  // no backup and no WAL may expire
};

class Repository {
  public:
    virtual ~Repository() = default;

    // For PostgreSQL's settings. They work in any data directory of the cluster.
    virtual std::string archive_command() const = 0;
    virtual std::string restore_command() const = 0;

    // Prepares the repository for that primary, also after a major upgrade. Can be repeated.
    virtual Result<void> create(const bootstrap::HostServer& primary) = 0;
    // Error: this host cannot write to the repository, or create() was not called for this system there.
    virtual Result<void> test(std::uint64_t system_identifier) = 0;
    virtual Result<void> back_up(const bootstrap::HostServer& primary, BackupOrder order, const Watch& watch) = 0;

    virtual Result<Backups> backups() = 0;
    virtual Result<Tablespaces> tablespaces(const Backup& backup) = 0;
    // The segments and history files of that backup's system.
    virtual Result<std::set<std::string>> wal_files(const Backup& backup) = 0;
    // Needs no data directory.
    virtual Result<std::string> history(const Backup& backup, Timeline timeline) = 0;
    // Into an empty directory, with the tablespaces at these locations.
    virtual Result<void> restore(const Backup& backup, const std::string& directory, const Tablespaces& places,
                                 const Watch& watch) = 0;
};

// `work_dir` is created; only the server's user may enter it. It gets the tool's configuration, which the two commands
// need for as long as they are in use.
Result<std::unique_ptr<Repository>> open_repository(const Settings& settings, const std::string& work_dir);

std::unique_ptr<Repository> pgbackrest_repository(const std::string& stanza, const std::string& work_dir);
std::unique_ptr<Repository> site_repository(const std::string& program, const std::string& work_dir);

// The same for the first timeline, which has no file.
Result<std::string> history_or_none(Repository& repository, const Backup& backup, Timeline timeline);
// For archive_command and restore_command.
std::string command_word(std::string_view word);

}  // namespace pgcm::backup
