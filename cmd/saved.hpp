#pragma once
// Journals, bundles and views from disk or standard input ("-"), for commands that judge without a cluster.

#include "options.hpp"
#include "output/document.hpp"

namespace pgcm::cmd {

// `whole`: false for a last line that has no end; it may still be written.
using TakeLine = std::function<void(std::string_view line, bool whole)>;

// The lines of the parts of a journal. Error: usage, naming the file, also if it is not a journal.
Result<void> each_line(const std::vector<std::string>& paths, const TakeLine& take);

// The journal of a state directory, oldest part first. Error: usage, where there is none.
Result<std::vector<std::string>> journal_files(const std::string& state_dir);

// Reads a journal line by line. One that is damaged, cut short by a crash for instance, is told on standard error with
// its number, unless --quiet, and left out; of many only the first are told.
class RecordReader {
  public:
    RecordReader(const std::string& path, const Options& options);
    // Empty for what is no decision: something that was done, the head of a bundle, an empty line, a damaged one.
    std::optional<output::JournalRecord> take(std::string_view line);

  private:
    std::string path_;
    bool quiet_;
    std::size_t line_ = 0;
    int damaged_ = 0;
};

// One view, judged by the configuration's policy (or, where no configuration is found, by the defaults and the view's
// own addresses), or what a RecordReader gets of a journal, whose records carry their own policy and state.
struct Saved {
    bool journal = false;
    std::vector<output::JournalRecord> records;  // at least one
    std::vector<std::string> lines;              // of a journal: the text of each record
};
// Error: usage, naming the file and what is wrong with it.
Result<Saved> read_saved(const std::string& path, const Options& options);

}  // namespace pgcm::cmd
