#pragma once
// The state machine of every membership and configuration change (PROTOCOL.md, "Members"). Pure: the commands and the
// simulator probe the cluster, call advance(), and execute the instruction that it returns.
#include <map>
#include <variant>

#include "failover/membership/change_plan.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

class MembershipChange {
  public:
    struct Wait {};
    // On the primary. The next call has the view and the policy of this version.
    struct Store {
        Edition edition;
        MembersVersion version;
    };
    // Report success with witness_recorded().
    struct RecordOnWitness {
        NodeName witness;
        Edition edition;
    };
    // Report the result with witness_logins().
    struct ReadWitnessLogins {};
    struct DropSlot {};
    struct StepDone {};
    // On the primary. Report with commit_waited() if a commit was seen to wait for a standby.
    struct TestCommit {};
    // An Error ends the change, as does a Store that fails. The cluster is safe in that state.
    using Instruction =
        std::variant<Wait, Store, RecordOnWitness, ReadWitnessLogins, DropSlot, StepDone, TestCommit, Error>;

    explicit MembershipChange(ChangeRequest request);

    const std::vector<ChangeStep>& steps() const { return steps_; }
    bool is_done() const { return step_ == steps_.size(); }

    // `policy` is that of the newest version, without its transition.
    Instruction advance(View view, const Policy& policy);

    void witness_recorded(const NodeName& witness) { recorded_[witness] = edition_; }
    void witness_logins(std::vector<NodeName> nodes) { logins_ = std::move(nodes); }
    void commit_waited() { waiting_.has_commit_waited = true; }

  private:
    // Of the wait in progress.
    struct Waiting {
        std::optional<BootTime> began;
        std::optional<BootTime> clear_since;
        std::optional<Lsn> commits_end;
        std::vector<NodeName> witnesses_tried;
        bool has_commit_waited = false;
    };

    std::optional<Error> check_standby(const View& view, const Policy& policy);
    Instruction store_when_safe(const View& view, const Policy& policy);
    Instruction await_logins(const View& view, const Policy& policy);
    Instruction await_adoption(const View& view, const Policy& policy);
    Instruction await_commits(const View& view, Policy policy);
    Instruction store(const MembersVersion& version, const View& view, const Policy& policy);
    Instruction wait_for(const std::string& obstacle, BootTime now);
    Instruction finish_step();
    std::optional<RecordOnWitness> pick_witness(const View& view);
    nanoseconds track_clear_time(BootTime now);
    nanoseconds lock_delay(Policy policy) const;

    ChangeRequest request_;
    std::vector<ChangeStep> steps_;
    std::size_t step_ = 0;
    bool step_has_acted_ = false;
    Waiting waiting_;
    Edition edition_;                       // of the newest version
    std::optional<Transition> transition_;  // likewise
    std::map<NodeName, Edition> recorded_;  // on the witnesses
    std::vector<NodeName> logins_;
    std::optional<Error> failure_;
    std::optional<BootTime> standby_lost_at_;
};

}  // namespace pgcm::failover
