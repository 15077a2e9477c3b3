#include "monitor/login_check.hpp"

#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/co_spawn.hpp>
#include "server/local_server.hpp"
#include "server/server_connection.hpp"

namespace pgcm::monitor {
namespace {

// A reload of the server causes a test too. Each node's own agent tests all else that can fail there.
constexpr milliseconds witness_login_period = 10s, node_login_period = 60s, login_retry = 1s;
constexpr milliseconds login_check_timeout = 5s;

}  // namespace

void LoginCheck::observe(const View& view) {
    for (const auto& node : config_.nodes)
        if (node.name != config_.local && node.is_voter() && is_due(*view.find(node.name), node_login_period))
            begin(tests_[node.name], config_.reach(node));
    for (const auto& witness : config_.witnesses)
        if (!witness.passive && is_due(*view.find_voter(witness.name), witness_login_period))
            begin(tests_[witness.name], config_.reach(witness));
}

bool LoginCheck::is_due(const Observation& voter, milliseconds period) {
    auto& tests = tests_[voter.node];
    if (tests.is_running || voter.reach == Reach::unknown) return false;

    const auto loaded = observer_.prober().configuration_time(voter.node);
    // Its probe has just logged in, or has yet to.
    if (loaded.empty() || tests.configuration_time.empty()) {
        tests.configuration_time = loaded;
        tests.ended_at = clock_.now();
        tests.failures = 0;
    }
    const bool is_urgent = tests.failures > 0 || tests.configuration_time != loaded;
    if (voter.reach != Reach::accepting || clock_.now() < tests.ended_at + (is_urgent ? login_retry : period))
        return false;
    tests.configuration_time = loaded;
    return true;
}

void LoginCheck::begin(Tests& tests, postgres::Conninfo conninfo) {
    tests.is_running = true;
    const auto ended = [this, &tests](const std::exception_ptr& /*cancelled*/, bool was_admitted) {
        tests.is_running = false;
        tests.ended_at = is_stopped_ ? BootTime{} : clock_.now();  // the next agent repeats a cancelled test
        if (!is_stopped_) tests.failures = was_admitted ? 0 : tests.failures + 1;
    };
    asio::co_spawn(executor_, log_in(std::move(conninfo)), asio::bind_cancellation_slot(tests.cancel.slot(), ended));
}

asio::awaitable<bool> LoginCheck::log_in(postgres::Conninfo conninfo) {
    co_await server::pause_for(login_retry / 2);  // a reload may be a step of a switchover, which goes first
    postgres::Session session(executor_, observer_.resolver());
    conninfo.set("application_name", "pgcm login");
    const auto opened = co_await server::log_in(session, std::move(conninfo), login_check_timeout);
    co_return opened.has_value();
}

std::map<NodeName, LoginHistory> LoginCheck::history() const {
    return {tests_.begin(), tests_.end()};
}

void LoginCheck::continue_from(const std::map<NodeName, LoginHistory>& history) {
    // A new voter may have been probed by the same session for long, and is tested at once.
    const LoginHistory untested{"unknown", {}, 0};
    for (const auto& voter : config_.policy.voter_names()) {
        const auto known = history.find(voter);
        static_cast<LoginHistory&>(tests_[voter]) = known != history.end() ? known->second : untested;
    }
}

void LoginCheck::stop() {
    is_stopped_ = true;
    for (auto& [voter, tests] : tests_)
        if (tests.is_running) tests.cancel.emit(asio::cancellation_type::terminal);
}

std::set<NodeName> LoginCheck::rejecting() const {
    std::set<NodeName> voters;
    for (const auto& [voter, tests] : tests_)
        if (tests.failures > 1) voters.insert(voter);
    return voters;
}

}  // namespace pgcm::monitor
