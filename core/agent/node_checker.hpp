#pragma once
// Runs the checks of `pgcm config check` on the agent's own node, and keeps what would make the next start, failover or
// rejoin fail as alerts. While the server is down, it finds out why.
#include <boost/asio/cancellation_signal.hpp>

#include "agent/quick_check.hpp"
#include "model/finding.hpp"
#include "model/server_audit.hpp"
#include "model/state.hpp"
#include "monitor/observer.hpp"
#include "server/data_directory/data_directory_child.hpp"

namespace pgcm::agent {

class NodeChecker {
  public:
    // The references outlive it.
    NodeChecker(boost::asio::any_io_executor executor, const config::Config& config, const Clock& clock,
                monitor::Observer& observer, server::DataDirectory& data);

    // To be called with each view. Begins a check if one is due, and returns at once.
    void observe(const View& view, const State& state, bool is_operation_running);
    void stop();
    Alerts alerts() const;

    // A step towards a promotion has failed. The node is in doubt until a check that begins after now has ended.
    void doubt() { doubted_at_ = clock_.now(); }
    bool is_in_doubt() const { return doubted_at_.has_value(); }

  private:
    void start(boost::asio::awaitable<void> check);
    boost::asio::awaitable<void> check_node(View view);
    boost::asio::awaitable<void> check_files();
    boost::asio::awaitable<void> check_quickly(Role role);
    boost::asio::awaitable<void> check_relations();
    boost::asio::awaitable<void> store_damage(bool is_damaged);
    boost::asio::awaitable<void> find_exit_error();
    boost::asio::awaitable<void> compare_libraries();
    boost::asio::awaitable<void> find_replay_error();

    boost::asio::any_io_executor executor_;
    const config::Config& config_;
    const Clock& clock_;
    monitor::Observer& observer_;
    server::DataDirectory& data_;
    boost::asio::cancellation_signal cancel_;
    bool running_ = false, stopped_ = false;

    BootTime steady_since_, due_at_{}, host_checked_at_{}, log_due_at_{}, down_at_{};
    std::string configuration_time_;  // of the server, at the last check
    std::optional<HostAudit> host_;
    CheckResults suspected_;  // by the last check
    Alerts of_node_, of_files_;
    std::optional<std::string> replay_error_;  // of a standby that a restart has not cured
    std::string exit_error_;
    std::string library_difference_, libraries_checked_for_;  // the latter is a configuration time
    BootTime libraries_due_at_{};
    QuickCheck quick_;
    bool is_problem_confirmed_ = false;  // that of `quick_`, by two checks in a row
    BootTime quick_due_at_{};
    std::size_t most_wal_senders_ = 0;                      // of any node
    std::string missing_relation_, relations_checked_for_;  // the latter is a QuickCheck::relation_stamp
    BootTime relations_not_before_{}, failed_at_{}, marker_due_at_{};
    std::optional<bool> is_marked_damaged_;
    std::optional<BootTime> doubted_at_;
};

}  // namespace pgcm::agent
