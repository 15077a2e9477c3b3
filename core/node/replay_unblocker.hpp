#pragma once
// Resolves recovery conflicts on the local standby while a change of primary waits for its replay. It runs beside the
// agent's operations, so that the candidate and the other standbys catch up at the same time.
#include "failover/failover.hpp"
#include "node/log.hpp"
#include "server/operations.hpp"

namespace pgcm::node {

// Whether a change of primary waits for replay on the local standby. No query is terminated otherwise.
bool is_replay_urgent(const failover::Turn& turn, const Policy& policy);
// Given that: without sync.strict commits stop waiting for a paused standby, and a switchover can be refused.
bool must_resume_replay(const failover::Turn& turn, const Policy& policy);

class ReplayUnblocker {
  public:
    // Runs until stop() is called or `stopping` becomes true. The references outlive the executor's work.
    void start(const boost::asio::any_io_executor& executor, server::Site site, bool resumes, Log& log,
               const bool& stopping);
    void stop() { wanted_ = false; }

  private:
    boost::asio::awaitable<void> run(server::Site site, Log& log, const bool& stopping);

    bool wanted_ = false, running_ = false, resumes_ = false;
};

}  // namespace pgcm::node
