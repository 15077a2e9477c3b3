#include "node/journal_writer.hpp"

#include <filesystem>

#include "os/files.hpp"

namespace pgcm::node {
namespace {

constexpr std::uintmax_t largest_journal = 16u << 20;

}  // namespace

std::string journal_path(const std::string& state_dir) {
    return state_dir + "/journal.ndjson";
}

std::string older_journal_path(const std::string& state_dir) {
    return journal_path(state_dir) + ".1";
}

Result<void> append_to_journal(const std::string& state_dir, const std::string& line) {
    const auto path = journal_path(state_dir);
    std::error_code ignored;
    if (std::filesystem::file_size(path, ignored) > largest_journal && !ignored)
        std::filesystem::rename(path, older_journal_path(state_dir), ignored);
    return append_line(path, line);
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
    disk_.submit([directory = state_dir_, line = std::move(line)] { (void)append_to_journal(directory, line); });
}

}  // namespace pgcm::node
