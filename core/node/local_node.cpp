#include "node/local_node.hpp"

#include <fmt/format.h>

#include <boost/uuid/random_generator.hpp>
#include <boost/uuid/uuid_io.hpp>
#include <random>

#include "failover/decide.hpp"
#include "failover/manual_checks.hpp"
#include "failover/promises.hpp"
#include "failover/repair.hpp"
#include "failover/sites.hpp"
#include "failover/standby_repair.hpp"
#include "failover/stuck_server.hpp"
#include "failover/sync_record.hpp"
#include "model/assert.hpp"
#include "model/operation_kind.hpp"
#include "node/child_call.hpp"
#include "node/damage.hpp"
#include "node/lost_wal.hpp"
#include "os/files.hpp"
#include "postgres/lock_keys.hpp"
#include "postgres/role_settings.hpp"
#include "server/alter_system.hpp"
#include "server/data_directory/test_start.hpp"
#include "server/lost_node.hpp"
#include "server/synchronous_commit.hpp"

namespace pgcm::node {
namespace {

// How long a look at the data directory may take before the disk counts as stalled.
constexpr milliseconds inspection_patience = 5s;

const config::Node& own_node(const config::Config& config) {
    const auto* node = config.local ? config.find(*config.local) : nullptr;
    PGCM_ASSERT(node != nullptr);
    return *node;
}

// "done: stop, pg_rewind, start"; what was skipped is left out.
std::string summary(const OperationReport& report) {
    std::string steps;
    for (const auto& step : report.steps)
        if (step.state == StepState::done || step.state == StepState::planned)
            steps += (steps.empty() ? "" : ", ") + step.name;
    return (report.dry_run ? "would do: " : "done: ") + (steps.empty() ? "nothing was left to do" : steps);
}

class LocalExecutor final : public ActionExecutor {
  public:
    LocalExecutor(LocalNode& local_node, postgres::Resolver& resolver, bool dry_run)
        : local_node_(local_node), config_(local_node.config()), resolver_(resolver), dry_run_(dry_run) {}

    asio::awaitable<Result<std::string>> perform(Action action, View view) override {
        auto site = local_node_.site(resolver_);
        site.is_lost = is_lost;
        const bool starts = action.kind == ActionKind::start || action.kind == ActionKind::start_as_standby;
        if (!starts) before_restart_.clear();  // a later start has nothing to do with that restart
        switch (action.kind) {
            // Nobody follows before its WAL was compared: a standby is started alone, and then told to follow.
            case ActionKind::start:
                if (view.host && view.host->directory_role == DataDirectoryRole::standby)
                    co_return co_await start(site, false);
                if (auto whole = co_await check_no_wal_is_lost(config_, view, site); !whole)
                    co_return fail(whole.error());
                co_return co_await start(site, true);
            case ActionKind::start_as_standby: co_return co_await start(site, false);
            case ActionKind::promote: co_return co_await promote(site, view, false);
            case ActionKind::mark: co_return co_await promote(site, view, true);
            case ActionKind::fence: co_return fail("a fence has its own times");
            case ActionKind::detach: co_return co_await detach(site, action);
            case ActionKind::adopt: {
                server::AdoptRequest request{*action.node, reach(*action.node), config_.find(site.node)->conninfo,
                                             slot_name(config_.server.slot, *action.node), action.value};
                co_return told(co_await adopt(site, std::move(request)));
            }
            case ActionKind::follow: co_return co_await follow(site, action, view);
            case ActionKind::rejoin:
                if (action.value == failover::asked_anew) co_return co_await rebuild(site, *action.node, view);
                co_return co_await rejoin(site, *action.node, view, action.value);
            case ActionKind::set_sync_names:
            case ActionKind::set_retry_interval:
            case ActionKind::set_replay_delay:
            case ActionKind::set_standby_slots: {
                const bool ends_alone = failover::ends_committing_alone(action, view, local_node_.config().policy);
                co_return co_await alter_system(site, action, ends_alone);
            }
            case ActionKind::verify_sync: co_return co_await verify_sync(site, action);
            case ActionKind::give_way: co_return co_await stop(site);
            case ActionKind::stop:
                if (action.value == failover::orphaned_backends) co_return co_await kill_orphans(site);
                co_return co_await stop(site);
            case ActionKind::restart: co_return co_await restart(site, view);
            case ActionKind::sync_slots:
                if (dry_run_) co_return "would copy the logical slots of the primary";
                co_return co_await server::sync_slots(site, action.value);
            case ActionKind::switchover: co_return co_await switch_over(site, *action.node, view);
            case ActionKind::decline_switchover: {
                if (dry_run_) co_return "would answer the request for a switchover: " + action.value;
                auto answer = *view.find(site.node)->switchover;
                answer.declined = action.value;
                co_return co_await keep(site, postgres::switchover_setting, postgres::switchover_text(answer),
                                        "declined: " + action.value);
            }
            case ActionKind::end_pause:
                if (dry_run_) co_return "would end the pause";
                co_return co_await keep(site, postgres::pause_setting, "", "the pause is over");
        }
        co_return fail("there is no such action");
    }

