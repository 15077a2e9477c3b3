#pragma once
// A standby's part in a restore or its undo (PROTOCOL.md, "Restores"): it makes its copy, holds its agent and stops its
// server as the coordinator's steps say, and swaps its directories once it has seen the new primary.
#include "backup/coordinator.hpp"

namespace pgcm::backup {

class RestoreParticipant : public operation::Participant {
  protected:
    RestoreParticipant(operation::Host& host, RestoreRecord& record) : Participant(host, record), record_(record) {}

    // The tasks. Each can be repeated.
    virtual Result<void> restore() = 0;
    // Reads the new membership into the record, and makes the copy a standby of new_primary().
    virtual Result<void> prepare_swap() = 0;
    // Returns false if the new primary is gone before this server streams.
    virtual Result<bool> swap_and_follow() = 0;
    virtual Result<void> adopt_membership() = 0;
    virtual Result<void> discard() = 0;

    // For restore(). Error: interrupted.
    Result<void> check_goes_on();
    // Of the restored data, by the last probe; null: there is none.
    const Observation* new_primary() const;

    RestoreRecord& record_;

  private:
    void probe() override;
    Result<void> follow_coordinator() override;
    bool may_leave() const override;
    Result<void> leave() override;

    Result<void> make_copy();
    Result<void> follow_new_primary();
    Result<void> keep_running();
    Result<void> enter(Phase phase);

    // Of the coordinator, if that is a primary and its operation could be read.
    std::optional<Stage> stage_;
};

}  // namespace pgcm::backup
