// Restarts a server through its agent, without costing the primary its lease.
#include "commands/restart.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/this_coro.hpp>

#include "commands/cluster_wait.hpp"
#include "model/request_expiry.hpp"
#include "monitor/observer.hpp"
#include "operation/preconditions.hpp"
#include "operation/request.hpp"
#include "postgres/role_settings.hpp"
#include "server/alter_system.hpp"

namespace pgcm::commands {
namespace {

constexpr milliseconds restart_poll_interval = 500ms;

// While the primary's server stops and starts, its lease rests on the other voters. The lock of a voter that has just
// returned is still free or in its lock delay: without it, a restart of a few seconds would end in a fence.
bool other_votes_count(const View& view, const Policy& policy, const NodeName& primary) {
    int reachable = 0;
    int counting = 0;
    for (const auto* voter : view.voters()) {
        if (voter->node == primary || voter->reach != Reach::accepting) continue;
        ++reachable;
        if (voter->vote && voter->vote->holder == primary && !voter->vote->ripens) ++counting;
    }
    return counting >= std::min(reachable, majority_of(policy.voters()));
}

asio::awaitable<Result<void>> wait_for_votes(const config::Config& config, NodeName primary) {
    if (config.policy.quorum != Quorum::majority) co_return Result<void>{};
    const std::function condition = [&](const View& view) { return other_votes_count(view, config.policy, primary); };
    const bool counted = co_await probe_until(config, config.command_timeout + config.policy.lease_ttl, condition);
    if (counted) co_return Result<void>{};
    co_return fail(ErrorCode::timeout,
                   fmt::format("cannot restart the primary {}: too few other votes count for its lease", primary.str()),
                   "pgcm status");
}

// The primary stores one request at a time.
asio::awaitable<Result<void>> wait_for_other_request(operation::AgentRequest& stored, const View& view,
                                                     milliseconds timeout) {
    const SystemClock clock;
    for (const auto deadline = clock.now() + timeout; clock.now() < deadline;) {
        const auto request = co_await stored.read();
        if (!request) co_return fail(request.error());
        const auto other = postgres::parse_rebuild(*request);
        if (!other || !stands(*other, view)) co_return Result<void>{};
        co_await server::pause_for(restart_poll_interval);
    }
    co_return fail(ErrorCode::busy, "another rebuild or restart is in progress", "retry when it has finished");
}

// An agent declines if its server would not start again, and the primary's also if the poolers cannot be paused.
asio::awaitable<Result<operation::AgentRequest::State>> poll_restart(operation::AgentRequest& stored,
                                                                     server::ServerConnection& target,
                                                                     std::string started_before) {
    using enum operation::AgentRequest::State;
    const auto facts = co_await server::facts_of(target);
    target.session().close();
    if (!facts) co_return pending;
    if (facts->started != started_before) co_return taken;

    const auto answer = co_await stored.read();
    if (auto declined = postgres::parse_declined(answer.value_or(""))) co_return fail(std::move(*declined));
    co_return pending;
}

// A restart ends the streams of the server's standbys as well as its own, and may move the primary role.
std::vector<std::string> not_resumed(const View& before, const View& now, const Policy& policy) {
    std::vector<std::string> names;
    for (const auto* server : before.servers())
        if (is_replicating(*server, before, policy) && !is_replicating(*now.find(server->node), now, policy))
            names.push_back(server->node.str());
    return names;
}

}  // namespace

Result<void> CancellationWatch::check(const View& view) {
    constexpr milliseconds usual_restart = 10s;
    const bool is_up = view.find(awaited_)->reach == Reach::accepting;
    down_since_ = is_up ? std::nullopt : std::optional{down_since_.value_or(view.at)};

    const auto primary = operation::require_primary(view);
    const bool is_cancelled = primary && (*primary)->planned && !(*primary)->planned->can_go_back;
    if (!is_cancelled || view.at < down_since_.value_or(view.at) + usual_restart) return {};
    return fail(ErrorCode::interrupted, "cancelled while " + awaited_.str() + " is down", "pgcm status");
}

bool is_replicating(const Observation& server, const View& view, const Policy& policy) {
    if (server.reach != Reach::accepting) return false;
    if (server.role == Role::primary) return true;

    // A delayed standby connects only when it has replayed the WAL that it has.
    if (policy.find(server.node)->delay > 0ms && !server.waits_for_wal) return true;
    return std::ranges::any_of(view.servers(), [&](const Observation* source) {
        return source->reach == Reach::accepting && streams(server, *source, policy);
    });
}

Result<NodeName> primary_for_restart(const View& view, const NodeName& node) {
    const auto primary = operation::require_primary(view);
    if (!primary) return fail(primary.error());
    auto ready = operation::check_agent_can_act(view, node);
    if (!ready) ready.error().what.insert(0, "cannot restart " + node.str() + ": ");
    return ready.transform([&] { return (*primary)->node; });
}

asio::awaitable<Result<void>> restart_server(const config::Config& config, postgres::Resolver& resolver, NodeName node,
                                             NodeName primary) {
    const auto executor = co_await asio::this_coro::executor;
    const SystemClock clock;
    monitor::Observer observer(executor, config, clock);
    co_await observer.look(false);
    const auto cluster_before = observer.view();

    server::ServerConnection target{executor, resolver, config.reach(*config.find(node)), node.str(),
                                    config.command_timeout};
    const auto before = co_await server::facts_of(target);
    if (!before) co_return fail(before.error());
    const auto pending = co_await server::waiting_settings(target);
    if (!pending) co_return fail(pending.error());
    if (node == primary) (void)co_await target.ask("CHECKPOINT");  // shortens the shutdown
    target.session().close();

    server::ServerConnection requests{executor, resolver, config.reach(*config.find(primary)), primary.str(),
                                      config.command_timeout};
    operation::AgentRequest stored{requests, postgres::rebuild_setting};
    auto ready = co_await wait_for_other_request(stored, cluster_before, config.command_timeout);
    // The agent of a standby checks the votes itself.
    if (ready && node == primary) ready = co_await wait_for_votes(config, primary);
    if (!ready) co_return ready;

    const RebuildRequest request{node, operation::user_and_host(), std::chrono::floor<milliseconds>(clock.wall()),
                                 true};
    std::string text = postgres::rebuild_text(request);
    ready = co_await stored.submit(std::move(text));
    if (!ready) co_return ready;

    const auto hint = "on " + node.str() + ": journalctl -u pgcm-watch";
    const auto deadline = clock.now() + config.command_timeout + config.policy.primary_start_timeout;
    CancellationWatch cancellation{node};
    const operation::AgentRequest::Poll poll = [&]() -> asio::awaitable<Result<operation::AgentRequest::State>> {
        if (clock.now() >= deadline)
            co_return fail(ErrorCode::timeout, "the restart of " + node.str() + " timed out", hint);
        auto state = co_await poll_restart(stored, target, before->started);
        requests.session().close();  // the restart would end it
        if (node == primary || state != operation::AgentRequest::State::pending) co_return state;

        co_await observer.prober().look_once(false);
        co_return cancellation.check(observer.view()).and_then([&] { return state; });
    };
    ready = co_await stored.await(restart_poll_interval, poll);
    if (!ready) co_return ready;

    co_await wait_for_alerts_to_clear(config, cluster_before);
    co_return co_await verify_new_settings(target, *pending);
}

asio::awaitable<Result<void>> verify_new_settings(server::ServerConnection& restarted, server::Parameters before) {
    const auto reverted = co_await server::settings_taken_back(restarted, std::move(before));
    if (!reverted) co_return fail(reverted.error());
    if (reverted->empty()) co_return Result<void>{};
    co_return fail(fmt::format("{} did not start with the new value of {}, and runs with the previous one",
                               restarted.called(), *reverted),
                   "on " + restarted.called() + ": journalctl -u pgcm-watch");
}

asio::awaitable<Result<void>> wait_for_replication(const config::Config& config, const View& before) {
    std::vector<std::string> awaited;
    const std::function condition = [&](const View& view) {
        awaited = not_resumed(before, view, config.policy);
        return awaited.empty();
    };
    const bool resumed = co_await probe_until(config, config.command_timeout, condition);
    if (resumed) co_return Result<void>{};
    co_return fail(
        ErrorCode::timeout,
        fmt::format("streaming replication did not resume on {} after the restart", fmt::join(awaited, ", ")),
        "pgcm status; on that host: pgcm history");
}

}  // namespace pgcm::commands
