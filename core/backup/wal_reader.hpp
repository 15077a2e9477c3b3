#pragma once
// Finds records in archived segments, by pg_waldump. Each segment is fetched whole, so this is for a few. Blocks.
#include "backup/repository.hpp"
#include "server/data_directory/data_directory.hpp"

namespace pgcm::backup {

struct WalRecord {
    Lsn lsn;
    std::string description;  // "RESTORE_POINT before deploy"
    std::string manager{};    // "XLOG"

    // Of a commit or an abort.
    std::optional<WallTime> end_of_transaction() const;
    // A client may have been told of it: a commit, or a step of a prepared transaction.
    bool is_acknowledged() const;
    // It changes a database or a tablespace as a whole, whether or not its transaction commits.
    bool is_irreversible() const;
};
// A line of pg_waldump, in UTC.
std::optional<WalRecord> parse_wal_record(std::string_view line);

class WalReader {
  public:
    // `files` are of a server of the archive's system, which the repository may need to see. `work_dir` is created and
    // removed.
    WalReader(server::ServerFiles files, std::string restore_command, std::string work_dir)
        : files_(std::move(files)), restore_command_(std::move(restore_command)), work_dir_(std::move(work_dir)) {}
    ~WalReader();
    WalReader(const WalReader&) = delete;
    WalReader& operator=(const WalReader&) = delete;

    using Matches = std::function<bool(const WalRecord&)>;
    enum class From { first, last };
    // The first or the last such record of that resource manager, or of any if that is empty. Empty: there is none.
    Result<std::optional<WalRecord>> find(std::vector<std::string> segments, From from, const std::string& manager,
                                          const Matches& matches);

  private:
    Result<void> fetch(const std::string& segment);

    server::ServerFiles files_;
    std::string restore_command_, work_dir_;
};

}  // namespace pgcm::backup
