#pragma once
// A pause of the poolers whose heartbeat continues while the caller blocks.
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/use_future.hpp>
#include <thread>

#include "node/pooler/pause.hpp"

namespace pgcm::upgrade {

class BackgroundPause {
  public:
    explicit BackgroundPause(config::Config config) : config_(std::move(config)) {}
    ~BackgroundPause() {
        io_.stop();
        thread_.join();
    }
    BackgroundPause(const BackgroundPause&) = delete;
    BackgroundPause& operator=(const BackgroundPause&) = delete;

    // See node::PoolerPause.
    Result<void> begin(milliseconds limit) {
        return boost::asio::co_spawn(io_, pause_.begin(limit), boost::asio::use_future).get();
    }
    void resume() { boost::asio::co_spawn(io_, pause_.resume(), boost::asio::use_future).get(); }

  private:
    config::Config config_;
    boost::asio::io_context io_{1};
    boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_{io_.get_executor()};
    node::PoolerPause pause_{io_.get_executor(), config_};
    std::thread thread_{[this] { io_.run(); }};
};

}  // namespace pgcm::upgrade
