#pragma once
// What holds while a node is rewound or cloned (PROTOCOL.md, "A node under repair").
#include "model/state.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

// A rejoin runs on the local node, or one has left its data directory unusable.
bool is_under_repair(const View& view, const State& state);

// The local data directory is unusable and nothing works on it, so the node acknowledges no commit to any primary.
bool awaits_new_source(const View& view, const State& state);

// Begins OperationFile::why if the rejoin failed after a complete clone had replaced the data.
inline constexpr const char* unusable_clone_prefix = "the new clone does not work: ";

// It is the local node, and an unfinished rejoin was to replace the data that it has now, or took it from a backup.
bool is_to_be_replaced(const NodeName& node, const View& view);

// The WAL of a stopped node that a repair is about to overwrite.
struct OverwrittenWal {
    Timeline timeline;                      // the newest
    std::optional<Term> term{};             // empty: not known
    bool number_reused = false;             // the source's timeline has the same number, but other WAL
    std::vector<TimelineSwitch> history{};  // of `timeline`
};

// The limit of the commits that the node may have acknowledged, if its source is a primary with this marker and
// history. Empty: it may have acknowledged any commit of that primary.
std::optional<Progress> acknowledged_limit(const PromotionMark& source, const std::vector<TimelineSwitch>& history,
                                           const OverwrittenWal& own);

}  // namespace pgcm::failover
