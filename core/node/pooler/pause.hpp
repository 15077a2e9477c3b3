#pragma once
// Holds the clients of all poolers during a planned stop of the primary. If the process dies, the agents'
// PoolerKeeper ends the pause.
#include <memory>

#include "node/pooler/console.hpp"

namespace pgcm::node {

// Connects to each pooler and changes nothing. Error: refused, if one could not follow a change of primary.
boost::asio::awaitable<Result<void>> check_poolers(const config::Config& config);

// Until the agents have pointed each pooler at this node. Error: timeout, and it names the pooler.
boost::asio::awaitable<Result<void>> wait_for_poolers(const config::Config& config, NodeName primary,
                                                      milliseconds timeout);

class PoolerPause {
  public:
    PoolerPause(boost::asio::any_io_executor executor, const config::Config& config);
    // Leaves the poolers to the agents.
    ~PoolerPause();
    PoolerPause(const PoolerPause&) = delete;
    PoolerPause& operator=(const PoolerPause&) = delete;

    // Returns when no pooler has a server connection left. They resume after `limit` at the latest. Error: refused, and
    // no pooler stays paused.
    boost::asio::awaitable<Result<void>> begin(milliseconds limit);
    // For a stop that cannot be refused: pauses those that answer, and waits no longer than timing.drain_timeout.
    boost::asio::awaitable<void> begin_anyway();
    boost::asio::awaitable<void> resume();

  private:
    struct Member;
    using Members = std::vector<std::shared_ptr<Member>>;
    boost::asio::awaitable<void> pause_all(milliseconds limit);
    static boost::asio::awaitable<void> connect(std::shared_ptr<Member> member, const config::Config& config);
    static boost::asio::awaitable<void> drain(std::shared_ptr<Member> member, milliseconds timeout);
    static boost::asio::awaitable<void> hold(std::shared_ptr<Member> member, milliseconds limit);
    static boost::asio::awaitable<void> release(std::shared_ptr<Member> member);

    boost::asio::any_io_executor executor_;
    const config::Config& config_;
    Members members_;
};

}  // namespace pgcm::node
