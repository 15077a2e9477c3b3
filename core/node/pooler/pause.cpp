#include "node/pooler/pause.hpp"

#include <fmt/format.h>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/this_coro.hpp>

#include "monitor/observer.hpp"
#include "node/pooler/checks.hpp"
#include "os/clock.hpp"
#include "output/units.hpp"
#include "server/local_server.hpp"

namespace pgcm::node {
namespace {

constexpr milliseconds pause_heartbeat_interval = 200ms;
constexpr milliseconds route_poll_interval = 50ms;
constexpr milliseconds login_poll_interval = 10ms;

// The loss of a passive site must not block the planned work of the active one.
asio::awaitable<bool> can_do_without(PoolerConsole& console, const config::Config& config) {
    if (!config.is_passive_site(console.pooler().site)) co_return false;
    const auto state = co_await console.state();
    co_return !state;
}

asio::awaitable<Result<PoolerState>> usable_state(PoolerConsole& console, const config::Config& config) {
    auto state = co_await console.state();
    if (!state) co_return fail(ErrorCode::refused, state.error().what, state.error().hint);
    if (const auto complete = check_pooler_files(*state, console.pooler(), config); !complete)
        co_return fail(complete.error());
    co_return state;
}

// PAUSE makes a login in progress fail, for which the pool refuses clients after the pause (FACTS.md 49). Nobody is
// held meanwhile. An error of the console is left to the PAUSE.
asio::awaitable<void> wait_for_server_logins(PoolerConsole& console, milliseconds timeout) {
    const SystemClock clock;
    for (const auto deadline = clock.now() + timeout; clock.now() < deadline;) {
        const auto is_logging_in = co_await console.is_logging_in();
        if (!is_logging_in.value_or(false)) co_return;
        co_await server::pause_for(login_poll_interval);
    }
}

asio::awaitable<Error> drain_failure(PoolerConsole& console, milliseconds timeout) {
    const auto sessions = co_await console.busy_sessions();
    const auto mode = co_await console.setting("pool_mode");
    auto what =
        fmt::format("pooler {} did not pause within {}", console.pooler().name.str(), output::duration(timeout));
    if (sessions && !sessions->empty()) what += ", because of the session with " + *sessions;
    if (mode == "session")
        what +=
            "; with pool_mode = session, a client keeps its server until it disconnects, so disconnect it or use "
            "transaction pooling";
    co_return Error{ErrorCode::refused, what + "; nothing was changed",
                    "retry when that transaction has ended, or raise timing.drain_timeout"};
}

}  // namespace

asio::awaitable<Result<void>> check_poolers(const config::Config& config) {
    const auto executor = co_await asio::this_coro::executor;
    for (const auto& pooler : config.poolers) {
        PoolerConsole console{executor, config, pooler};
        if (co_await can_do_without(console, config)) continue;
        const auto state = co_await usable_state(console, config);
        if (!state) co_return fail(state.error());
        auto follows = co_await check_pooler(console, *state, config, StrayEntries::on_primary);
        if (!follows) co_return follows;
    }
    co_return Result<void>{};
}

asio::awaitable<Result<void>> wait_for_poolers(const config::Config& config, NodeName primary, milliseconds timeout) {
    const auto executor = co_await asio::this_coro::executor;
    const SystemClock clock;
    const auto deadline = clock.now() + timeout;
    for (const auto& pooler : config.poolers) {
        PoolerConsole console{executor, config, pooler};
        if (co_await can_do_without(console, config)) continue;
        for (;;) {
            const auto state = co_await console.state();
            if (state && state->route == client_address(*config.find(primary))) break;
            if (clock.now() >= deadline)
                co_return fail(ErrorCode::timeout,
                               fmt::format("{} is primary, but pooler {} {}", primary.str(), pooler.name.str(),
                                           state ? "does not point at it" : "does not answer"),
                               "`pgcm status` has the cause; the agents keep trying");
            co_await server::pause_for(route_poll_interval);
        }
    }
    co_return Result<void>{};
}

// PAUSE occupies its session until it completes, so the heartbeat has another one.
struct PoolerPause::Member {
    Member(const asio::any_io_executor& executor, const config::Config& config, const config::Pooler& pooler)
        : console(executor, config, pooler), holder(executor, config, pooler, pause_holder_session) {}

