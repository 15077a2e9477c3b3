#pragma once
// Keeps pgcm's block in the local pg_hba.conf equal to the membership, and erases an expired invitation. It changes no
// file without that block, and ends at once in a cluster on which `pgcm init` never ran. Its loop also drives the
// AdminService and the SecretKeeper, so that no two of them write a file at the same time.
#include <boost/asio/cancellation_signal.hpp>
#include <boost/asio/steady_timer.hpp>

#include "agent/admin/service.hpp"
#include "monitor/observer.hpp"
#include "node/admission.hpp"
#include "node/log.hpp"

namespace pgcm::agent {

class HbaUpdater {
  public:
    // The references outlive it.
    HbaUpdater(const boost::asio::any_io_executor& executor, const config::Config& config, monitor::Observer& observer,
               const Clock& clock, node::Log& log, node::WorkerLauncher* workers);

    void start();  // needs a local node
    void stop();
    // Also these hosts, to which members are moving.
    void admit(node::NodeHosts hosts) { new_hosts_ = std::move(hosts); }
    // Adds from which addresses this host connects to the other members, and the state of a rotation.
    std::string with_report(std::string status_message) const;

  private:
    template <class T>
    using Task = boost::asio::awaitable<T>;

    Task<void> poll();
    Task<bool> was_set_up_by_init();
    Task<void> connect(postgres::Conninfo conninfo);
    Task<void> update();
    Task<void> update_privileges();
    Task<void> refresh_admin_key();
    Task<void> store(std::string changes, bool as_superuser);
    Task<bool> apply(node::HbaBlock block);
    // Both are empty after a failure, which they log.
    Task<std::optional<postgres::Table>> query(std::string sql);
    Task<std::optional<std::string>> in_child(std::function<Result<std::string>()> function);
    Task<void> sleep();
    void warn(const Error& error);

    const config::Config& config_;
    const monitor::Observer& observer_;
    const Clock& clock_;
    node::Log& log_;
    node::WorkerLauncher* workers_;  // may be null
    postgres::Session session_;
    SecretKeeper secrets_;
    AdminService admin_;
    boost::asio::steady_timer timer_;
    boost::asio::cancellation_signal cancel_;
    BootTime started_at_, applied_at_{};
    node::HbaBlock applied_;
    node::NodeHosts peer_addresses_;  // of the other members, as last resolved
    node::NodeHosts new_hosts_;
    std::set<std::string> source_addresses_;
    node::NodeHosts member_sources_;  // of all members; they stay admitted while a member's agent is out of reach
    std::string admin_key_;           // empty: this host has none
    BootTime key_due_at_{}, protection_due_at_{};
    std::optional<BootTime> privileges_due_at_ = BootTime{};  // empty: they are those of this release
    std::string last_warning_;
    bool has_schema_ = false, has_admin_schema_ = false;
    bool stopped_ = false;
};

}  // namespace pgcm::agent