    asio::awaitable<Result<std::string>> fence(failover::GuardTimes times) override {
        if (dry_run_) co_return "would stop the local server";
        auto site = local_node_.site(resolver_);
        const auto give_up_at = std::max(times.kill_at, local_node_.data().clock().now()) + site.command_timeout;
        const auto stopped = co_await site.server.fence(times.immediate_at, times.kill_at, give_up_at);
        if (!stopped) co_return fail(stopped.error());
        co_return "no process of the local server is left";
    }

    // The node has come through; what may be left are old directories, slots and a checkpoint.
    asio::awaitable<Result<std::string>> finish(View view) override {
        const auto left = co_await local_node_.data().read_operation();
        if (!left) co_return fail(left.error());
        if (!left->has_value() || dry_run_) co_return "nothing was left to do";
        const std::string operation = left->value().operation;
        const bool serves = accepts_as(Role::primary, *view.find(*view.local));
        auto site = local_node_.site(resolver_);
        if (operation == "promote" && serves) co_return co_await promote(site, view, false);
        if (operation == "rejoin" && !serves)
            if (auto discarded = co_await local_node_.data().discard_old(false); !discarded)
                co_return fail(discarded.error());
        if (auto removed = co_await local_node_.data().remove_operation(); !removed) co_return fail(removed.error());
        co_return "an interrupted operation is marked as ended: " + operation;
    }

  private:
    static Result<std::string> told(const Result<OperationReport>& report) {
        if (!report) return fail(report.error());
        return summary(*report);
    }

    postgres::Conninfo reach(const NodeName& name) const { return config_.reach(*config_.find(name)); }

    // A recovery may fail before the server is seen to listen, and always does with a command that waits for it. Only
    // the log tells that from an error in the configuration, which other data would not cure.
    static asio::awaitable<Result<int>> start_once(server::LocalServer& server, bool as_is, milliseconds timeout) {
        const auto earlier_failure = co_await server.data().startup_failure();
        auto started = co_await server.start(as_is, timeout);
        if (started || started.error().code != ErrorCode::failed) co_return started;

        const auto failure = co_await server.data().startup_failure();
        if (!failure.empty() && failure != earlier_failure) started.error().code = ErrorCode::no_recovery;
        co_return started;
    }

    asio::awaitable<Result<std::string>> start(server::Site& site, bool as_is) {
        if (dry_run_) co_return "would start the local server";
        const auto before = std::exchange(before_restart_, {});
        auto started = co_await start_once(site.server, as_is, site.command_timeout);
        std::string remark;
        const bool has_exited =
            !started && (started.error().code == ErrorCode::failed || started.error().code == ErrorCode::no_recovery);
        if (has_exited && !before.empty()) {
            const auto set = co_await local_node_.data().set_parameters(before);
            if (!set) co_return fail(started.error());
            remark = " with its settings from before, for with the new ones it does not start: " + started.error().what;
            started = co_await start_once(site.server, as_is, site.command_timeout);
        }
        if (!started) co_return fail(started.error());
        co_return fmt::format("started{}, postmaster pid {}", remark, *started);
    }

