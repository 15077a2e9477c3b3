#pragma once
// One host of an operation that holds all agents: its record, its agent and its server. Each function blocks and can be
// repeated. WorkerHost is the real one.
#include "operation/cluster.hpp"

namespace pgcm::operation {

// A file of the state directory, because the servers are down for part of the time.
struct HostRecord {
    PlannedOperation operation;  // only the coordinator has the steps
    NodeName coordinator;
    Term term = 0;  // higher than all that the agents have used
    std::optional<WallTime> outage_began;
};

// An operator's instruction to the local worker, for the time in which no agent takes orders.
enum class LocalRequest { rollback, abandon, abandon_to_old };

class Host {
  public:
    virtual ~Host() = default;
    // Follows the copy and the membership in use, unlike that of the cluster.
    virtual const config::Config& config() const = 0;
    virtual Cluster& cluster() = 0;

    virtual Result<void> save() const = 0;
    virtual std::optional<LocalRequest> request() const = 0;
    bool is_asked_to_abandon() const { return request().value_or(LocalRequest::rollback) != LocalRequest::rollback; }
    // Both release the agent and end the worker's part. The second first starts the server as a standby.
    virtual Result<void> end() = 0;
    virtual Result<void> abandon() = 0;

    virtual bool is_agent_held() const = 0;
    // Returns when the agent only observes, or does not run.
    virtual Result<void> hold_agent() = 0;
    virtual Result<void> release_agent() = 0;
    // Lets the agent begin with a lease above `term`, by the last probe. Does nothing while a node does not answer.
    virtual void write_first_lease(Term term) = 0;

    virtual bool is_running() const = 0;
    // With `as_is` false, as a standby without an upstream.
    virtual Result<void> start(bool as_is) = 0;
    virtual Result<void> stop() = 0;
    // Shortens the next shutdown.
    virtual void checkpoint() = 0;
};

}  // namespace pgcm::operation
