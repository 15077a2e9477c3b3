#pragma once
// Carries out what Failover wants of the lease: the voters' sessions, the sync record, the guard, the lease file, the
// watchdog device, the agent's port.

#include "agent/record_store.hpp"
#include "agent/voter_sessions.hpp"
#include "config/members.hpp"
#include "failover/failover.hpp"
#include "http/published.hpp"
#include "node/disk_writer.hpp"
#include "node/log.hpp"
#include "node/state_store.hpp"
#include "node/workers.hpp"
#include "os/guard.hpp"
#include "os/watchdog.hpp"

namespace pgcm::agent {

// What an agent works with; all of it outlives the agent.
struct AgentContext {
    const Clock& clock;
    node::Log& log;
    http::Publisher& publisher;
    node::DiskWriter& disk;
    Histogram& turns;                                // how long they take
    std::string boot;                                // boot_id()
    std::function<void(const Step&)> progress = {};  // called with each step of an operation
    // One NDJSON line a turn where something changed; may be empty.
    std::function<void(const std::string& line)> tell = {};
    // The cluster has a newer list of members, which is on disk now.
    std::function<void(const config::Membership&)> take_members = {};
    Guard* guard = nullptr;                     // of the local server; null where no lease is used
    failover::LeaseRecord inherited = {};       // what the last agent of this node left in the lease file
    node::WorkerLauncher* workers = nullptr;    // null where no planned operation is carried out
    const std::string* reload_error = nullptr;  // why the last reload was rejected; may be empty or null
};

class LeaseExecutor {
  public:
    // All outlive it; `failover` has a lease. `tell` is called with what is to be told to it, never from within
    // carry_out(). In a dry run no vote is taken, nothing written, no port opened, no device fed.
    LeaseExecutor(asio::io_context& io, const config::Config& config, const AgentContext& around, bool dry_run,
                  postgres::Resolver& resolver, const failover::Failover& failover,
                  std::function<void(failover::Learned)> tell);

    // Error: the agent's port cannot be opened, where lease.trust_refused needs it.
    Result<void> start();
    void carry_out(const failover::Output& output);
    // Logs in to the other voters, whose votes are needed soon.
    void warm_up(const NodeName& except);
    void stop(bool keeps_sessions);
    VoterSessions& voters() { return voters_; }
    // The last error with the sync record.
    const std::string& record_trouble() const { return record_trouble_; }

  private:
    void guard(const std::optional<failover::GuardTimes>& times);
    void write(const failover::LeaseFile& file);
    void feed(bool serves);
    void exchange(failover::RecordRequest request);

    asio::io_context& io_;
    const config::Config& config_;
    const AgentContext& around_;
    const bool dry_run_;
    const failover::Failover& failover_;
    std::function<void(failover::Learned)> tell_;
    node::LoopPoster poster_;
    VoterSessions voters_;
    AgentPort port_;
    std::optional<Watchdog> watchdog_;
    std::string watchdog_trouble_;
    postgres::Resolver& resolver_;
    std::map<NodeName, std::unique_ptr<RecordStore>> record_stores_;  // by keeper
    asio::cancellation_signal cancel_record_;
    std::string record_trouble_;
    milliseconds written_ttl_{0};  // in lease.json
    bool stopping_ = false;
};

// Starts the guard of this node, armed for what the last agent left, and ends that agent's own. Blocks for a moment.
Result<Guard> begin_guard(const std::string& real_data_dir, const node::LeaseFileContent& left, const Policy& policy,
                          BootTime now);

}  // namespace pgcm::agent