    asio::awaitable<Result<std::string>> follow(server::Site& site, const Action& action, const View& view) {
        server::FollowRequest request{*action.node, reach(*action.node), local_node_.own_slot(),
                                      local_node_.peer_slots(false), false};
        const auto* there = view.find(*action.node);
        if (there != nullptr) {
            request.slot_exists = std::ranges::contains(there->idle_slots, request.slot);
            request.round_trip = to_ms(there->took);
        }
        if (action.value == failover::has_no_less) co_return told(co_await server::turn_to(site, std::move(request)));
        request.of_candidate = there != nullptr && accepts_as(Role::standby, *there);
        if (action.value == failover::before_login)
            co_return told(co_await server::follow_before_login(site, std::move(request)));
        const auto* before = upstream_of(*view.find(site.node), config_.policy);
        if (config_.policy.find_copy(site.node) != nullptr) {
            request.relays = request.of_candidate;
            if (before != nullptr && before->name != *action.node) request.former = reach(before->name);
        }
        co_return told(co_await server::follow(site, std::move(request)));
    }

    // Without a login, only a restart proves that the stream has ended.
    asio::awaitable<Result<std::string>> detach(server::Site& site, const Action& action) {
        if (action.value != failover::before_login) co_return told(co_await server::detach(site));
        if (auto stopped = co_await stop(site); !stopped) co_return stopped;
        co_return co_await start(site, false);
    }

    // In a fast shutdown the standbys receive all WAL. A sick host may not come to its end.
    asio::awaitable<Result<std::string>> stop(server::Site& site) {
        if (dry_run_) co_return "would stop the local server";
        const auto patience = std::min<milliseconds>(site.command_timeout, 15s);
        const auto stopped = co_await site.server.stop(server::StopMode::fast, patience);
        if (!stopped) co_return fail(stopped.error());
        co_return "the local server is stopped";
    }

    // The next start is a crash recovery anyway, and a busy backend may not react to another signal.
    asio::awaitable<Result<std::string>> kill_orphans(server::Site& site) {
        if (dry_run_) co_return "would kill the backends of the dead postmaster";
        const auto now = local_node_.data().clock().now();
        const auto killed = co_await site.server.fence(now, now, now + site.command_timeout);
        if (!killed) co_return fail(killed.error());
        co_return "no process of the local server is left";
    }

    // Without votes only the word of the old primary keeps two from serving. Our server may not have replayed the
    // request.
    std::string handover_to_this_node(const View& view) const {
        if (config_.policy.quorum != Quorum::any) return "";
        for (const auto& node : view.nodes) {
            const auto& asked = node.switchover;
            const bool counts = asked && asked->to == *view.local && asked->declined.empty();
            if (counts && failover::handed_over(view, *asked)) return handover_session(asked->id);
        }
        return "";
    }

    asio::awaitable<Result<std::string>> promote(server::Site& site, const View& view, bool only_mark) {
        server::PromoteRequest request{local_node_.peer_slots(true),  lease.may_promote,           promotion_id(),
                                       lease.term ? lease.term() : 0, handover_to_this_node(view), only_mark};
        request.connection = local_node_.warm_connection().take();
        auto report = told(co_await server::promote(site, std::move(request)));

        // The request was meant for a standby. A restart would stop the writes again, and a rebuild would apply once
        // this node stepped down.
        const auto& rebuild = view.local_node()->rebuild;
        if (report && !dry_run_ && rebuild && rebuild->node == site.node && !(only_mark && rebuild->restarts)) {
            const auto why = fmt::format("{} became the primary before it was {}", site.node.str(),
                                         rebuild->restarts ? "restarted" : "rebuilt");
            std::string answer = postgres::declined_text({ErrorCode::failed, why, "see `pgcm status`"});
            (void)co_await keep(site, postgres::rebuild_setting, std::move(answer), "");
        }
        co_return report;
    }

