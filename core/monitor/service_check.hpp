#pragma once
// Open sessions go on when the postmaster hangs or the disk fails. So the agent tries its own server as a client would:
// by a new login, and on a primary by a local commit.
#include <boost/asio/cancellation_signal.hpp>

#include "config/config.hpp"
#include "model/view.hpp"
#include "postgres/session.hpp"

namespace pgcm::monitor {

class ServiceCheck {
  public:
    // The references outlive it.
    ServiceCheck(boost::asio::any_io_executor executor, const config::Config& config, const Clock& clock,
                 postgres::Resolver& resolver)
        : executor_(std::move(executor)), config_(config), clock_(clock), resolver_(resolver) {}

    // Begins a test if one is due, and adds the last result to the view, as LocalHost::service_fault. A login without
    // an answer also gives the local node the SQLSTATE 08001, and a system error its own. A server that waits for its
    // clients to shut down becomes rejecting.
    void update(View& view);
    // No test begins before then, unless this server or the primary is suspected.
    void postpone(BootTime until) { postponed_until_ = until; }
    // Cancels the test. After a reload, the next agent cannot renew the lease until that has ended.
    void stop();

  private:
    template <class T>
    using Task = boost::asio::awaitable<T>;
    struct Activity {
        std::string next_xid, completed_xid, flushed;
    };

    bool is_due(const View& view);
    void report(Observation& local, LocalHost& host) const;
    Task<void> test(bool is_primary, bool is_full);
    Task<postgres::Answer<void>> log_in(postgres::Session& session, bool is_full);
    Task<postgres::Answer<void>> test_commit(postgres::Session& session);
    Task<postgres::Answer<void>> test_databases(postgres::Session& session, int most);

    boost::asio::any_io_executor executor_;
    const config::Config& config_;
    const Clock& clock_;
    postgres::Resolver& resolver_;

    boost::asio::cancellation_signal cancel_;
    bool is_stopped_ = false;
    bool is_running_ = false, is_logged_in_ = false, has_progress_ = false;
    BootTime tested_at_, written_at_, databases_due_at_;
    BootTime postponed_until_;
    std::optional<Lsn> written_;
    std::optional<WallTime> server_start_;
    std::optional<Activity> activity_;
    std::optional<BootTime> pending_since_;  // no test has succeeded since
    int errors_ = 0;                         // in a row
    postgres::Failure failure_;
};

}  // namespace pgcm::monitor
