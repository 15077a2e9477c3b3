#pragma once
// The agent's part in keeping the WAL archive out of a failover (server/slow_archive.hpp). It limits a candidate's
// restore_command while the election runs, and restores the site's setting afterwards, also after a killed agent.
#include "failover/failover.hpp"
#include "node/log.hpp"
#include "server/operations.hpp"

namespace pgcm::node {

class ArchiveKeeper {
  public:
    // To be called for every decision.
    void observe(const failover::Turn& turn, const Policy& policy);
    // Lets the operations on this site restrict restore_command, if observe() has been called.
    void equip(server::Site& site) const;

    bool has_work() const { return work_ != Work::none; }
    // It may restart the server, so no operation may run beside it. The log outlives the coroutine.
    boost::asio::awaitable<void> work(server::Site site, Log& log);

  private:
    enum class Work { none, limit, suspend, hold, resume };

    bool is_position_hidden(const Observation& local, BootTime now);

    Work work_ = Work::none;
    bool observes_ = false;
    bool may_be_restricted_ = true;  // at first, by the agent before this one
    std::optional<Lsn> primary_reached_;
    std::optional<BootTime> primary_lost_at_, limited_for_;  // limited_for_: that loss has been dealt with
    std::optional<BootTime> idle_since_;                     // no operation has run, and none is about to
    BootTime retry_at_{}, hold_again_at_{};
    std::optional<Lsn> replayed_;
    BootTime replay_moved_at_{};  // or the position was known, or a suspension was tried
};

}  // namespace pgcm::node