    // To spare the primary: a standby that streams from it, copies first.
    std::optional<postgres::Conninfo> copied_standby(const View& view) const {
        if (auto nearby = local_node_.standby_in_passive_site(view)) return nearby;
        if (config_.server.source == CloneSource::primary) return std::nullopt;
        const auto serving = primaries(view, cluster_system(view));
        std::optional<postgres::Conninfo> found;
        for (const auto* node : view.servers())
            if (serving.size() == 1 && node->node != view.local && accepts_as(Role::standby, *node) &&
                streams(*node, *serving.front(), config_.policy))
                found = reach(node->node);
        return found;
    }

    asio::awaitable<Result<std::string>> rejoin(server::Site& site, NodeName to, const View& view, std::string cause) {
        const bool for_want_of_wal = cause == failover::wal_is_missing;
        if (for_want_of_wal) {
            const auto survey = co_await local_node_.data().survey();
            if (!survey) co_return fail(survey.error());
            // The archive may close the gap; follow() then recreates the slot.
            if (survey->restore_command) {
                server::FollowRequest again{to, reach(to), local_node_.own_slot(), local_node_.peer_slots(false),
                                            false};
                const auto followed = co_await server::follow(site, std::move(again));
                if (followed || followed.error().code != ErrorCode::parted) co_return told(followed);
            }
        }
        const auto* local = view.find(site.node);
        const bool serves = local != nullptr && accepts_as(Role::primary, *local);
        server::RejoinRequest request{to,
                                      reach(to),
                                      local_node_.own_slot(),
                                      server::Method::automatic,
                                      local_node_.peer_slots(false),
                                      serves            ? "two primaries"
                                      : for_want_of_wal ? "the primary lacks WAL that this standby needs"
                                                        : "a former primary, or a standby with diverged WAL",
                                      local_node_.rebuild_lock(lease.spares_vote),
                                      copied_standby(view)};
        request.after_conflict = serves || cause == failover::lost_conflict;
        request.notes_acknowledged = true;
        request.keeps_commits = cause == failover::unless_it_has_commits;
        const bool is_failed_standby = local != nullptr && local->reach != Reach::accepting && view.host &&
                                       !view.host->rewinding && view.host->directory_role == DataDirectoryRole::standby;
        request.keeps_old_data = is_failed_standby && !failover::has_current_standby(view, config_.policy);
        co_await allow_for_damage(config_, view, request, cause.empty());
        if (cause == failover::standby_fails) request.why = "a standby that a restart has not cured";
        if (local != nullptr) request.wal_term = failover::term_of(*local);
        const auto* source = view.find(to);
        if (local != nullptr && source != nullptr && local->role == Role::standby)
            request.is_behind_fork = local->timeline < source->timeline && diverged(*local, *source) == false;
        if (cause == failover::from_standby && source != nullptr) {
            request.accepts_standby = true;
            request.standby_timeline = source->timeline;
            request.rebuild_lock.reset();  // there is no primary that needs this vote
        }
        co_return told(co_await server::rejoin(site, std::move(request)));
    }

    // The request ends after a failure too, or a copy that cannot succeed would be repeated for ever.
    asio::awaitable<Result<std::string>> rebuild(server::Site& site, NodeName to, const View& view) {
        server::RejoinRequest request{to,
                                      reach(to),
                                      local_node_.own_slot(),
                                      server::Method::clone,
                                      local_node_.peer_slots(false),
                                      "requested by the operator",
                                      local_node_.rebuild_lock(lease.spares_vote),
                                      copied_standby(view)};
        co_await allow_for_damage(config_, view, request);
        // This session shows that the work has begun, also with a method that does not connect to the primary.
        server::ServerConnection primary{co_await asio::this_coro::executor, resolver_,
                                         reach(to).set("application_name", clone_session(site.node)), to.str(),
                                         site.command_timeout};
        if (!dry_run_) (void)co_await primary.ask("SELECT 1");
        co_await local_node_.forget_failed_rejoin();

        auto report = told(co_await server::rejoin(site, std::move(request)));
        if (dry_run_ || (!report && report.error().code == ErrorCode::interrupted)) co_return report;
        primary.session().close();  // it may have been lost during the clone
        // The old data directory may be started again, which the command could not tell from a new clone.
        std::string outcome = report ? "" : postgres::declined_text(report.error());
        const auto kept = co_await server::keep_role_setting(primary, postgres::rebuild_setting, std::move(outcome));
        if (report && !kept) co_return fail(kept.error());
        co_return report;
    }

