#include "node/journal_writer.hpp"

#include "os/files.hpp"

namespace pgcm::node {
namespace {

constexpr std::uintmax_t largest_journal = 16u << 20;

void rotate_journal(const std::string& state_dir) {
    const auto path = journal_path(state_dir);
    if (facts_of(path).value_or(FileFacts{}).size > largest_journal)
        (void)rename_unsynced(path, older_journal_path(state_dir));
}

}  // namespace

std::string journal_path(const std::string& state_dir) {
    return state_dir + "/journal.ndjson";
}

std::string older_journal_path(const std::string& state_dir) {
    return journal_path(state_dir) + ".1";
}

Result<void> append_to_journal(const std::string& state_dir, const std::string& line) {
    rotate_journal(state_dir);
    return append_line(journal_path(state_dir), line);
}

Result<void> append_to_journal_unsynced(const std::string& state_dir, const std::string& line) {
    rotate_journal(state_dir);
    return append_line_unsynced(journal_path(state_dir), line);
}

JournalWriter::JournalWriter(DiskWriter& disk, const Clock& clock, std::string state_dir)
    : disk_(disk), clock_(clock), state_dir_(std::move(state_dir)) {}

void JournalWriter::decided(const output::JournalRecord& record) {
    if (!state_dir_.empty()) write(output::write_record(record));
}

void JournalWriter::did(OperationEvent event) {
    if (state_dir_.empty()) return;
    event.at = clock_.wall();
    write(output::write_event(event));
}

void JournalWriter::write(std::string line) {
    disk_.submit(
        [directory = state_dir_, line = std::move(line)] { (void)append_to_journal_unsynced(directory, line); });
}

}  // namespace pgcm::node
