#pragma once
// All that pgcm asks of a backup tool. Each call blocks.
#include <memory>

#include "backup/catalog.hpp"
#include "backup/programs.hpp"
#include "backup/settings.hpp"
#include "node/sql.hpp"

namespace pgcm::backup {

using Systems = std::set<std::uint64_t>;  // by their identifiers
using Addresses = std::set<std::string>;  // of servers, as HOST:PORT

// All that a stanza has, of any system.
struct Inventory {
    std::optional<std::uint64_t> system{};  // whose WAL it takes; empty: there is no stanza, or that is not known
    Backups backups{};                      // also those that pgcm cannot restore, which have no timeline
    bool has_wal = false;

    bool is_empty() const { return backups.empty() && !has_wal; }
};
// Error: refused, if the stanza is another cluster's.
Result<void> check_is_own(const Inventory& inventory, const Systems& own);

struct BackupOrder {
    bool is_full = false;
    bool keeps_old = false;  // no backup and no WAL may expire
    Lineage lineage{};       // of the primary; the backups of other branches do not count for the retention
    Addresses writers{};     // the cluster's nodes
};

class Repository {
  public:
    virtual ~Repository() = default;

    // For PostgreSQL's settings. They work in any data directory of the cluster.
    virtual std::string archive_command() const = 0;
    virtual std::string restore_command() const = 0;

    // Returns what the tool objects to in its options.
    virtual Result<std::vector<std::string>> check_options() = 0;
    // Prepares the repository for that primary, also after a major upgrade among the `own` systems. Can be repeated.
    virtual Result<void> create(const node::HostServer& primary, const Systems& own) = 0;
    // Error: this host cannot write to the repository, or create() was not called for this system there.
    virtual Result<void> test(std::uint64_t system_identifier) = 0;
    virtual Result<void> back_up(const node::HostServer& primary, BackupOrder order, const Watch& watch) = 0;

    virtual Result<Inventory> inventory() = 0;
    // Those that pgcm can restore. Error: refused, if there is no stanza.
    virtual Result<Backups> backups() = 0;
    // Of its BackupOrder. Empty: not known.
    virtual Result<Addresses> writers(const Backup& backup) = 0;
    virtual Result<Tablespaces> tablespaces(const Backup& backup) = 0;
    // The segments and history files of that backup's system.
    virtual Result<ArchiveListing> wal_files(const Backup& backup) = 0;
    // Needs no data directory.
    virtual Result<std::string> history(const Backup& backup, Timeline timeline) = 0;
    // Into an empty directory, with the tablespaces at these locations.
    virtual Result<void> restore(const Backup& backup, const std::string& directory, const Tablespaces& places,
                                 const Watch& watch) = 0;
};

// `work_dir` is created; only the server's user may enter it. It gets the tool's configuration, which the two commands
// need for as long as they are in use.
Result<std::unique_ptr<Repository>> open_repository(const Settings& settings, const std::string& work_dir);
// That one and the others, by their numbers. Their two commands, create() and test() each serve all of them.
using Repositories = std::map<int, std::unique_ptr<Repository>>;
Result<Repositories> open_repositories(const Settings& settings, const std::string& work_dir);

std::unique_ptr<Repository> pgbackrest_repository(const Settings& settings, int number, const std::string& work_dir);
std::unique_ptr<Repository> site_repository(const std::string& program, const std::string& work_dir);

// For archive_command and restore_command.
std::string command_word(std::string_view word);

}  // namespace pgcm::backup
