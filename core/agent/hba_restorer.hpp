#pragma once
// Puts pgcm's block back into a pg_hba.conf that has lost it and rejects a member. It needs no login: the block is
// remembered in the state directory.
#include "config/config.hpp"
#include "model/view.hpp"
#include "node/hba_block.hpp"
#include "node/log.hpp"
#include "postgres/resolver.hpp"

namespace pgcm::agent {

// Blocks.
Result<void> remember_hba_block(const node::HbaBlock& block, const std::string& state_dir);
// Its time is that of the last restoration.
std::string hba_restored_marker(const std::string& state_dir);
// Adds which members' pg_hba.conf rejects this agent.
std::string with_hba_rejections(std::string status_message, const View& view);

class HbaRestorer {
  public:
    // The references outlive it.
    HbaRestorer(boost::asio::any_io_executor executor, const config::Config& config, postgres::Resolver& resolver,
                node::Log& log)
        : executor_(std::move(executor)), config_(config), resolver_(resolver), log_(log) {}

    // To be called with each view. Returns at once.
    void observe(const View& view);

  private:
    boost::asio::awaitable<void> restore(bool is_certain);

    boost::asio::any_io_executor executor_;
    const config::Config& config_;
    postgres::Resolver& resolver_;
    node::Log& log_;
    bool is_running_ = false;
    BootTime due_at_;
    std::string last_error_;
};

}  // namespace pgcm::agent
