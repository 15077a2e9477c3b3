// When the agent lets its SlotKeeper change the local server's replication slots.
#include <algorithm>
#include <boost/asio/co_spawn.hpp>

#include "agent/agent.hpp"
#include "failover/manual_checks.hpp"

namespace pgcm::agent {

void Agent::keep_slots(const View& view) {
    if (!slot_keeper_) {
        slot_keeper_.emplace(config_, around_.clock, around_.disk, poster_.post(), around_.log);
        local_node_->leave_peer_slots_to_agent();
    }

    // Slots advance during a pause or a long operation too, or their WAL would fill the disk.
    const bool is_settled = !at_work_ && failover_.has_come_through(view) && !failover::paused(view, failover_.state());
    auto allowed = is_settled ? SlotChanges::all : SlotChanges::advance;
    // A slot that is being advanced rejects its consumer, which in a switchover is a standby that commits wait for.
    const auto is_handing_over = [&](const Observation& node) {
        return node.switchover && stands(*node.switchover, view);
    };
    if (std::ranges::any_of(view.nodes, is_handing_over)) allowed = SlotChanges::none;

    auto steps = slot_keeper_->take_due_steps(view, allowed);
    if (steps.empty()) return;

    ++working_;
    asio::co_spawn(io_, slot_keeper_->execute(std::move(steps), observer_.resolver(), &stopping_),
                   [this](const std::exception_ptr& bug) {
                       --working_;
                       if (bug && !stopping_) std::rethrow_exception(bug);
                       if (may_stop_when_idle()) stop();
                   });
}

}  // namespace pgcm::agent
