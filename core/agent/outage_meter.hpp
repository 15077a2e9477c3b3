#pragma once
// Measures from an agent's views for how long no commit was possible. Pure.
#include "model/state.hpp"
#include "model/switchover_memory.hpp"

namespace pgcm::agent {

struct Outage {
    NodeName from, to;                     // the primaries before and after it
    std::optional<milliseconds> duration;  // empty: it had begun before this agent did
    bool is_switchover = false;
};

class OutageMeter {
  public:
    // To be called with each view. Returns the outage that has just ended. It includes the time in which commits waited
    // for a synchronous standby, before and after the promotion.
    std::optional<Outage> observe(const View& view, const State& state);
    bool is_in_outage() const { return lost_primary_.has_value(); }

  private:
    std::optional<BootTime> committed_at_;  // the last moment at which a commit was possible, as far as is known
    bool could_commit_ = false;             // in the last view
    std::optional<NodeName> lost_primary_;
    SwitchoverMemory requests_;
};

}  // namespace pgcm::agent
