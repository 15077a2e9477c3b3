#pragma once
// How the coordinator holds all agents, and how a participant leaves (PROTOCOL.md, "The hold"). A held agent promotes
// nobody, so the coordinator's server is the only possible primary. Each participant shows its hold by a session there.
// The coordinator holds its own agent and then looks for those sessions; a participant closes its session and then
// looks for that agent. So one of the two sees what the other has done.
#include "operation/coordinator.hpp"
#include "operation/host.hpp"
#include "postgres/protocol.hpp"

namespace pgcm::operation {

inline constexpr milliseconds hold_timeout = 20s;

// `prefix` is one of postgres/protocol.hpp.
std::string session_of(std::string_view prefix, const NodeName& node);
// A held agent has no such session.
inline bool has_acting_agent(const Observation& node) {
    return has_session(node, agent_session(node.node));
}
// "upgrade" or "restore".
inline std::string command_of(const PlannedOperation& operation) {
    return operation.is_of_upgrade() ? "upgrade" : "restore";
}

class HoldCoordinator : public Coordinator {
  protected:
    // The references outlive it.
    HoldCoordinator(Host& host, HostRecord& record, std::vector<NodeName> participants)
        : Coordinator(host.cluster(), record.operation),
          host_(host),
          participants_(std::move(participants)),
          shared_(record) {}

    Result<Next> heed_requests() override;
    Result<void> save() override { return host_.save(); }
    // Fails while the server is down; the record on disk is what counts. Also learns of a cancellation.
    Result<void> publish() override;
    Result<void> end() override;

    virtual bool may_abandon() const { return true; }
    // By the last probe.
    virtual bool is_still_primary() const { return cluster_.primary() == shared_.coordinator; }
    const Observation& local() const { return *cluster_.view().find(shared_.coordinator); }
    bool shows(std::string_view prefix, const NodeName& node) const {
        return has_session(local(), session_of(prefix, node));
    }
    // The names of those participants, for a message; empty: there are none.
    std::string participants_that(const std::function<bool(const NodeName&)>& matches) const;

    // `goal` is for the error, as in "stop the servers".
    Result<void> await_sessions(std::string_view prefix, std::string_view goal, milliseconds timeout);
    Result<void> await_holds(milliseconds timeout) {
        return await_sessions(postgres::held_session, "hold the agents", timeout);
    }
    // After a success, no participant leaves before release().
    Result<void> hold_own_agent();
    // Error: an operator who gave this host up has let the other agents elect a primary.
    Result<void> check_nobody_left();
    // Starts the server unless somebody has left, and waits until it accepts connections.
    Result<void> run_server(bool as_is = true);
    // Whether to go on without the participants that are still missing.
    Detail settle_for_majority(const std::string& missing,
                               const std::function<bool(const Observation*)>& is_ready) const;
    std::string describe_outage() const;
    // Without one, the agent gets a lease as after any start.
    void offer_first_lease(Term term);
    Result<void> release();

    Host& host_;
    const std::vector<NodeName> participants_;

  private:
    std::string participants_without(std::string_view prefix) const;

    HostRecord& shared_;
};

class Participant {
  public:
    virtual ~Participant() = default;
    // After an error, the agent starts the worker again.
    Result<void> run();

  protected:
    // The references outlive it.
    Participant(Host& host, const HostRecord& record)
        : host_(host), cluster_(host.cluster()), coordinator_(record.coordinator) {}

    virtual void probe() { cluster_.probe(); }
    // Both by the last probe.
    virtual Result<void> follow_coordinator() = 0;
    virtual bool may_leave() const = 0;
    virtual Result<void> leave() { return host_.end(); }

    // Holds the agent, and shows that to the coordinator.
    Result<void> hold();
    // The session may fail; the coordinator then misses it.
    void show(std::string_view prefix);
    void hide(std::string_view prefix) { cluster_.close_session(coordinator_, session_of(prefix, *config().local)); }

    const config::Config& config() const { return host_.config(); }
    const Observation& coordinator() const { return *cluster_.view().find(coordinator_); }
    const Observation& local() const { return *cluster_.view().local_node(); }

    Host& host_;
    Cluster& cluster_;
    const NodeName coordinator_;
};

}  // namespace pgcm::operation
