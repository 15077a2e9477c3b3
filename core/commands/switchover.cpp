#include <fmt/format.h>

#include <boost/asio/experimental/awaitable_operators.hpp>
#include <list>

#include "commands/cluster_wait.hpp"
#include "commands/commands.hpp"
#include "failover/alerts.hpp"
#include "failover/manual_checks.hpp"
#include "failover/soundness.hpp"
#include "model/sync_set.hpp"
#include "monitor/observer.hpp"
#include "node/local_node.hpp"
#include "node/state_store.hpp"
#include "operation/preconditions.hpp"
#include "operation/request.hpp"
#include "os/blocking.hpp"
#include "os/clock.hpp"
#include "output/units.hpp"
#include "output/words.hpp"
#include "postgres/role_settings.hpp"
#include "server/databases.hpp"
#include "server/prepare_switchover.hpp"
#include "server/prewarm.hpp"
#include "server/server_connection.hpp"

namespace pgcm::commands {
namespace {

constexpr auto look_interval = 5ms;
// From the shutdown on, when each query competes with the promotion.
constexpr auto outage_interval = 20ms;
// A server that hangs is not waited for while the other one may answer. Round trips are added to this.
constexpr milliseconds shortest_patience = 500ms;
// The agent of a standby repoints a pooler within 3 s if that of the primary does not.
constexpr milliseconds pooler_timeout = 10s;

class SwitchoverCommand {
  public:
    SwitchoverCommand(asio::io_context& io, const config::Config& config, const SwitchoverOptions& options)
        : io_(io), config_(config), options_(options), observer_(io.get_executor(), config, clock_) {}

    asio::awaitable<Result<CommandResult>> run() {
        co_await observer_.look(true);
        answer_.view = observer_.view();
        answer_.report = {"switchover", options_.dry_run, {}};
        if (auto chosen = choose(); !chosen) co_return fail(chosen.error());
        if (auto usable = co_await node::check_poolers(config_); !usable) co_return fail(usable.error());
        note_manual_work();
        co_await note_unlogged_tables();
        if (options_.agree && !options_.dry_run)
            if (auto agreed = options_.agree(plan()); !agreed) co_return fail(agreed.error());
        if (options_.dry_run) {
            for (; phase_ < phases().size(); ++phase_) begin_phase();
            co_return answer_;
        }
        auto done = co_await carry_out();
        if (!done) co_return fail(done.error());
        co_return answer_;
    }

  private:
    struct Phase {
        std::string name, what;
    };
    std::vector<Phase> phases() const {
        return {{"ask", fmt::format("ask {} to hand over to {}", from_.str(), to_.str())},
                {"stop", fmt::format("wait until {} stops", from_.str())},
                {"promote", fmt::format("wait until {} is primary", to_.str())},
                {"follow", fmt::format("wait until {} streams from {}", from_.str(), to_.str())}};
    }

    std::string plan() const {
        auto text = fmt::format("{} will stop, {} will be promoted, and {} will follow it. Sessions on {} are closed.",
                                from_.str(), to_.str(), from_.str(), from_.str());
        if (!config_.poolers.empty()) text += " The poolers hold their clients meanwhile.";
        for (const auto& step : answer_.report.steps) text += "\nWarning: " + step.detail;
        return text;
    }

    // What is left to a person: told in the plan, and in the report as steps that are skipped.
    void note_manual_work() {
        const auto leave = [&](const Alert& alert) {
            const auto what = "transfer replication slots to " + to_.str();
            answer_.report.steps.push_back(server::step_of("slots", what, StepState::skipped, output::words(alert)));
        };
        if (const auto alert = failover::assess_logical_slots(answer_.view, to_)) leave(*alert);
        const auto is_on_target = [&](const Alert& alert) {
            return std::ranges::any_of(answer_.view.find(to_)->slots, [&](const Slot& slot) {
                return slot.physical && std::ranges::contains(alert.facts, Fact{"slot", slot.name});
            });
        };
        for (const auto& alert : failover::assess(answer_.view, config_.policy)) {
            if (alert.code == AlertCode::slot_retains_wal && !is_on_target(alert)) leave(alert);
            if (alert.code == AlertCode::hba_differs && alert.node == to_)
                answer_.report.steps.push_back(server::step_of("pg_hba", "copy pg_hba.conf to " + to_.str(),
                                                               StepState::skipped, output::words(alert)));
        }
    }