    asio::awaitable<Result<std::string>> switch_over(server::Site& site, NodeName to, const View& view) {
        // Any other switchover may be meant to get away from a broken server.
        const auto& planned = view.find(site.node)->planned;
        if (planned && planned->kind == name_of(OperationKind::rolling_restart) && !dry_run_) {
            const auto startable = co_await check_next_start();
            if (!startable) co_return fail(startable.error());

            server::ServerConnection local{co_await asio::this_coro::executor, site};
            auto waiting = co_await server::waiting_settings(local);
            if (waiting) before_restart_ = std::move(*waiting);
        }

        const auto& asked = *view.find(site.node)->switchover;
        const auto& clock = local_node_.data().clock();
        server::HandOverRequest request{to,
                                        reach(to),
                                        asked.id,
                                        failover::switchover_patience(config_.policy),
                                        failover::promotion_patience(config_.policy),
                                        [this, &clock, until = asked.until] {
                                            return clock.wall() < until && (!lease.may_promote || lease.may_promote());
                                        },
                                        [this, to] {
                                            if (lease.hand_over) lease.hand_over(to);
                                        },
                                        lease.hands_over,
                                        lease.may_promote,
                                        local_node_.own_slot(),
                                        local_node_.peer_slots(false),
                                        lease.cascading ? lease.cascading(view) : std::vector<NodeName>{}};
        if (lease.needed_agents) request.agents = lease.needed_agents(view, to);
        if (poolers != nullptr) request.pause_clients = [this] { return poolers->pause(); };
        co_return told(co_await server::hand_over(site, std::move(request)));
    }

    asio::awaitable<Result<std::string>> keep(server::Site& site, std::string_view setting, std::string text,
                                              std::string done) {
        server::ServerConnection local{co_await asio::this_coro::executor, resolver_, site.local, "the local server",
                                       site.command_timeout};
        const auto kept = co_await server::keep_role_setting(local, setting, std::move(text));
        if (!kept) co_return fail(kept.error());
        co_return done;
    }

    // A test that cannot be made is no obstacle.
    asio::awaitable<Result<void>> check_next_start() {
        const auto test = [this] { return server::test_start(config_.server, config_.state_dir); };
        const auto error = co_await call_in_child(config_.server.run_as, test);
        if (!error || error->empty()) co_return Result<void>{};
        co_return fail(ErrorCode::refused,
                       fmt::format("the server of {} would not start again: {}", config_.local->str(), *error),
                       "correct that, and repeat the command");
    }

    // The request is taken back first: it asks for one restart. The rules start the server again.
    asio::awaitable<Result<std::string>> restart(server::Site& site, const View& view) {
        if (dry_run_) co_return "would stop the local server, and start it again";
        const auto serving = primaries(view, cluster_system(view));
        if (serving.size() != 1) co_return fail(ErrorCode::refused, "there is not exactly one primary");
        server::ServerConnection primary{co_await asio::this_coro::executor, resolver_, reach(serving.front()->node),
                                         serving.front()->node.str(), site.command_timeout};
        auto ready = co_await check_next_start();
        if (ready && poolers != nullptr && serving.front()->node == site.node) ready = co_await poolers->pause();
        std::string answer = ready ? "" : postgres::declined_text(ready.error());
        auto answering = server::keep_role_setting(primary, postgres::rebuild_setting, std::move(answer));
        const auto kept = co_await server::unless_lost(site, serving.front()->node, std::move(answering));
        if (!kept) co_return fail(kept.error());
        if (!ready) co_return "declined: " + ready.error().what;
        primary.session().close();
        server::ServerConnection local{co_await asio::this_coro::executor, site};
        auto waiting = co_await server::waiting_settings(local);
        local.session().close();
        // No client waits for a standby, so its restartpoint may take as long as it makes progress.
        const auto mode = serving.front()->node == site.node ? server::StopMode::fast : server::StopMode::clean;
        const auto stopped = co_await site.server.stop(mode, site.command_timeout);
        if (!stopped) co_return fail(stopped.error());
        if (waiting) before_restart_ = std::move(*waiting);
        co_return "the local server is stopped, and will be started";
    }

