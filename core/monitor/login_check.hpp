#pragma once
// Whether the other voters would admit this agent again. Its probes keep their sessions, but a failover needs new ones.
#include <boost/asio/cancellation_signal.hpp>
#include <set>
#include "monitor/observer.hpp"

namespace pgcm::monitor {

// Of the tests of one voter.
struct LoginHistory {
    std::string configuration_time;  // of the server, at the last one
    BootTime ended_at;
    int failures = 0;  // in a row
};

class LoginCheck {
  public:
    // The references outlive it.
    LoginCheck(asio::any_io_executor executor, const config::Config& config, const Clock& clock, Observer& observer)
        : executor_(std::move(executor)), config_(config), clock_(clock), observer_(observer) {}

    // To be called with each view. Begins the tests that are due, and returns at once.
    void observe(const View& view);
    void stop();
    // Those that answer the probes, but have failed two logins in a row.
    std::set<NodeName> rejecting() const;

    // A probe that goes on with the session of the last agent proves no login, so that agent's tests continue.
    std::map<NodeName, LoginHistory> history() const;
    void continue_from(const std::map<NodeName, LoginHistory>& history);

  private:
    struct Tests : LoginHistory {
        bool is_running = false;
        asio::cancellation_signal cancel;
    };
    bool is_due(const Observation& voter, milliseconds period);
    void begin(Tests& tests, postgres::Conninfo conninfo);
    asio::awaitable<bool> log_in(postgres::Conninfo conninfo);

    asio::any_io_executor executor_;
    const config::Config& config_;
    const Clock& clock_;
    Observer& observer_;
    std::map<NodeName, Tests> tests_;
    bool is_stopped_ = false;
};

}  // namespace pgcm::monitor