    asio::awaitable<void> note_unlogged_tables() {
        auto primary = config_.reach(*config_.find(from_));
        const auto databases =
            co_await server::databases_with_unlogged_tables(std::move(primary), observer_.resolver());
        if (databases.empty()) co_return;
        answer_.report.steps.push_back(server::step_of("unlogged", "keep the rows of unlogged tables",
                                                       StepState::skipped,
                                                       "a switchover empties the unlogged tables in " + databases));
    }

    // No other target would help against these.
    bool concerns_cluster(const Reason& reason) const { return !reason.node || reason.node == from_; }

    // The deciding cause is the message, and the hint has the others.
    std::unexpected<Error> refusal(const std::string& what, Reasons reasons) const {
        std::stable_partition(reasons.begin(), reasons.end(),
                              [this](const Reason& reason) { return concerns_cluster(reason); });
        if (reasons.front().rule == Rule::libraries_differ)
            return fail(ErrorCode::refused, what + ": " + operation::told(reasons.front()),
                        "see `pgcm status`; to switch anyway, add --to NODE --force, and REINDEX before clients write");
        if (reasons.front().rule == Rule::not_serving || reasons.front().rule == Rule::not_routed)
            return fail(ErrorCode::refused, what + ": " + operation::told(reasons.front()),
                        "see `pgcm status`; to switch anyway, add --to NODE --force");
        const Reasons others{reasons.begin() + 1, reasons.end()};
        return fail(
            ErrorCode::refused, what + ": " + operation::told(reasons.front()),
            "resolve this first; see `pgcm status`" + (others.empty() ? "" : ". Also: " + operation::told(others)));
    }

    Reasons obstacles(const State& state, const NodeName& to) const {
        const auto& view = answer_.view;
        auto against = failover::against_switchover(view, state, config_.policy, to);
        if (against.empty() && !options_.force &&
            failover::needs_forced_switchover(*view.find(to), *view.find(from_), view))
            against.push_back(failover::reports_damage(to, view) ? Reason{Rule::not_serving, to, {}}
                                                                 : failover::defect_of(to, view));
        return against;
    }

    // What concerns the cluster, and the first obstacle of each standby. One that accepts connections is nearer to
    // taking over.
    std::unexpected<Error> no_target(const State& state) const {
        const auto what = "no standby can take over from " + from_.str();
        Reasons reasons;
        for (const auto& node : answer_.view.nodes) {
            if (node.node == from_) continue;
            for (const auto& reason : obstacles(state, node.node)) {
                const auto is_known = [&](const Reason& known) {
                    return known.node == reason.node && (known.rule == reason.rule || !concerns_cluster(reason));
                };
                if (std::ranges::none_of(reasons, is_known)) reasons.push_back(reason);
            }
        }
        if (reasons.empty()) return fail(ErrorCode::refused, what + ": there is none", "add one with `pgcm join`");

        std::stable_partition(reasons.begin(), reasons.end(),
                              [](const Reason& reason) { return reason.rule != Rule::not_accepting; });
        return refusal(what, std::move(reasons));
    }

    Result<void> choose() {
        const auto& view = answer_.view;
        const auto primary = operation::require_primary(view, "`pgcm elect` shows which standby can be promoted");
        if (!primary) return fail(primary.error());
        from_ = (*primary)->node;
        const auto state = config_.local ? node::load_state(config_.state_dir, boot_id()).state : State{};
        auto to = options_.to ? options_.to : failover::switchover_target(view, state, config_.policy);
        if (!to) return no_target(state);
        to_ = *to;
        answer_.action = "switchover to " + to_.str();
        const auto against = obstacles(state, to_);
        if (to_ == from_)
            return fail(ErrorCode::refused, answer_.action + ": " + operation::told(against),
                        "name a standby with --to NODE");
        if (!against.empty()) return refusal(answer_.action, against);
        const auto now = std::chrono::floor<milliseconds>(clock_.wall());
        request_ = {node::promotion_id(), from_, to_, *(*primary)->timeline, operation::user_and_host(), now,
                    now + options_.lasts, {}};
        return operation::check_no_switchover(view);
    }

    // Returns false in a dry run.
    bool begin_phase() {
        const auto phase = phases().at(phase_);
        phase_began_ = clock_.now();
        return step_.emplace(answer_.report, options_.progress, phase.name, phase.what).begin();
    }
    void next(const std::string& detail) {
        (void)step_->end({}, detail);
        if (++phase_ < phases().size()) begin_phase();
    }
    Error ended(Error error) { return step_->end(fail(std::move(error))).error(); }

    server::ServerConnection peer(const NodeName& node, milliseconds timeout) {
        return {io_.get_executor(), observer_.resolver(), config_.reach(*config_.find(node)), node.str(), timeout};
    }

