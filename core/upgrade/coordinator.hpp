#pragma once
// The primary's part in an upgrade, its rollback or its end (PROTOCOL.md, "Major upgrades"): which tasks each step has,
// and from when on there is no way back.
#include "operation/hold.hpp"
#include "upgrade/record.hpp"

namespace pgcm::upgrade {

// A participant's session, like postgres::held_session: its record does not say yet that its copy is complete.
inline constexpr std::string_view copying_session = "pgcm-fills/";

// 0: it does not answer.
inline int major_version_of(const Observation& node) {
    return node.server_version.value_or(0) / 10000;
}

class UpgradeCoordinator : public operation::HoldCoordinator {
  protected:
    UpgradeCoordinator(operation::Host& host, UpgradeRecord& record);

    // The tasks. Each can be repeated.
    virtual Detail prepare() = 0;
    virtual Result<void> order_holds() = 0;
    virtual Result<void> pause_poolers() = 0;
    virtual void resume_poolers() = 0;
    // Of the agent's state and lease, and of the last probe.
    virtual Term highest_term() const = 0;
    // Also after a crash, and until every standby that can be promoted has the last record.
    virtual Result<void> shut_down_cleanly() = 0;
    virtual Result<void> upgrade_data() = 0;
    // Makes target() the copy of this host, and stops the other.
    virtual Result<void> select_copy() = 0;
    // For the first time. Takes has_new_data back if it has provably never run.
    virtual Result<void> start_new_copy() = 0;
    // Of the selected copy, which is restored, started or promoted as needed.
    virtual Result<void> make_primary() = 0;
    // These two wait by await_commits() and await_standbys().
    virtual Detail serve() = 0;
    virtual Detail report_standbys() = 0;
    virtual void note_probe(const View& view) = 0;
    virtual void remove_seed() = 0;
    virtual Detail analyze() = 0;
    virtual Detail remove_copy(const NodeName& node) = 0;

    bool goes_forward() const { return operation_.kind == OperationKind::upgrade && !record_.goes_back; }
    bool is_first_start() const { return goes_forward() && !record_.has_new_data; }
    const Copy& target() const { return goes_forward() ? record_.new_copy : record_.old_copy; }
    // Once the agents are released, they may elect another one.
    const Observation& present_primary() const;
    Result<void> await_commits();
    Detail await_standbys();

    UpgradeRecord& record_;

  private:
    Result<Next> heed_requests() override;
    Detail execute(const operation::PlannedStep& step) override;
    OnFailure on_failure(const operation::PlannedStep& step) const override;
    void go_back(const operation::PlannedStep& /*failed*/, Error error) override {
        return_to_old_copy(std::move(error));
    }

    // All agents are held, so only the coordinator runs a primary.
    bool is_holding() const { return record_.is_committed && !record_.is_released; }
    bool is_asked_to_roll_back() const;
    bool is_interrupted() const { return is_asked_to_roll_back() || host_.is_asked_to_abandon(); }
    // Without an error, the operator has asked for it.
    void return_to_old_copy(std::optional<Error> error);

    Result<void> hold_standbys();
    Result<void> commit();
    Result<void> start();
    Result<void> keep_serving();
    // Returns false after the timeout.
    Result<bool> serve_until(milliseconds timeout, const std::function<bool()>& condition);
    bool is_back(const Observation& node) const;
    Result<void> release_agents();
};

}  // namespace pgcm::upgrade
