#include "commands/cluster_wait.hpp"

#include <algorithm>
#include <boost/asio/this_coro.hpp>

#include "failover/alerts.hpp"
#include "monitor/observer.hpp"

namespace pgcm::commands {

asio::awaitable<bool> probe_until(const config::Config& config, milliseconds timeout,
                                  const std::function<bool(const View&)>& condition) {
    const SystemClock clock;
    const auto executor = co_await asio::this_coro::executor;
    monitor::Observer observer(executor, config, clock);
    for (const auto deadline = clock.now() + timeout; clock.now() < deadline;) {
        co_await observer.look(false);
        if (condition(observer.view())) co_return true;
        co_await server::pause_for(200ms);
    }
    co_return false;
}

asio::awaitable<void> wait_for_alerts_to_clear(const config::Config& config, const View& before) {
    const auto known = failover::assess(before, config.policy);
    const auto is_new = [&](const Alert& alert) {
        return alert.severity != Severity::notice && !std::ranges::contains(known, alert.code, &Alert::code);
    };
    const std::function cleared = [&](const View& view) {
        // A switchover needs the agents' sessions on the primary, and they reconnect only with their next probe.
        for (const auto* primary : primaries(view, cluster_system(view)))
            for (const auto& node : view.nodes)
                if (has_session(node, agent_session(node.node)) && !has_session(*primary, agent_session(node.node)))
                    return false;
        return std::ranges::none_of(failover::assess(view, config.policy), is_new);
    };
    co_await probe_until(config, 10s, cleared);
}

}  // namespace pgcm::commands
