#include "node/pooler/keeper.hpp"

#include <fmt/format.h>

#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "node/child_call.hpp"
#include "node/disk_writer.hpp"
#include "node/pooler/checks.hpp"
#include "os/files.hpp"

namespace pgcm::node {
namespace {

namespace asio = boost::asio;

constexpr milliseconds pooler_poll_on_primary = 250ms, pooler_poll_on_standby = 1s, pooler_poll_when_unsettled = 100ms;
// How long the agent of a standby waits for that of the primary.
constexpr milliseconds standby_repoint_delay = 2s;
constexpr milliseconds abandoned_pause_timeout = 3s;
// Clients wait no longer than this for a switchover or a restart that hangs.
constexpr milliseconds longest_pause = 8s;
// While the pooler's entries stay the same, after a check that passed and after one that failed.
constexpr milliseconds pooler_check_period = 60s, pooler_recheck_period = 5s;
constexpr milliseconds agreement_write_timeout = 2s;

std::string agreement_path(const config::Config& config, const config::Pooler& pooler) {
    return config.state_dir + "/" + file_stem_of(pooler_address(pooler)) + ".pooler";
}

bool is_local_standby(const View& view) {
    const auto* local = view.local_node();
    return local != nullptr && accepts_as(Role::standby, *local);
}

asio::awaitable<void> resume_poolers(std::shared_ptr<PoolerPause> pause) {
    co_await pause->resume();
}

}  // namespace

PoolerKeeper::PoolerKeeper(const asio::any_io_executor& executor, const config::Config& config, const Clock& clock,
                           Log& log)
    : executor_(executor), config_(config), clock_(clock), log_(log) {}

PoolerKeeper::Tended& PoolerKeeper::add(const config::Pooler& configured) {
    auto& pooler = poolers_.emplace_back(executor_, config_, configured);
    if (const auto stored = pgcm::read_file(agreement_path(config_, configured)))
        pooler.stored_agreement = stored->value_or("");
    return pooler;
}

void PoolerKeeper::start() {
    const auto ended = [this](const std::exception_ptr& thrown) {
        if (thrown && !stopped_) std::rethrow_exception(thrown);
    };
    for (const auto& configured : config_.poolers) {
        auto& pooler = add(configured);
        asio::co_spawn(executor_, poll(pooler), asio::bind_cancellation_slot(pooler.cancel.slot(), ended));
    }
}

asio::awaitable<void> PoolerKeeper::tend_once(View view) {
    route_ = failover::client_route(view, config_.policy);
    is_standby_ = is_local_standby(view);
    for (const auto& configured : config_.poolers) co_await store_agreement(add(configured));
    if (!is_primary()) co_return;

    track_primary(*view.find(route_->primary));
    for (auto& pooler : poolers_) {
        pooler.wrong_since = BootTime{};  // no later confirmation will come than that of this view
        const auto outcome = co_await tend(pooler);
        record(pooler, outcome);
        co_await store_agreement(pooler);
        if (!outcome) pooler.failing_since = clock_.now() - alert_delay;  // there is no second attempt
    }
}

void PoolerKeeper::stop() {
    stopped_ = true;
    pause_.reset();
    for (auto& pooler : poolers_) pooler.cancel.emit(asio::cancellation_type::terminal);
}

void PoolerKeeper::wake() {
    for (auto& pooler : poolers_) {
        pooler.is_due = true;
        pooler.timer.cancel();
    }
}

void PoolerKeeper::observe(const View& view) {
    if (poolers_.empty()) return;
    track_passive_nodes(view);
    is_standby_ = is_local_standby(view);
    const auto before = std::exchange(route_, failover::client_route(view, config_.policy));

    if (route_ && resume_after_ && route_->seen_at >= *resume_after_) {
        // Another primary's agent resumes the poolers itself, after it has repointed them.
        if (is_primary() && pause_) asio::co_spawn(executor_, resume_poolers(pause_), asio::detached);
        pause_.reset();
        resume_after_.reset();
    }

    if (route_) track_primary(*view.find(route_->primary));
    const bool is_same = before && route_ && before->primary == route_->primary;
    if (is_same || (!before && !route_)) return;
    for (auto& pooler : poolers_) pooler.wrong_since.reset();
    wake();
}

// A former primary that has lost sight of its successor is no new primary, and may not take the poolers as one.
void PoolerKeeper::track_primary(const Observation& primary) {
    const std::pair present{primary.node, primary.timeline};
    const auto previous = std::exchange(last_primary_, present);
    if (previous == present) return;

    if (config_.policy.quorum == Quorum::any)
        agreement_ = fmt::format("{} {} {}\n", primary.node.str(), primary.system_identifier.value_or(0),
                                 to_string(primary.timeline.value_or(Timeline{})));
    for (auto& pooler : poolers_) {
        pooler.agreed = !agreement_.empty() && pooler.stored_agreement == agreement_;
        if (previous.first != NodeName{} && previous.first != present.first) pooler.may_have_stale_connections = true;
    }
}

// A standby stores none: its next promotion is a new one, even if that reuses the number of a timeline.
asio::awaitable<void> PoolerKeeper::store_agreement(Tended& pooler) {
    if (!is_standby_ && !(is_primary() && pooler.agreed)) co_return;
    const auto agreement = is_standby_ ? std::string{} : agreement_;
    if (std::exchange(pooler.stored_agreement, agreement) == agreement) co_return;

    const auto path = agreement_path(config_, pooler.console.pooler());
    const auto store = [&] { return write_durably(path, agreement).transform([] { return std::string{}; }); };
    const auto stored = co_await call_in_child("", store, agreement_write_timeout);
    if (!stored && !stopped_) log_.say(Level::warning, "pooler", stored.error().what);
}

void PoolerKeeper::track_passive_nodes(const View& view) {
    for (const auto& node : view.copies) {
        if (!config_.policy.is_passive(node.node)) continue;
        const bool is_standby = accepts_as(Role::standby, node);
        if (is_standby || may_have_taken_over_.contains(node.node)) may_have_taken_over_[node.node] = !is_standby;
    }
}

// Only the agents of a site that has taken over point a pooler at a node that is passive here.
Result<void> PoolerKeeper::check_no_takeover(const Tended& pooler, const PoolerState& state) const {
    for (const auto& [node, may_lead] : may_have_taken_over_)
        if (may_lead && !state.nodes.empty() && state.route == client_address(*config_.find(node)))
            return fail(fmt::format("pooler {} points at {}, whose site may have taken over",
                                    pooler.console.pooler().name.str(), node.str()),
                        "if it has, stop this site; otherwise restart that pooler");
    return {};
}

asio::awaitable<Result<void>> PoolerKeeper::pause() {
    if (poolers_.empty()) co_return Result<void>{};
    resume_after_.reset();
    const auto pause = std::make_shared<PoolerPause>(executor_, config_);
    pause_ = pause;

    const auto began = clock_.now();
    // A fence cancels the caller, but the sessions of the pause must come to their end first.
    auto paused = co_await asio::co_spawn(executor_, pause->begin(longest_pause),
                                          asio::bind_cancellation_slot(asio::cancellation_slot{}, asio::use_awaitable));
    if (paused)
        log_.say(Level::info, "pooler", "paused the poolers", {{"took_ms", to_ms(clock_.now() - began).count()}});
    if (!paused) pause_.reset();
    co_return paused;
}

void PoolerKeeper::resume_with_next_primary() {
    if (pause_ && !resume_after_) resume_after_ = clock_.now();
}

std::optional<std::string> PoolerKeeper::problem(milliseconds duration) const {
    for (const auto& pooler : poolers_)
        if (pooler.failing_since && clock_.now() >= *pooler.failing_since + duration) return pooler.failure;
    return std::nullopt;
}

std::optional<NodeName> PoolerKeeper::pooler_without_local_file() const {
    for (const auto& pooler : poolers_)
        if (pooler.lacks_local_file) return pooler.console.pooler().name;
    return std::nullopt;
}

asio::awaitable<void> PoolerKeeper::poll(Tended& pooler) {
    while (!stopped_) {
        pooler.is_due = false;
        const auto outcome = co_await tend(pooler);
        record(pooler, outcome);
        co_await store_agreement(pooler);
        if (pooler.is_due) continue;

        auto interval = is_primary() ? pooler_poll_on_primary : pooler_poll_on_standby;
        if (outcome && (pooler.wrong_since || pooler.holder_seen_at)) interval = pooler_poll_when_unsettled;
        pooler.timer.expires_after(interval);
        boost::system::error_code woken;
        co_await pooler.timer.async_wait(asio::redirect_error(asio::use_awaitable, woken));
    }
}

void PoolerKeeper::record(Tended& pooler, const Result<void>& outcome) {
    if (outcome) {
        pooler.failing_since.reset();
        pooler.failure.clear();
        return;
    }
    if (!pooler.failing_since) pooler.failing_since = clock_.now();
    if (std::exchange(pooler.failure, outcome.error().what) != outcome.error().what && !stopped_)
        log_.say(Level::warning, "pooler", pooler.failure, {{"hint", outcome.error().hint}});
}

PoolerKeeper::Task PoolerKeeper::tend(Tended& pooler) {
    const auto state = co_await pooler.console.state();
    if (!state) co_return fail(state.error());
    // A pooler without node entries was restarted, and has not been taken over by another primary.
    if (state->nodes.empty()) pooler.agreed = false;
    if (!state->nodes.empty() && config_.local)
        pooler.lacks_local_file = !std::ranges::contains(state->nodes, client_address(*config_.find(*config_.local)));

    const bool is_right =
        route_ && state->route == client_address(*config_.find(route_->primary)) && !state->nodes.empty();
    if (is_right) pooler.agreed = true;
    if (is_right || !route_)
        pooler.wrong_since.reset();
    else if (!pooler.wrong_since)
        pooler.wrong_since = clock_.now();

    if (auto is_ours = check_no_takeover(pooler, *state); !is_ours) co_return is_ours;
    Result<void> done;
    if (may_repoint(pooler)) {
        done = co_await repoint(pooler, *state, route_->primary);
        if (done) co_return done;
    }
    // Even a pooler that could not be repointed must not stay paused.
    if (state->paused_by_pgcm || state->is_killing) {
        auto ended = co_await end_abandoned_pause(pooler, *state);
        if (done) done = std::move(ended);
    } else {
        pooler.holder_seen_at.reset();
        // Whoever repointed it may have died or failed before the KILL.
        if (is_right && is_primary() && pooler.may_have_stale_connections)
            done = co_await kill_stale_connections(pooler);
    }
    if (done) done = check_not_left(pooler, *state);
    if (!done || state->nodes.empty()) co_return done;
    if (!is_primary() || state->paused_by_pgcm) co_return check_pooler_files(*state, pooler.console.pooler(), config_);
    co_return co_await check(pooler, *state);
}

// It resolves names and opens sessions, which is too much for each poll.
PoolerKeeper::Task PoolerKeeper::check(Tended& pooler, PoolerState state) {
    const auto period = pooler.check_result ? pooler_check_period : pooler_recheck_period;
    if (state != pooler.checked_state || clock_.now() >= pooler.checked_at + period) {
        auto result = co_await check_pooler(pooler.console, state, config_, StrayEntries::all);
        pooler.check_result = std::move(result);
        pooler.checked_state = std::move(state);
        pooler.checked_at = clock_.now();
    }
    co_return pooler.check_result;
}

// If the pooler has left this agent's primary, another agent may know of a newer one.
bool PoolerKeeper::may_repoint(const Tended& pooler) const {
    if (!route_ || !pooler.wrong_since) return false;
    if (is_primary()) return !pooler.agreed || route_->confirmed_at > *pooler.wrong_since;
    return route_->confirmed_at > *pooler.wrong_since + standby_repoint_delay;
}

// Error: the pooler has left this primary, which nobody confirms.
Result<void> PoolerKeeper::check_not_left(const Tended& pooler, const PoolerState& state) const {
    if (!is_primary() || !pooler.wrong_since || clock_.now() < *pooler.wrong_since + alert_delay) return {};
    return fail(fmt::format("pooler {} points at another node, {}:{}, which may have been promoted",
                            pooler.console.pooler().name.str(), state.route.host, state.route.port),
                "if that node is no primary, restart the pooler");
}

PoolerKeeper::Task PoolerKeeper::kill_stale_connections(Tended& pooler) {
    const auto done = co_await pooler.console.kill_stale_connections();
    pooler.may_have_stale_connections = !done;
    co_return done;
}

PoolerKeeper::Task PoolerKeeper::repoint(Tended& pooler, PoolerState state, NodeName primary) {
    auto& console = pooler.console;
    const auto address = client_address(*config_.find(primary));
    auto done = co_await console.repoint(address);
    if (!done) co_return done;
    pooler.wrong_since.reset();
    if (route_ && route_->primary == primary) pooler.agreed = true;
    if (state.route == address) co_return done;

    // KILL is refused during a pause. After a pause that completed, there is no connection to kill.
    if (state.paused_by_pgcm) done = co_await console.resume();
    if (done && state.is_killing) done = co_await console.finish_killing();
    if (done) done = co_await kill_stale_connections(pooler);
    if (!done) co_return done;

    pooler.holder_seen_at.reset();
    log_.say(Level::info, "pooler", fmt::format("pointed pooler {} at {}", console.pooler().name.str(), primary.str()));
    co_return done;
}

PoolerKeeper::Task PoolerKeeper::end_abandoned_pause(Tended& pooler, PoolerState state) {
    const auto activity = co_await pooler.console.holder_activity();
    if (!activity) co_return fail(activity.error());
    const bool is_alive = !activity->empty() && *activity != pooler.holder_activity;
    pooler.holder_activity = *activity;
    if (is_alive || !pooler.holder_seen_at) pooler.holder_seen_at = clock_.now();

    // Without a primary, waiting a little longer spares the clients an error.
    const bool can_serve =
        state.paused_by_pgcm && activity->empty() && is_primary() && route_->seen_at > *pooler.holder_seen_at;
    if (!can_serve && clock_.now() < *pooler.holder_seen_at + abandoned_pause_timeout) co_return Result<void>{};

    log_.say(Level::warning, "pooler",
             fmt::format("resuming pooler {}: whoever paused it is gone", pooler.console.pooler().name.str()));
    pooler.holder_seen_at.reset();
    if (state.paused_by_pgcm) co_return co_await pooler.console.resume();
    co_return co_await pooler.console.finish_killing();
}

}  // namespace pgcm::node
