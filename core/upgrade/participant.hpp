#pragma once
// A standby's part in an upgrade or its rollback (PROTOCOL.md, "Major upgrades"): it holds its agent, and runs the
// version that the coordinator serves.
#include "model/state.hpp"
#include "upgrade/coordinator.hpp"

namespace pgcm::upgrade {

class UpgradeParticipant : public operation::Participant {
  protected:
    UpgradeParticipant(operation::Host& host, UpgradeRecord& record) : Participant(host, record), record_(record) {}

    // The tasks. Each can be repeated.
    virtual bool is_on_new_copy() const = 0;
    virtual Result<void> select(const Copy& copy) = 0;
    // As a standby, of its upstream if that is still the right one.
    virtual Result<void> start() = 0;
    // May return before is_cloned is set, to wait for its turn.
    virtual Result<void> clone() = 0;
    virtual Result<void> restore_old_copy(const NodeName& primary) = 0;
    // For lack of space, restore_old_copy() would begin with that.
    virtual bool must_delete_new_copy() const = 0;

    UpgradeRecord& record_;

  private:
    Result<void> follow_coordinator() override;
    bool may_leave() const override;

    const Copy* served_copy() const;
    Result<void> show_or_fail(std::string_view prefix);
    Result<void> show_whether_copying(bool is_copying);
    milliseconds head_start_of_others() const;
    bool is_turn_to_delete() const;
    Result<void> restore_in_turn(const NodeName& primary);
    bool is_complete() const { return is_on_new_copy() ? record_.is_cloned : !record_.is_old_copy_spent; }

    std::optional<BootTime> lacks_space_since_;
};

// What a node with a spent old copy can clone: the keeper, or else a node that has left the operation with the old
// version. Null if none of them runs that version.
const Observation* source_of_old_data(const View& view, const UpgradeRecord& record);

struct Abandonment {
    bool keeps_new_copy = false;
    Term term = 0;  // the local agent must ask for a higher one
    // The agent loses its state with each change of the copy, and then waits for a second standby to compare with.
    bool needs_no_comparison = false;

    void apply_to(State& state) const;
};
// For the local node, which may be the coordinator. `has_new_files`: the new copy has its control file.
Abandonment plan_abandonment(operation::Host& host, const UpgradeRecord& record, bool is_on_new_copy,
                             bool has_new_files);

}  // namespace pgcm::upgrade
