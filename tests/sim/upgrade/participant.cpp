// What the tasks of the ParticipantMachine do to the hosts.
#include "hosts.hpp"
#include "postgres/protocol.hpp"

namespace pgcm::sim::upgrades {

void Cluster::run_participant(Host& host, Worker& worker) {
    host.is_agent_held = true;
    const auto task = worker.participant.advance(worker.view, host.is_on_new_copy);
    ++tasks_.at(static_cast<std::size_t>(&host - hosts_.data()));

    if (task == ParticipantTask::release_agent) {
        story_ += " " + host.name.str() + ":release_agent";
        return end_operation(host);
    }
    if (!execute(task, host, worker)) host.worker.reset();
}

// Returns false after a failure.
bool Cluster::execute(ParticipantTask task, Host& host, Worker& worker) {
    switch (task) {
        case ParticipantTask::probe:
        case ParticipantTask::close_session:
            worker.has_session = task == ParticipantTask::probe && primary().server_runs;
            worker.view = probe(host);
            break;
        case ParticipantTask::clone: return clone(host, worker);
        case ParticipantTask::restore_old_copy:
            select(host, false);
            if (!primary().server_runs || primary().is_on_new_copy) return false;
            host.old_copy = primary().old_copy;
            worker.record.is_old_copy_spent = false;
            host.record = worker.record;
            start_server(host);
            break;
        case ParticipantTask::select_old_copy: select(host, false); break;
        case ParticipantTask::select_new_copy: select(host, true); break;
        case ParticipantTask::start:
        case ParticipantTask::start_without_upstream: start_server(host); break;
        case ParticipantTask::release_agent: break;
    }
    return true;
}

// In two calls, so that a fault can leave the new copy selected and incomplete.
bool Cluster::clone(Host& host, Worker& worker) {
    if (!host.is_on_new_copy) {
        worker.record.is_old_copy_spent = host.links;
        host.record = worker.record;
        select(host, true);
        return true;
    }
    if (!primary().server_runs || !primary().is_on_new_copy) return false;

    host.new_copy = primary().new_copy;
    start_server(host);
    worker.record.is_cloned = true;
    host.record = worker.record;
    return true;
}

View Cluster::probe(const Host& host) {
    View view;
    view.local = host.name;
    const auto& coordinator = primary().worker;
    for (auto& other : hosts_) {
        auto& seen = view.nodes.emplace_back();
        seen.node = other.name;
        seen.reach = other.server_runs ? Reach::accepting : Reach::refused;
        if (!other.server_runs) continue;

        seen.role = &other == &primary() ? Role::primary : Role::standby;
        seen.server_version = (other.is_on_new_copy ? new_version : old_version) * 10000;
        auto& sessions = seen.sessions.emplace();
        if (other.agent_is_connected) sessions.push_back(agent_session(other.name));
        if (&other == &primary() && coordinator && coordinator->has_session)
            sessions.emplace_back(postgres::serving_session);
        if (&other == &keeper() && coordinator && coordinator->asks_keeper)
            sessions.emplace_back(postgres::old_copy_session);
        if (const auto& step = other.data().published_step; !step.empty())
            seen.planned = PlannedSummary{primary().record.operation.id, "", "", {}, step};
    }
    return view;
}

}  // namespace pgcm::sim::upgrades
