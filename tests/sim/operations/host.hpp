#pragma once
// The cluster and the host of a worker, in the World.
#include "operations.hpp"

namespace pgcm::sim {

inline int number_of(const NodeName& name) {
    return name.str()[0] - 'a';
}

// Of two servers that are down.
void exchange_data(Server& one, Server& other);

class SimulatedCluster : public operation::Cluster, Clock {
  public:
    // The calls of an operator take no time, and nothing strikes them.
    SimulatedCluster(Operations& all, int local, bool is_worker = true);

    const config::Config& config() const override { return config_; }
    const Clock& clock() const override { return *this; }
    void sleep(milliseconds duration) override;
    const View& probe() override;
    Result<void> open_session(const NodeName& name, std::string_view session) override;
    void close_session(const NodeName& name, std::string_view session) override;
    Result<operation::StoredOperation> read_operation(const NodeName& primary) override;
    Result<void> change_operation(const NodeName& primary, const Change& change) override;
    void record_in_history(const operation::PlannedOperation& operation,
                           const operation::PlannedStep& step) const override;

    // Takes a moment. Error: a mishap.
    Result<void> task(const std::string& name, Time takes = 2ms) const;
    void pause(Time duration) const;
    bool answers(int other) const { return world.reaches(node, other) && world.server(other).state == ServerState::up; }

    Operations& operations;
    World& world = operations.world;
    const int node;
    OperationHost& disk = operations.host(node);
    Server& server = world.server(node);

  protected:
    config::Config config_;

  private:
    BootTime now() const override { return world.boot(node) + skipped_; }
    WallTime wall() const override;

    const bool is_worker_;
    mutable Time waited_{0};  // in this step
    Time skipped_{0};
};

class SimulatedHost : public SimulatedCluster, public operation::Host {
  public:
    using SimulatedCluster::SimulatedCluster;

    const config::Config& config() const override { return config_; }
    Cluster& cluster() override { return *this; }
    std::optional<LocalRequest> request() const override { return disk.request; }
    Result<void> end() override;

    bool is_agent_held() const override { return world.host(node).held; }
    Result<void> hold_agent() override;
    Result<void> release_agent() override;
    void write_first_lease(Term term) override;

    bool is_running() const override { return server.state != ServerState::down; }
    Result<void> start(bool as_is) override;
    Result<void> stop() override;
    void checkpoint() override { (void)task("checkpoint"); }

    // Sends the order that begins the operation there.
    Result<void> enlist(int other, const operation::PlannedOperation& operation);
    // Makes the data directory that of a standby of `upstream`.
    void become_standby(const Server& data, int upstream);
    void require_hold(const std::string& action) const;
};

}  // namespace pgcm::sim
