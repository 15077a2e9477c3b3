#pragma once
// The tasks of the coordinator on its own server, while no agent runs that.
#include "upgrade/coordinator.hpp"
#include "upgrade/host.hpp"

namespace pgcm::upgrade {

class PrimaryTasks : public UpgradeCoordinator {
  public:
    explicit PrimaryTasks(UpgradeHost& host)
        : UpgradeCoordinator(host, host.record()), copies_(host), servers_(host.cluster()) {}

  protected:
    Result<void> shut_down_cleanly() override;
    Result<void> select_copy() override;
    Result<void> start_new_copy() override;
    Result<void> make_primary() override;

    UpgradeHost& copies_;
    operation::BlockingCluster& servers_;

  private:
    Result<void> restore_old_copy();
    Result<void> promote();
    Result<void> adapt_catalog();

    std::optional<Lsn> first_checkpoint_;  // of the new copy, before it has run
};

}  // namespace pgcm::upgrade
