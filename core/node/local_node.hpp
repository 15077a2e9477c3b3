#pragma once
// The local node, made from the configuration, and what carries out decisions on it: for the agent and for commands.

#include "config/config.hpp"
#include "failover/failover.hpp"
#include "node/archive_keeper.hpp"
#include "node/pooler/keeper.hpp"
#include "node/replay_unblocker.hpp"
#include "node/warm_connection.hpp"
#include "server/operations.hpp"

namespace pgcm::node {

namespace asio = boost::asio;

// What an action asks of the lease's rules while it runs. Most are empty where no lease is used.
struct LeaseCalls {
    std::function<bool()> may_promote;                  // judged just before pg_promote is called
    std::function<Term()> term;                         // for the marker of a promotion
    std::function<void(const NodeName& to)> hand_over;  // the server is proven stopped: the lease goes to that node
    std::function<bool()> hands_over;                   // it still does
    std::function<bool()> spares_vote;                  // the local standby can be stopped now
    std::function<std::vector<NodeName>(const View&)> cascading{};  // the standbys that move to a switchover's target
    std::function<NeededAgents(const View&, const NodeName& to)> needed_agents{};
};

class ActionExecutor {
  public:
    virtual ~ActionExecutor() = default;
    // Carries it out to its end; what was done, in words. May take long, and may be cancelled.
    virtual asio::awaitable<Result<std::string>> perform(Action action, View view) = 0;
    // Stops the local server until no process of it is left, by these times: before the guard has to.
    virtual asio::awaitable<Result<std::string>> fence(failover::GuardTimes times) = 0;
    // Does the rest of an operation that was broken off, once the node is primary or streams. In words, what it was.
    virtual asio::awaitable<Result<std::string>> finish(View view) = 0;

    LeaseCalls lease;
    std::function<bool(const NodeName&)> is_lost;  // the agent's probes of that node keep failing; may be empty
    PoolerKeeper* poolers = nullptr;               // null outside of an agent
};

// Tells one promotion from another: a random UUID.
std::string promotion_id();

inline server::ServerFiles server_files(const config::Config& config) {
    return {config.server.data_dir, config.server.bin_dir, config.server.config_file, config.state_dir + "/server"};
}

class LocalNode {
  public:
    using Progress = std::function<void(const Step&)>;

    // The configuration names a local node, and outlives this, as the clock does.
    LocalNode(const config::Config& config, const Clock& clock, bool dry_run, Progress progress);

    // The data directory and its processes; what cannot be seen is said in the answer.
    asio::awaitable<LocalHost> inspect();
    // Refused in a dry run, which writes nothing.
    asio::awaitable<Result<server::DiskUse>> try_disk();
    // This postmaster has ended and no process of the local server is left, as far as /proc shows.
    bool gone(int postmaster) const;
    // The source of a passive node's clone that spares the link. Empty: there is none.
    std::optional<postgres::Conninfo> standby_in_passive_site(const View& view) const;
    server::Site site(postgres::Resolver& resolver);
    std::unique_ptr<ActionExecutor> action_executor(postgres::Resolver& resolver);
    // Where an agent was killed between the two renames of a swap, puts the complete clone in its place. True: there
    // was one.
    asio::awaitable<Result<bool>> finish_swap();
    // For a rejoin that the operator asks for, who may have removed the cause for which the agent has given up.
    asio::awaitable<void> forget_failed_rejoin();

    const config::Config& config() const { return config_; }
    server::DataDirectory& data() { return data_; }
    ReplayUnblocker& replay_unblocker() { return replay_unblocker_; }
    ArchiveKeeper& archive_keeper() { return archive_keeper_; }
    WarmConnection& warm_connection() { return warm_connection_; }
    // The local node's own slot on a primary. And those of other nodes: as primary it has them here, as standby it
    // drops them, unless an agent keeps advancing them.
    std::string own_slot() const;
    std::vector<std::string> peer_slots(bool as_primary) const;
    void leave_peer_slots_to_agent() { agent_keeps_slots_ = true; }
    // For a rejoin; empty: no votes are counted here.
    std::optional<server::RebuildLock> rebuild_lock(std::function<bool()> spares_vote) const;

  private:
    const config::Config& config_;
    bool dry_run_;
    bool agent_keeps_slots_ = false;
    Progress progress_;
    server::DataDirectory data_;
    server::LocalServer server_;
    ReplayUnblocker replay_unblocker_;
    ArchiveKeeper archive_keeper_;
    WarmConnection warm_connection_;
};

}  // namespace pgcm::node