    // Logs in where necessary. Whoever uses the connections next reports a failure.
    static asio::awaitable<void> ping_both(server::ServerConnection& one, server::ServerConnection& other) {
        using namespace asio::experimental::awaitable_operators;
        auto first = one.ask("SELECT 1");
        auto second = other.ask("SELECT 1");
        (void)co_await (std::move(first) && std::move(second));
    }

    // Enough for a query whose packet is lost once, which TCP repeats after two round trips or more.
    asio::awaitable<void> measure_patience(server::ServerConnection& one, server::ServerConnection& other) {
        co_await ping_both(one, other);
        if (!one.session().connected() || !other.session().connected()) co_return;

        const auto began = clock_.now();
        co_await ping_both(one, other);
        patience_ += 4 * std::min<milliseconds>(to_ms(clock_.now() - began), config_.policy.probe_timeout);
    }

    asio::awaitable<Result<void>> carry_out() {
        auto writer = peer(from_, config_.command_timeout);
        auto target = peer(to_, config_.command_timeout);
        co_await measure_patience(writer, target);
        auto old = peer(from_, patience_), fresh = peer(to_, patience_);
        co_await ping_both(old, fresh);
        // Of two that have looked at the same moment, the second would take the first one's request away.
        std::string lock = "SELECT pg_catalog.pg_try_advisory_lock" +
                           postgres::lock_arguments(config_.cluster, postgres::TurnLock::switchover);
        const auto alone = co_await writer.get("lock the request on", std::move(lock));
        if (!alone) co_return fail(alone.error());
        if (alone->single() != "t")
            co_return fail(ErrorCode::busy, "another switchover is under way", "retry when it has finished");
        begin_phase();
        const auto warmed = co_await warm_target();
        const auto prepared = co_await server::prepare_switchover(writer, target, to_, options_.lasts);
        if (!prepared) co_return fail(ended(prepared.error()));
        co_await wait_for_other_standbys();
        last_write_ = clock_.now();
        request_.at = std::chrono::floor<milliseconds>(clock_.wall());
        request_.until = request_.at + options_.lasts;
        std::string text = postgres::switchover_text(request_);
        operation::AgentRequest stored{writer, postgres::switchover_setting};
        if (auto submitted = co_await stored.submit(std::move(text)); !submitted)
            co_return fail(ended(submitted.error()));
        const auto until = clock_.now() + options_.lasts;
        next(warmed + (warmed.empty() || prepared->empty() ? "" : "; ") + *prepared);
        const operation::AgentRequest::Poll poll = [&] { return poll_stop(old, until); };
        if (auto gone = co_await stored.await(look_interval, poll); !gone) co_return fail(ended(gone.error()));
        writer.session().close();
        next("");
        if (auto led = co_await wait_for_primary(old, fresh, until + options_.lasts); !led)
            co_return fail(ended(led.error()));
        const bool commits = co_await wait_for_commits(fresh);
        answer_.report.outage = to_ms(clock_.now() - last_write_);
        if (auto complete = co_await verify_no_wal_lost(fresh); !complete) co_return fail(ended(complete.error()));
        next(fmt::format("writes were unavailable for {}{}", output::duration(*answer_.report.outage),
                         commits ? "" : " so far: commits still wait for a synchronous standby"));
        if (auto routed = co_await node::wait_for_poolers(config_, to_, pooler_timeout); !routed)
            co_return fail(ended(routed.error()));
        if (auto follows = co_await wait_for_follower(fresh); !follows) co_return fail(ended(follows.error()));
        co_await wait_for_alerts_to_clear(config_, answer_.view);
        next("");
        co_return Result<void>{};
    }

