#pragma once
// What the workers of an upgrade and of a restore do alike on a real host.
#include "operation/agent_hold.hpp"
#include "operation/blocking_cluster.hpp"
#include "operation/host.hpp"
#include "os/files.hpp"
#include "server/local_server.hpp"
#include "server/operation_files.hpp"

namespace pgcm::operation {

inline bool is_worker_needed(const std::string& state_dir) {
    return exists(server::worker_marker_path(state_dir)).value_or(true);
}
// Error: busy.
Result<void> check_no_worker(const std::string& state_dir);

// Makes the agent start a worker, and on the coordinator also submits the operation. `store` writes the record.
Result<void> begin_on_host(const config::Config& config, const HostRecord& record,
                           const std::function<Result<void>()>& store);
// Calls `work` if a worker is needed and no other runs.
Result<void> as_only_worker(const std::string& state_dir, const std::function<Result<void>()>& work);

std::optional<LocalRequest> read_request(const std::string& state_dir, const PlannedOperation& operation);
Result<void> write_request(const std::string& state_dir, const PlannedOperation& operation,
                           std::optional<LocalRequest> request);

class WorkerHost : public Host {
  public:
    const config::Config& config() const override { return config_; }
    BlockingCluster& cluster() override { return cluster_; }
    std::optional<LocalRequest> request() const override { return read_request(config_.state_dir, operation_); }
    Result<void> end() override;

    bool is_agent_held() const override { return node::is_held(config_.state_dir, node::HoldReason::operation); }
    Result<void> hold_agent() override;
    Result<void> release_agent() override { return hold_.release(); }
    void write_first_lease(Term term) override;

    bool is_running() const override { return runs_in(config_.server.data_dir); }
    // In doubt it is none, so that start(is_standby()) never starts a primary.
    bool is_standby() const { return exists(config_.server.data_dir + "/standby.signal").value_or(false); }
    Result<void> start(bool as_is) override;
    Result<void> stop() override { return stop_server(config_, server::StopMode::clean); }
    void checkpoint() override { (void)cluster_.query(*config_.local, "CHECKPOINT"); }
    // Deletes the record of an interrupted or failed clone.
    Result<void> forget_rejoin() const;

  protected:
    // The record outlives it.
    WorkerHost(config::Config config, const HostRecord& record);
    // Removes the record, or stores that its operation has ended.
    virtual Result<void> close_record() = 0;

    static bool runs_in(const std::string& data_dir);
    static Result<void> stop_server(const config::Config& config, server::StopMode mode);

    config::Config config_;
    BlockingCluster cluster_;

  private:
    const PlannedOperation& operation_;
    AgentHold hold_{config_.state_dir, node::HoldReason::operation};
};

}  // namespace pgcm::operation
