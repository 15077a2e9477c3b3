#include "backup/participant.hpp"

#include "model/assert.hpp"

namespace pgcm::backup {

const Observation* RestoreParticipant::new_primary() const {
    for (const auto* node : primaries(cluster_.view(), cluster_system(cluster_.view())))
        if (has_restored_data(*node, record_)) return node;
    return nullptr;
}

void RestoreParticipant::probe() {
    cluster_.probe();
    stage_.reset();
    if (!accepts_as(Role::primary, coordinator())) return;
    auto stored = cluster_.read_operation(coordinator_);
    if (!stored) return;

    auto operation = stored->value_or(operation::PlannedOperation{});
    const auto* step =
        operation.id == record_.operation.id && operation.is_active() ? operation.current_step() : nullptr;
    stage_ = step != nullptr ? stage_of(task_of(*step)) : Stage::returning;
}

Result<void> RestoreParticipant::follow_coordinator() {
    if (record_.phase == Phase::following) return keep_running();
    // Only the coordinator's new server shows that it can no longer go back by itself.
    if (new_primary() != nullptr) return follow_new_primary();
    if (record_.has_begun_swap() || !stage_) return {};

    switch (*stage_) {
        case Stage::preparing: return record_.phase == Phase::restoring ? make_copy() : Result<void>{};
        case Stage::holding: return hold();
        case Stage::returning: return keep_running();
        case Stage::stopping:
        case Stage::replacing:
        case Stage::serving:
        case Stage::releasing: break;
    }
    return hold().and_then([this] { return host_.stop(); }).transform([this] { show(postgres::stopped_session); });
}

bool RestoreParticipant::may_leave() const {
    if (const auto* primary = new_primary())
        return record_.phase == Phase::following && operation::has_acting_agent(*primary);
    // This copy may have acknowledged commits, so the node waits for the coordinator or the operator. The coordinator's
    // agent may need this node's vote to become the primary again.
    if (record_.has_begun_swap())
        return operation::has_acting_agent(coordinator()) && has_restored_data(coordinator(), record_);
    if (accepts_as(Role::primary, coordinator()) && stage_ != Stage::returning) return false;

    return std::ranges::any_of(cluster_.view().servers(), [this](const Observation* node) {
        const bool decides = node->node == coordinator_ || accepts_as(Role::primary, *node);
        return decides && operation::has_acting_agent(*node) && !has_restored_data(*node, record_);
    });
}

// Removing a copy takes long, so the agent comes first.
Result<void> RestoreParticipant::leave() {
    if (record_.phase == Phase::swapping) return host_.abandon();  // completes the swap
    const auto ready = record_.phase == Phase::following ? adopt_membership()
                                                         : host_.release_agent().and_then([this] { return discard(); });
    return ready.and_then([this] { return host_.end(); });
}

Result<void> RestoreParticipant::check_goes_on() {
    probe();
    if (!host_.is_asked_to_abandon() && !may_leave()) return {};
    return fail(ErrorCode::interrupted, "the restore was given up");
}

Result<void> RestoreParticipant::make_copy() {
    auto restored = restore();
    if (restored) return enter(Phase::restored);
    // A shutdown of the host ends the worker, which begins again afterwards.
    if (restored.error().code == ErrorCode::interrupted) return restored;
    record_.error = restored.error();
    return enter(Phase::failed);
}

Result<void> RestoreParticipant::follow_new_primary() {
    const auto begin_swap = [this]() -> Result<void> {
        if (record_.has_begun_swap()) return {};
        return host_.stop().and_then([this] { return prepare_swap(); }).and_then([this] {
            return enter(Phase::swapping);
        });
    };
    return hold().and_then(begin_swap).and_then([this] { return swap_and_follow(); }).and_then([this](bool streams) {
        return streams ? enter(Phase::following) : Result<void>{};
    });
}

// A server that does not start must not keep the agent held once the coordinator has released its own.
Result<void> RestoreParticipant::keep_running() {
    if (!host_.is_agent_held() || may_leave()) return {};
    return hold().and_then([this] { return host_.start(true); });
}

Result<void> RestoreParticipant::enter(Phase phase) {
    PGCM_ASSERT(phase == Phase::following ? record_.phase == Phase::swapping : !record_.has_begun_swap());
    record_.phase = phase;
    return host_.save();
}

}  // namespace pgcm::backup