    // In a session of its own, which a read that hangs may leave unusable. A long --timeout is meant for replay:
    // whoever switches over may be leaving a failing host.
    asio::awaitable<std::string> warm_target() {
        constexpr milliseconds longest_warming{10'000};
        const auto duration = std::min(options_.lasts, longest_warming);
        auto primary = config_.reach(*config_.find(from_));
        auto target = peer(to_, duration);
        co_return co_await server::prewarm(std::move(primary), target, observer_.resolver(), duration);
    }

    // With sync.strict the promotion and its first commit need other standbys too. One that fails here may not be
    // among those, so that is no error.
    asio::awaitable<void> wait_for_other_standbys() {
        if (!config_.policy.sync_strict) co_return;
        for (const auto& node : answer_.view.nodes) {
            if (node.node == to_ || !accepts_as(Role::standby, node)) continue;
            auto& standby =
                others_.emplace_back(io_.get_executor(), observer_.resolver(), config_.reach(*config_.find(node.node)),
                                     node.node.str(), config_.policy.probe_timeout);
            (void)co_await server::wait_for_replay(standby, options_.lasts);
        }
    }

    // What the old primary says of the request; empty once it is no accepting primary any more.
    asio::awaitable<std::optional<std::string>> answer_of(server::ServerConnection& old) {
        const std::string sql = fmt::format(
            "SELECT pg_catalog.pg_is_in_recovery(), ({}),"
            " CASE WHEN NOT pg_catalog.pg_is_in_recovery() THEN pg_catalog.pg_current_wal_flush_lsn() END",
            postgres::read_setting(postgres::switchover_setting));
        const auto sent = clock_.now();
        const auto table = co_await old.ask(sql);
        if (!table || table->rows.empty() || table->rows[0].size() < 3 || table->rows[0][0] != "f")
            co_return std::nullopt;
        last_write_ = sent;
        last_flushed_ = parse_lsn(table->rows[0][2].value_or("")).value_or(last_flushed_);
        co_return table->rows[0][1].value_or("");
    }

    std::optional<Error> declined(const std::string& answer) const {
        const auto said = postgres::parse_switchover(answer);
        if (!said || said->id != request_.id || said->declined.empty()) return std::nullopt;
        // What was begun and came to nothing is a failure; what was not begun was refused.
        const auto code = phase_ > 1 ? ErrorCode::failed : ErrorCode::refused;
        return Error{code, fmt::format("the agent of {} declines: {}", from_.str(), said->declined),
                     from_.str() + " is still the primary; on its host: journalctl -u pgcm-watch"};
    }

    asio::awaitable<Result<operation::AgentRequest::State>> poll_stop(server::ServerConnection& old, BootTime until) {
        using enum operation::AgentRequest::State;
        const auto answer = co_await answer_of(old);
        if (!answer) co_return taken;
        if (auto no = declined(*answer)) co_return fail(std::move(*no));
        if (clock_.now() < until) co_return pending;
        co_return fail(ErrorCode::timeout,
                       fmt::format("{} did not begin within {}; the request was cancelled", from_.str(),
                                   output::duration(options_.lasts)),
                       "on its host: journalctl -u pgcm-watch");
    }

    asio::awaitable<Result<void>> wait_for_primary(server::ServerConnection& old, server::ServerConnection& fresh,
                                                   BootTime until) {
        const auto lost = clock_.now();
        std::optional<BootTime> back_since;
        for (;;) {
            const auto role = co_await fresh.ask("SELECT pg_catalog.pg_is_in_recovery()");
            if (role && role->single() == "f") co_return Result<void>{};
            // A quick change leaves no time for the old one.
            if (clock_.now() - lost > patience_) {
                const auto back = co_await answer_of(old);
                if (back && !back_since) back_since = clock_.now();
                // It says why as soon as its agent has looked around.
                if (back &&
                    (declined(*back) || clock_.now() - *back_since > 2 * config_.policy.scan_period + patience_)) {
                    operation::AgentRequest stored{old, postgres::switchover_setting};
                    co_await stored.withdraw();
                    co_return came_back(*back);
                }
            }
            if (auto third = co_await led_by_another(lost)) co_return fail(std::move(*third));
            const bool may_extend = clock_.now() >= until && clock_.now() - lost < 10 * config_.command_timeout;
            if (may_extend)
                if (co_await server::switchover_in_progress(old, fresh)) until = clock_.now() + options_.lasts;
            if (clock_.now() >= until)
                co_return fail(
                    ErrorCode::timeout,
                    fmt::format("{} was not promoted within {}", to_.str(), output::duration(clock_.now() - lost)),
                    "pgcm status; journalctl -u pgcm-watch");
            co_await server::pause_for(outage_interval);
        }
    }

    // After a hand-over that has failed, the target may still win an election. Only a strict one keeps all commits.
    asio::awaitable<Result<void>> verify_no_wal_lost(server::ServerConnection& fresh) {
        if (config_.policy.sync_strict) co_return Result<void>{};
        const auto replayed = co_await read_end_of_replay(fresh);
        if (!replayed)
            co_return fail(
                ErrorCode::timeout,
                fmt::format("{} was promoted, but does not show whether it has all WAL of {}", to_.str(), from_.str()),
                "pgcm status; pgcm history");
        if (*replayed >= last_flushed_) co_return Result<void>{};
        co_return fail(
            fmt::format("{} is primary by a failover, and may lack commits: it has the WAL of {} up to {} of {}",
                        to_.str(), from_.str(), to_string(*replayed), to_string(last_flushed_)),
            "on " + from_.str() + ": `pgcm history` shows why and, after its rejoin, whether the rest was saved");
    }

    // Of a promoted server, that is where its timeline begins.
    asio::awaitable<std::optional<Lsn>> read_end_of_replay(server::ServerConnection& fresh) {
        for (const auto until = clock_.now() + options_.lasts; clock_.now() < until;) {
            const auto answer = co_await fresh.ask("SELECT pg_catalog.pg_last_wal_replay_lsn()");
            if (answer) co_return parse_lsn(answer->single().value_or(""));
            co_await server::pause_for(outage_interval);
        }
        co_return std::nullopt;
    }

    // For clients, the outage lasts until the new primary has its synchronous standbys. False after the timeout.
    asio::awaitable<bool> wait_for_commits(server::ServerConnection& fresh) {
        const std::string sql =
            "SELECT pg_catalog.current_setting('synchronous_standby_names') FROM pg_catalog.pg_settings"
            " WHERE name = 'synchronous_commit' AND reset_val NOT IN ('off', 'local')";
        for (const auto until = clock_.now() + options_.lasts; clock_.now() < until;) {
            const auto names = co_await fresh.ask(sql);
            if (names) {
                const auto needed = read_sync_names(names->single().value_or(""));
                if (!needed) co_return true;
                const auto standbys = co_await fresh.ask(
                    "SELECT FROM pg_catalog.pg_stat_replication WHERE sync_state IN ('sync', 'quorum')");
                if (standbys && std::ssize(standbys->rows) >= needed->count) co_return true;
            }
            co_await server::pause_for(outage_interval);
        }
        co_return false;
    }

    // The others have elected a third node. Looked at once a scan_period, after a while.
    asio::awaitable<std::optional<Error>> led_by_another(BootTime since) {
        const auto now = clock_.now();
        if (now - since < 4 * patience_ || now - looked_at_ < config_.policy.scan_period) co_return std::nullopt;
        co_await observer_.prober().look_once(false);
        looked_at_ = clock_.now();
        const auto view = observer_.view();
        for (const auto& node : view.nodes)
            if (accepts_as(Role::primary, node) && node.node != from_ && node.node != to_)
                co_return Error{ErrorCode::failed,
                                fmt::format("{} took over instead of {}", node.node.str(), to_.str()),
                                "on " + to_.str() + ": journalctl -u pgcm-watch"};
        co_return std::nullopt;
    }

    Result<void> came_back(const std::string& answer) {
        if (auto no = declined(answer)) return fail(std::move(*no));
        return fail(fmt::format("{} did not take over, and {} is primary again", to_.str(), from_.str()),
                    "on " + from_.str() + " and " + to_.str() + ": journalctl -u pgcm-watch");
    }

    asio::awaitable<Result<void>> wait_for_follower(server::ServerConnection& fresh) {
        const auto until = clock_.now() + config_.policy.follow_check_after + options_.lasts;
        const std::string sql =
            "SELECT 1 FROM pg_catalog.pg_stat_replication WHERE state = 'streaming' AND application_name = " +
            postgres::Session::quote_literal(application_name(from_));
        while (clock_.now() < until) {
            const auto there = co_await fresh.ask(sql);
            if (there && there->single()) co_return Result<void>{};
            if (auto third = co_await led_by_another(phase_began_)) co_return fail(std::move(*third));
            co_await server::pause_for(outage_interval);
        }
        co_return fail(ErrorCode::timeout,
                       fmt::format("{} is primary, but {} does not stream from it yet", to_.str(), from_.str()),
                       "on " + from_.str() + ": journalctl -u pgcm-watch");
    }

    asio::io_context& io_;
    const config::Config& config_;
    const SwitchoverOptions& options_;
    SystemClock clock_;
    monitor::Observer observer_;
    std::list<server::ServerConnection> others_;  // kept open, so that no new query blocks their replay
    CommandResult answer_;
    NodeName from_, to_;
    SwitchoverRequest request_;
    std::size_t phase_ = 0;
    std::optional<server::StepRunner> step_;  // of that phase
    milliseconds patience_ = shortest_patience;
    BootTime phase_began_{}, looked_at_{};
    BootTime last_write_{};  // when the old primary was last known to accept writes
    Lsn last_flushed_;       // its WAL at that time
};

}  // namespace

Result<CommandResult> switch_over(config::Config config, const SwitchoverOptions& options) {
    asio::io_context io{1};
    SwitchoverCommand command(io, config, options);
    return block_on(io, command.run());
}

}  // namespace pgcm::commands