    asio::awaitable<Result<std::string>> verify_sync(server::Site& site, Action action) const {
        if (dry_run_) co_return "would test a commit";
        const auto verified = co_await server::verify_sync(site, *action.node, action.value);
        if (!verified) co_return fail(verified.error());
        co_return action.node->str() + " has every commit";
    }

    asio::awaitable<Result<std::string>> alter_system(server::Site& site, Action action, bool ends_alone) {
        const std::string setting = action.kind == ActionKind::set_sync_names      ? "synchronous_standby_names"
                                    : action.kind == ActionKind::set_replay_delay  ? "recovery_min_apply_delay"
                                    : action.kind == ActionKind::set_standby_slots ? "synchronized_standby_slots"
                                                                                   : "wal_retrieve_retry_interval";
        if (dry_run_) co_return "would set " + setting + " to '" + action.value + "'";
        if (ends_alone)
            if (const auto alone = co_await server::verify_commits_alone(site); !alone) co_return fail(alone.error());

        postgres::Session session(co_await asio::this_coro::executor, resolver_);
        const auto opened = co_await server::log_in(session, site.local, site.command_timeout);
        const bool is_full = !opened && opened.error().sqlstate == postgres::too_many_connections;
        if (is_full && action.kind == ActionKind::set_sync_names) {
            const auto written = co_await server::set_without_login(site, setting, action.value);
            if (!written) co_return fail(written.error());
            co_return setting + " is now '" + action.value + "' in the file, because the server is full";
        }
        if (!opened) co_return fail(postgres::to_error(opened.error(), "could not log in to the local server"));
        Result<void> set;
        if (action.kind == ActionKind::set_sync_names)
            set = co_await server::set_synchronous_standby_names(session, action.value, site.command_timeout);
        else if (action.kind == ActionKind::set_retry_interval)
            set = co_await server::set_retry_interval(session, site.command_timeout);
        else
            set = co_await server::set_parameter(session, setting, action.value, site.command_timeout);
        if (!set) co_return fail(set.error());
        if (action.kind == ActionKind::set_sync_names && !action.value.empty())
            co_await server::prompt_standbys(session);
        co_return setting + " is now '" + action.value + "'";
    }