    PoolerConsole console, holder;
    Result<void> outcome;
    bool was_marked = false;  // by an earlier pause
    bool is_paused = false;
    bool is_held = true;
};

PoolerPause::PoolerPause(asio::any_io_executor executor, const config::Config& config)
    : executor_(std::move(executor)), config_(config) {}

PoolerPause::~PoolerPause() {
    for (const auto& member : members_) member->is_held = false;
}

asio::awaitable<void> PoolerPause::connect(std::shared_ptr<Member> member, const config::Config& config) {
    const auto state = co_await usable_state(member->console, config);
    if (!state) {
        member->outcome = fail(state.error());
        co_return;
    }
    member->was_marked = state->paused_by_pgcm;
    member->outcome = co_await member->holder.heartbeat();
}

asio::awaitable<void> PoolerPause::drain(std::shared_ptr<Member> member, milliseconds timeout) {
    auto& [console, holder, outcome, was_marked, is_paused, is_held] = *member;
    if (was_marked) outcome = co_await console.resume();
    if (outcome) outcome = co_await console.mark_paused();
    if (!outcome) co_return;

    co_await wait_for_server_logins(console, timeout);
    is_paused = true;
    outcome = co_await console.pause(timeout);
    if (outcome) co_return;
    if (outcome.error().code == ErrorCode::timeout) {
        auto failure = co_await drain_failure(console, timeout);
        outcome = fail(std::move(failure));
        co_return;
    }
    // The operator has paused it, and must be the one to resume it.
    is_paused = false;
    (void)co_await console.unmark_paused();
}

asio::awaitable<void> PoolerPause::hold(std::shared_ptr<Member> member, milliseconds limit) {
    const SystemClock clock;
    for (const auto deadline = clock.now() + limit; member->is_held && clock.now() < deadline;) {
        (void)co_await member->holder.heartbeat();
        co_await server::pause_for(pause_heartbeat_interval);
    }
    if (member->is_held) co_await release(member);
}

asio::awaitable<void> PoolerPause::release(std::shared_ptr<Member> member) {
    member->is_held = false;
    if (std::exchange(member->is_paused, false)) (void)co_await member->console.resume();
}

asio::awaitable<void> PoolerPause::pause_all(milliseconds limit) {
    std::vector<asio::awaitable<void>> tasks;
    for (const auto& member : members_) {
        if (!member->outcome) continue;
        asio::co_spawn(executor_, hold(member, config_.drain_timeout + limit), asio::detached);
        tasks.push_back(drain(member, config_.drain_timeout));
    }
    co_await monitor::side_by_side(std::move(tasks));
}

asio::awaitable<Result<void>> PoolerPause::begin(milliseconds limit) {
    const auto first_failure = [this]() -> Result<void> {
        for (const auto& member : members_)
            if (const auto& outcome = member->outcome; !outcome)
                return fail(ErrorCode::refused, outcome.error().what, outcome.error().hint);
        return {};
    };
    for (const auto& pooler : config_.poolers) {
        const auto member = std::make_shared<Member>(executor_, config_, pooler);
        if (co_await can_do_without(member->console, config_)) continue;
        members_.push_back(member);
        co_await connect(member, config_);
    }
    if (first_failure()) co_await pause_all(limit);

    auto outcome = first_failure();
    if (!outcome) co_await resume();
    co_return outcome;
}

asio::awaitable<void> PoolerPause::begin_anyway() {
    std::vector<asio::awaitable<void>> tasks;
    for (const auto& pooler : config_.poolers) {
        members_.push_back(std::make_shared<Member>(executor_, config_, pooler));
        tasks.push_back(connect(members_.back(), config_));
    }
    co_await monitor::side_by_side(std::move(tasks));
    co_await pause_all(config_.command_timeout);
}

asio::awaitable<void> PoolerPause::resume() {
    std::vector<asio::awaitable<void>> tasks;
    for (const auto& member : members_) tasks.push_back(release(member));
    co_await monitor::side_by_side(std::move(tasks));
}

}  // namespace pgcm::node
