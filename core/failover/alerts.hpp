#pragma once
// What is wrong with a view, and how bad it is. Pure.

#include "model/alert.hpp"
#include "model/state.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

// From where on a figure is worth an alert.
struct Thresholds {
    std::uint64_t lag_bytes = 64ull << 20;
    std::uint64_t retained_bytes = 1ull << 30;  // by one slot
    std::uint64_t wal_bytes = 4ull << 30;       // pg_wal; max_wal_size is 1 GiB by default
    milliseconds clock_skew = 2s;
};

// In order of severity, then of the configuration.
Alerts assess(const View& view, const Policy& policy, const Thresholds& thresholds = {});

// logical_slots_missing, by the last inventories: the primary's logical slots that `target` has not, or, without a
// target, any standby. One alert for the cluster.
std::optional<Alert> assess_logical_slots(const View& view, const std::optional<NodeName>& target = {});

// Whether nobody uses the slot, and it keeps WAL: a physical one that is not pgcm's, or a former primary's logical one.
bool is_left_behind(const Slot& slot, const Observation& node, const View& view, const Policy& policy);
// Why the node or witness does not answer.
Facts facts_of_silence(const Observation& voter);

// The hosts of a majority are alive, even if their servers are down or slow. `pgcm recover` is for hosts that are lost.
bool majority_responds(const View& view);

// Whether an agent that reloads its configuration or membership causes this alert for a moment.
bool is_caused_by_reload(AlertCode code);

// Many primaries, no primary, else degraded when a warning or worse stands.
Verdict verdict(const View& view, const Alerts& alerts);

}  // namespace pgcm::failover
