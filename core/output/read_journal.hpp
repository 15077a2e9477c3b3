#pragma once
// A journal, line by line, as History: only what changed is kept of each decision, so that it may be long.
#include "model/history.hpp"
#include "model/switchover_memory.hpp"
#include "output/document.hpp"

namespace pgcm::output {

class HistoryReader {
  public:
    // Entries from before `since` are read, for what came to look otherwise, and left out. `wanted`: the number of a
    // decision that is to be kept whole.
    explicit HistoryReader(std::optional<WallTime> since = {}, std::size_t wanted = 0)
        : since_(since), wanted_(wanted) {}

    // `whole`: false for a last line without its end. A line that cannot be read becomes UnreadableLine.
    void take(std::string_view line, bool whole = true);
    const std::optional<JournalRecord>& wanted() const { return found_; }
    const History& history() const { return history_; }

  private:
    void take(JournalRecord record);
    void follow_incident(const JournalRecord& record, WallTime at);
    void add(WallTime at, Entry entry);
    void damage(std::string what);
    std::vector<NodeChange> news(const View& view);

    std::optional<WallTime> since_;
    std::size_t wanted_;
    std::size_t lines_ = 0;
    std::optional<JournalRecord> found_;
    History history_;
    std::optional<Incident> incident_;
    std::vector<NodeChange> seen_;
    Alerts standing_;
    std::string decided_;
    std::optional<NodeName> primary_;
    SwitchoverMemory requests_;
};

// One phase of an incident: "detection", "election", "promotion" or "start", "first write".
struct Phase {
    std::string name;
    milliseconds took{0};
    WallTime until;
};
// Those that the journal shows, in order.
std::vector<Phase> phases(const Incident& incident);

}  // namespace pgcm::output
