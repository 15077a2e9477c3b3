#pragma once
// Writes the journal: what was decided and what was done, a line each, two files at most.

#include "node/disk_writer.hpp"
#include "output/document.hpp"

namespace pgcm::node {

// Where the journal stands in a state directory, and the part before it.
std::string journal_path(const std::string& state_dir);
std::string older_journal_path(const std::string& state_dir);

// Adds a line and syncs it; a large journal is put aside first, over the one before. Blocks.
Result<void> append_to_journal(const std::string& state_dir, const std::string& line);
// For the agent and the steps of a planned operation, where a sync would delay the lease or lengthen an outage.
Result<void> append_to_journal_unsynced(const std::string& state_dir, const std::string& line);

class JournalWriter {
  public:
    // An empty directory: nothing is kept. The others outlive it.
    JournalWriter(DiskWriter& disk, const Clock& clock, std::string state_dir);

    // Neither waits for the disk.
    void decided(const output::JournalRecord& record);
    void did(OperationEvent event);  // just now

  private:
    void write(std::string line);

    DiskWriter& disk_;
    const Clock& clock_;
    std::string state_dir_;
};

}  // namespace pgcm::node
