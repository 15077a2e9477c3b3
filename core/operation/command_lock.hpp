#pragma once
// Lets one command at a time change the cluster (PROTOCOL.md, "Commands"). It is an advisory lock on each server that
// answers, so it outlasts a restart or a switchover, and it ends with the process.
#include "operation/blocking_cluster.hpp"

namespace pgcm::operation {

class CommandLock {
  public:
    using Precondition = std::function<Result<void>(const View&)>;

    // Other commands show `title` to their operators, as in "restart p2".
    CommandLock(config::Config config, const std::string& title, std::vector<Precondition> preconditions);

    // Error: busy, or that of a precondition.
    Result<void> acquire();
    // The same without taking the lock, for a dry run.
    Result<void> check();
    void release() { cluster_.disconnect(); }

  private:
    Result<void> check_preconditions();
    Result<void> try_lock();

    BlockingCluster cluster_;
    std::vector<Precondition> preconditions_;
};

}  // namespace pgcm::operation
