#pragma once
// The loop that runs the steps of every operation (PROTOCOL.md, "Operations"). A step is stored as running before it
// begins, and can be repeated, so after a kill a new worker continues from what was stored last. Coordinators and
// participants have effects only through virtual functions; the simulator runs them as they are.
#include "operation/cluster.hpp"

namespace pgcm::operation {

inline constexpr milliseconds retry_interval = 2s;

class Coordinator {
  public:
    virtual ~Coordinator() = default;
    // After an error, the agent starts the worker again.
    Result<void> run();

  protected:
    enum class Next { go_on, exit };
    enum class OnFailure { go_back, repeat, heed_request };

    // The references outlive it.
    Coordinator(Cluster& cluster, PlannedOperation& operation) : cluster_(cluster), operation_(operation) {}

    // Before each step, and after the last.
    virtual Result<Next> heed_requests() = 0;
    virtual Result<void> save() = 0;
    // Shows the progress to other hosts, unless save() does.
    virtual Result<void> publish() { return {}; }
    virtual Detail execute(const PlannedStep& step) = 0;
    virtual OnFailure on_failure(const PlannedStep& step) const = 0;
    // Ends the operation, or replaces its remaining steps by those that undo it.
    virtual void go_back(const PlannedStep& failed, Error error) = 0;
    virtual Result<void> end() = 0;

    const config::Config& config() const { return cluster_.config(); }
    WallTime now() const { return cluster_.clock().wall(); }

    Cluster& cluster_;
    PlannedOperation& operation_;
    bool is_repeated_ = false;  // an earlier worker has begun the running step

  private:
    Result<void> run_step(PlannedStep& step);
    void conclude_after_last_step();
};

}  // namespace pgcm::operation
