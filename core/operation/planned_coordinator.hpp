#pragma once
// Coordinates planned work, whose only record is in the primary's catalog (PROTOCOL.md, "Planned operations"). It runs
// one step, because that may change the membership.
#include "operation/coordinator.hpp"

namespace pgcm::operation {

class PlannedCoordinator : public Coordinator {
  public:
    explicit PlannedCoordinator(Cluster& cluster) : Coordinator(cluster, current_) {}
    bool has_more_steps() const { return step_index_ && current_.is_active(); }

  protected:
    // Returns false if another worker or a command is at work.
    virtual Result<bool> take_locks(const NodeName& primary) = 0;
    // Whether this host works on an upgrade or a restore.
    virtual bool has_other_worker() const = 0;
    // What a repetition of the step compares with.
    virtual std::string state_before(const PlannedStep& step) = 0;
    // When the last step of a switch of sites has succeeded.
    void judge_site_switch();

  private:
    Result<Next> heed_requests() override;
    Result<void> save() override;
    OnFailure on_failure(const PlannedStep& step) const override;
    void go_back(const PlannedStep& failed, Error error) override;
    Result<void> end() override { return save(); }

    Result<NodeName> find_primary();
    void decide_on_next_step();
    void steer_site_switch();
    void abandon_site_switch(const std::string& cause);
    bool is_settling(const PlannedStep& step) const;
    bool is_primary_in_goal_site() const;

    PlannedOperation current_;
    std::optional<std::ptrdiff_t> step_index_;  // as it was read
    bool has_heeded_cancellation_ = false;      // and not stored that yet
};

}  // namespace pgcm::operation
