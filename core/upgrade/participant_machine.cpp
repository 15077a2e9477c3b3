#include "upgrade/participant_machine.hpp"

#include "postgres/protocol.hpp"

namespace pgcm::upgrade {

ParticipantTask ParticipantMachine::advance(const View& view, bool is_on_new_copy) {
    if (phase_ == Phase::follow) {
        plan_following(view, is_on_new_copy);
        phase_ = Phase::check;
    }
    if (!queue_.empty()) {
        const auto task = queue_.front();
        queue_.pop_front();
        return task;
    }

    // Rule 3. The coordinator holds its agent and then looks for this session, so one of the two sees the other.
    if (phase_ != Phase::probe && may_release_agent(view, is_on_new_copy))
        return std::exchange(phase_, Phase::confirm) == Phase::confirm ? Task::release_agent : Task::close_session;

    phase_ = Phase::follow;
    return Task::probe;
}

void ParticipantMachine::plan_following(const View& view, bool is_on_new_copy) {
    const auto* served = served_copy(*view.find(record_.coordinator));
    // Without a running server, the keeper could not be asked for its old copy.
    const bool offers_old_copy =
        view.local == record_.keeper &&
        (!is_complete(is_on_new_copy) || has_session(*view.local_node(), std::string{postgres::old_copy_session}));

    if (served == &record_.new_copy)
        queue_ = record_.is_cloned ? std::deque{Task::select_new_copy, Task::start} : std::deque{Task::clone};
    else if (served == &record_.old_copy)
        queue_ = record_.is_old_copy_spent ? std::deque{Task::restore_old_copy}
                                           : std::deque{Task::select_old_copy, Task::start};
    else if (offers_old_copy)
        queue_ = {Task::select_old_copy, Task::start_without_upstream};
    else if (is_complete(is_on_new_copy))
        queue_ = {Task::start};
}

// Null until the coordinator has completed the start of one.
const Copy* ParticipantMachine::served_copy(const Observation& coordinator) const {
    const bool has_agent = has_session(coordinator, agent_session(coordinator.node));
    if (!has_agent && !has_session(coordinator, std::string{postgres::serving_session})) return nullptr;

    const bool is_new = coordinator.server_version.value_or(0) / 10000 == record_.new_copy.version;
    return is_new ? &record_.new_copy : &record_.old_copy;
}

bool ParticipantMachine::is_complete(bool is_on_new_copy) const {
    return is_on_new_copy ? record_.is_cloned : !record_.is_old_copy_spent;
}

bool ParticipantMachine::may_release_agent(const View& view, bool is_on_new_copy) const {
    using enum operation::PlannedStepKind;
    const auto& coordinator = *view.find(record_.coordinator);
    const auto& planned = coordinator.planned;
    const bool is_about_to_stop = accepts_as(Role::primary, coordinator) && planned &&
                                  planned->id == record_.operation.id &&
                                  (planned->step == name_of(hold) || planned->step == name_of(stop));
    const bool has_its_version = served_copy(coordinator) == (is_on_new_copy ? &record_.new_copy : &record_.old_copy);

    return has_session(coordinator, agent_session(coordinator.node)) && has_its_version &&
           is_complete(is_on_new_copy) && !is_about_to_stop;
}

}  // namespace pgcm::upgrade