    LocalNode& local_node_;
    const config::Config& config_;
    postgres::Resolver& resolver_;
    bool dry_run_;
    server::Parameters before_restart_;  // the present values of those that are to change by it
};

}  // namespace

std::string promotion_id() {
    std::random_device random;
    return boost::uuids::to_string(boost::uuids::basic_random_generator<std::random_device>{random}());
}

asio::awaitable<Result<bool>> LocalNode::finish_swap() {
    if (dry_run_) co_return false;
    co_return co_await data_.finish_swap();
}

asio::awaitable<void> LocalNode::forget_failed_rejoin() {
    if (dry_run_) co_return;
    const auto last = co_await data_.read_operation();
    if (!last || !*last || (*last)->step != failed_step) co_return;
    if ((*last)->has_all_commits) {
        (void)co_await data_.remove_operation();
        co_return;
    }

    // The file keeps the data of a backup from being elected.
    auto kept = **last;
    kept.attempts = 0;
    kept.why.clear();
    (void)co_await data_.write_operation(std::move(kept));
}

std::optional<server::RebuildLock> LocalNode::rebuild_lock(std::function<bool()> spares_vote) const {
    if (config_.policy.quorum != Quorum::majority) return std::nullopt;
    return server::RebuildLock{postgres::lock_keys(config_.cluster).turn_class, std::move(spares_vote)};
}

LocalNode::LocalNode(const config::Config& config, const Clock& clock, bool dry_run, Progress progress)
    : config_(config),
      dry_run_(dry_run),
      progress_(std::move(progress)),
      data_(config.server, config.state_dir, clock, config.command_timeout),
      server_(data_, server::placeholders_for(config.server, *config.local, {})) {}

asio::awaitable<LocalHost> LocalNode::inspect() {
    const bool was_recovering = server_.is_recovering_for_start();
    LocalHost host;
    if (auto seen = co_await data_.inspect(inspection_patience))
        host = std::move(*seen);
    else
        host.message = seen.error().what;
    if (was_recovering || server_.is_recovering_for_start()) {  // as a running primary it would be fenced
        host.process = Process::unknown;
        host.message = "crash recovery runs in single-user mode";
    }
    const bool out_of_sight =
        host.directory_role == DataDirectoryRole::empty || host.directory_role == DataDirectoryRole::unknown;
    // A server in a container shows neither processes nor directory here: the configured command speaks for it. It
    // counts as a former primary, which is only started where no primary is in view, and rejoins otherwise.
    if (!config_.server.commands.status.empty() && out_of_sight && !host.disk_stalled && !host.rewinding) {
        const auto process = co_await server_.status(config_.command_timeout);
        if (process) {
            host.process = *process;
            host.directory_role = DataDirectoryRole::primary;
        } else {
            host.message = process.error().what;
        }
    }
    co_return host;
}

asio::awaitable<Result<server::DiskUse>> LocalNode::try_disk() {
    if (dry_run_) co_return fail(ErrorCode::refused, "a dry run writes nothing");
    co_return co_await data_.try_disk(inspection_patience);
}

bool LocalNode::gone(int postmaster) const {
    const bool ended = !start_ticks(postmaster) || is_zombie(postmaster);
    return ended && server_is_gone(data_.directory());
}

std::string LocalNode::own_slot() const {
    return slot_name(config_.server.slot, own_node(config_).name);
}

std::vector<std::string> LocalNode::peer_slots(bool as_primary) const {
    // A slot that is dropped and created again has lost the WAL of a node that is down.
    if (!as_primary && agent_keeps_slots_) return {};

    std::vector<std::string> slots;
    for (const auto& node : config_.nodes) {
        const bool follows_us = node.follows == config_.local->str();
        const bool wanted = as_primary ? node.follows.empty() || follows_us : !follows_us;
        if (wanted && node.name != *config_.local && !config_.server.slot.empty())
            slots.push_back(slot_name(config_.server.slot, node.name));
    }
    return slots;
}

std::optional<postgres::Conninfo> LocalNode::standby_in_passive_site(const View& view) const {
    const auto& own = own_node(config_);
    const auto serving = primaries(view, cluster_system(view));
    if (!own.passive || serving.size() != 1) return std::nullopt;

    for (const auto& node : config_.nodes) {
        const auto* seen = view.find(node.name);
        if (node.name == own.name || node.site != own.site || node.delay > 0ms || seen == nullptr) continue;
        if (accepts_as(Role::standby, *seen) && streams(*seen, *serving.front(), config_.policy))
            return config_.reach(node);
    }
    return std::nullopt;
}

server::Site LocalNode::site(postgres::Resolver& resolver) {
    const auto& node = own_node(config_);
    server::Site site{
        node.name, server_, resolver, config_.reach(node), config_.command_timeout, config_.policy.follow_check_after,
        progress_, dry_run_};
    archive_keeper_.equip(site);
    return site;
}

std::unique_ptr<ActionExecutor> LocalNode::action_executor(postgres::Resolver& resolver) {
    return std::make_unique<LocalExecutor>(*this, resolver, dry_run_);
}

}  // namespace pgcm::node
