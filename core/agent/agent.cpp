#include "agent/agent.hpp"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "failover/agent_reports.hpp"
#include "failover/alerts.hpp"
#include "failover/contact.hpp"
#include "failover/decide.hpp"
#include "failover/manual_checks.hpp"
#include "failover/membership/change_checks.hpp"
#include "failover/membership/members.hpp"
#include "failover/service.hpp"
#include "failover/switchover_cascade.hpp"
#include "failover/sync_record.hpp"
#include "model/agent_status.hpp"
#include "node/child_call.hpp"
#include "os/files.hpp"
#include "os/service_manager.hpp"

namespace pgcm::agent {
namespace {

constexpr milliseconds inventory_period = 60s;
void rethrow(const std::exception_ptr& bug) {
    if (bug) std::rethrow_exception(bug);
}

// Configurations are equal by their values, so theirs does not say which timings are set.
Policy policy_of(const config::Config& config) {
    auto policy = config.policy;
    policy.has_default_sick_after = !config.sources.given.contains("timing.sick_after");
    policy.has_default_start_timeout = !config.sources.given.contains("timing.primary_start_timeout");
    return policy;
}

// An election or hand-over that takes longer has met a problem, and needs all probes and checks again.
constexpr auto longest_usual_change = 3s;

bool has_just_lost_primary(const failover::Turn& turn) {
    return turn.state.no_primary_since >= turn.view.at - longest_usual_change;
}

bool is_primary_changing(const failover::Turn& turn) {
    const auto hands_over = [&](const Observation& node) {
        return accepts_as(Role::primary, node) && node.switchover && stands(*node.switchover, turn.view) &&
               turn.view.taken_at < node.switchover->at + longest_usual_change;
    };
    return has_just_lost_primary(turn) || std::ranges::any_of(turn.view.nodes, hands_over);
}

// The node that has this agent's promise, which may be the local one.
std::optional<NodeName> awaited_candidate(const failover::Turn& turn) {
    const auto& promise = turn.decision.promises ? turn.decision.promises : turn.decision.says.promise;
    if (!promise || !has_just_lost_primary(turn)) return std::nullopt;
    return promise->to;
}

}  // namespace

Agent::Agent(asio::io_context& io, config::Config config, AgentContext around, const RunOptions& options,
             State remembered)
    : io_(io),
      config_(std::move(config)),
      around_(std::move(around)),
      options_(options),
      observer_(io.get_executor(), config_, around_.clock, {},
                options_.for_real() ? monitor::Observer::As::agent : monitor::Observer::As::command),
      host_(
          config_, around_.clock, observer_.resolver(), [this] { return inspect(); },
          [this](int postmaster) { return local_node_->gone(postmaster); }, [this] { return local_node_->try_disk(); }),
      journal_writer_(around_.disk, around_.clock, options_.for_real() ? config_.state_dir : ""),
      failover_(policy_of(config_), std::move(remembered), around_.inherited,
                options_.acts && (options_.once || !options_.dry_run)),
      poster_(io),
      tick_(io),
      again_(io),
      host_tick_(io) {
    if (options_.routes_clients() && !options_.once && !config_.local_virtual_ip().empty())
        virtual_ip_.emplace(config_, around_.clock, around_.log);
    if (!options_.acts) return;
    if (config_.policy.has_passive_members()) site_confirmed_at_ = node::read_site_confirmation(config_.state_dir);
    local_node_.emplace(config_, around_.clock, options_.dry_run, [this](const Step& step) { report_step(step); });
    action_executor_ = local_node_->action_executor(observer_.resolver());
    action_executor_->poolers = &poolers_;
    action_executor_->is_lost = [this](const NodeName& node) {
        return failover::has_stopped_answering(observer_.prober().latest(node), failover_.state(), config_.policy,
                                               around_.clock.now());
    };
    if (failover_.lease() != nullptr) {
        lease_executor_ =
            std::make_unique<LeaseExecutor>(io, config_, around_, options_.dry_run, observer_.resolver(), failover_,
                                            [this](failover::Learned learned) { learn(std::move(learned)); });
        action_executor_->lease = {[this] { return failover_.may_promote(around_.clock.now()); },
                                   {},
                                   [this](const NodeName& to) { learn(failover::HandsOver{to}); },
                                   [this] { return failover_.hands_over(); },
                                   {}};
        action_executor_->lease.needed_agents = [this](const View& view, const NodeName& to) {
            return failover::agents_for_switchover(view, failover_.state(), config_.policy, to);
        };
        action_executor_->lease.cascading = [this](const View& view) {
            return failover::cascading_standbys(*view.local_node(), view, failover_.state(), config_.policy);
        };
    }
    action_executor_->lease.term = [this] { return failover_.promotion_term(around_.clock.now()); };
    action_executor_->lease.spares_vote = [this] {
        const auto view = look();
        return failover::spares_vote(view, failover_.state(), config_.policy) ||
               failover::keeps_vote_by_proxy(view, failover_.state(), config_.policy);
    };
    if (options_.dry_run) return;
    host_checks_.emplace(io, config_);
    if (!options_.once) {
        node_checker_.emplace(io.get_executor(), config_, around_.clock, observer_, local_node_->data());
        archive_tracker_.emplace(io.get_executor(), config_, around_.clock, observer_.resolver(), around_.disk,
                                 poster_.post(), around_.log);
    }
    hooks_ = std::make_unique<node::Hooks>(io.get_executor(), config_, around_.clock,
                                           [this](node::Level level, const std::string& text, const Facts& facts) {
                                               around_.log.say(level, "hook", text, facts);
                                           });
    hooks_->when_idle = [this] {
        if (may_stop_when_idle()) stop();
    };
    if (auto lock = FileLock::open(config_.state_dir + "/operation.lock"))
        operation_lock_ = std::move(*lock);
    else
        around_.log.say(node::Level::error, "state", lock.error().what);
}

bool Agent::local_accepts() const {
    const auto* local = config_.local ? observer_.prober().latest(*config_.local) : nullptr;
    return local == nullptr || local->reach == Reach::accepting;
}

// --- what is seen, and what comes of it

View Agent::look() {
    auto view = observer_.view(action_executor_ ? std::optional(host_.latest()) : std::nullopt);
    const bool stays = action_executor_ && scans_.period > 0ms;  // longer than one turn
    if (stays) service_check_.update(view);
    if (view.host) view.host->resumed = resumed_;
    if (view.host) view.host->site_confirmed_at = site_confirmed_at_;
    view.operation = under_way_;
    return view;
}

std::string Agent::status_message() const {
    auto message = with_virtual_ip(hba_updater_.with_report(failover_.remark()), config_.network.virtual_ip);
    if (resumed_ && knows_pause([this](const Pause& pause) { return pause.since == *resumed_; }))
        message = with_resumed(std::move(message), *resumed_);
    if (last_view_) {
        // A failed action is kept until it succeeds. The other hosts need it only as the cause of a node's trouble.
        auto alerts = own_alerts();
        const auto& local = *last_view_->local_node();
        const bool is_in_doubt = node_checker_ && node_checker_->is_in_doubt();
        if (local.role == Role::primary || (local.wal_receiver && !is_in_doubt))
            std::erase_if(alerts, [](const Alert& alert) { return alert.code == AlertCode::operation_failed; });

        // `pgcm status` calls no cluster healthy whose pooler may point at a standby.
        if (const auto problem = poolers_.problem(0ms))
            alerts.push_back({AlertCode::pooler_failed, Severity::warning, config_.local, {{"message", *problem}}});

        const bool is_archiving = local.role == Role::primary && local.archives && host_checks_;
        if (const auto window = is_archiving ? host_checks_->backup_window() : std::nullopt)
            message = with_backup_window(std::move(message), *window);
        if (host_checks_ && host_checks_->has_unsynced_files())
            message = failover::with_unsynced_files(std::move(message));
        if (is_busy_primary()) message = failover::with_busy_agent(std::move(message));
        message = failover::with_failed_logins(std::move(message), *last_view_, login_check_.rejecting());
        message = failover::with_slow_answers(std::move(message), observer_.prober().added_patience());
        message = with_hba_rejections(std::move(message), *last_view_);
        message = with_health_checkers(std::move(message), route_check_.checkers());
        message = site_lag_meter_.with_report(std::move(message));
        message = failover::with_host_alerts(std::move(message), alerts, *last_view_);
    }
    return failover::with_protocol_version(with_agent_version(std::move(message)));
}

void Agent::learn(failover::Learned learned) {
    if (stopping_) return;
    begin(step(std::move(learned)));
}

// Results that arrive together share one decision. With one each, a large cluster would keep the agent from acting.
void Agent::queue_probe_result(bool changed) {
    // A routine result causes no decision, and the next scan includes it.
    const bool is_awaited = told_.empty() || around_.clock.now() <= probes_awaited_until_;
    if (!changed && !is_awaited) return;

    if (!pending_probes_) {
        pending_probes_ = failover::NodeSeen{false};
        asio::post(io_, [this] { learn(*std::exchange(pending_probes_, std::nullopt)); });
    }
    pending_probes_->changed |= changed;
}

failover::Output Agent::step(failover::Learned learned) {
    const auto began = around_.clock.now();
    // Copying the probe results is most of the cost of a step that only renews a vote.
    const bool only_renews = std::holds_alternative<failover::VoterReplied>(learned);
    if (only_renews && last_view_ && !pending_probes_ && last_view_->host->looked_at == host_.latest().looked_at) {
        last_view_->at = began;
        last_view_->taken_at = around_.clock.wall();
    } else {
        last_view_ = look();
    }
    const failover::Input input{*last_view_, std::uniform_real_distribution<double>{}(random_), std::move(learned)};
    auto output = failover_.step(input);
    if (lease_executor_) lease_executor_->carry_out(output);
    // Nothing comes before a fence.
    if (output.begin && output.begin->kind == ActionKind::fence) {
        const failover::GuardTimes now{began, began};
        begin_fence(*output.begin, output.turn->guard.value_or(now));
        output.begin.reset();
    }
    if (output.state) write_state(*output.state);  // before the journal: a promise waits for it
    // A primary's first turns may come before another site has answered, which is no reason for an alert.
    if (output.turn && !std::ranges::contains(output.turn->view.servers(), Reach::unknown, &Observation::reach))
        publish(*output.turn);
    if (output.turn) poolers_.observe(output.turn->view);
    if (output.turn && virtual_ip_) virtual_ip_->observe(output.turn->view);
    if (output.turn && node_checker_) run_checks(*output.turn, output.begin.has_value());
    if (options_.for_real()) {
        observer_.prober().beat(heartbeat());
        if (output.turn) candidate_ = awaited_candidate(*output.turn);
        observer_.prober().await_candidate(candidate_);
        if (output.turn) host_checks_->sync_after_fsync_off(*output.turn->view.local_node(), began);
        host_checks_->refresh(began);
        observer_.prober().say(status_message());
    }
    if (output.look_now) {
        observer_.prober().kick();
        probes_awaited_until_ = around_.clock.now() + config_.policy.probe_timeout;
    }
    schedule(output.wake_at);
    if (output.turn) around_.turns.add(around_.clock.now() - began);
    return output;
}

// Of an agent that acts, and stays for longer than one turn.
void Agent::run_checks(const failover::Turn& turn, bool begins_action) {
    const auto& view = turn.view;
    // Each login of a routine check costs a server a process, while clients wait for the next primary's first commit.
    constexpr auto time_for_first_commit = 500ms;
    if (is_primary_changing(turn)) checks_postponed_until_ = view.at + time_for_first_commit;
    service_check_.postpone(checks_postponed_until_);

    route_check_.observe(view);
    site_lag_meter_.observe(view, config_.policy);
    node_checker_->observe(view, turn.state, working_ > 0 || begins_action);
    archive_tracker_->observe(view, at_work_ || begins_action);
    if (config_.server.managed) hba_restorer_.observe(view);
    if (!turn.state.no_primary_since && view.at >= checks_postponed_until_) login_check_.observe(view);

    // A planned stop is over sooner, and must not be slowed down.
    const bool is_failing = turn.state.failing_since.value_or(view.at) + 1s < view.at;
    observer_.prober().watch_commits(failover::needs_commit_evidence(turn.state) &&
                                     (is_failing || turn.state.sick_since));
    host_.suspect_disk(is_failing || !view.host->message.empty());
}

std::optional<monitor::Heartbeat> Agent::heartbeat() const {
    const auto& policy = config_.policy;
    if (!failover_.state().by_promises) return std::nullopt;
    if (!policy.sync_adaptive || !failover_.state().serving_since)
        return monitor::Heartbeat{policy.suspect_after / 5, policy.suspect_after};

    const auto limit = failover::standby_suspected_after(policy);
    return monitor::Heartbeat{limit / 5, limit, failover::other_node(*config_.local, *last_view_).node};
}

void Agent::publish(const failover::Turn& turn) {
    TurnResult result{turn.view, all_alerts(turn.view), Verdict::no_primary, turn.decision};
    result.verdict = failover::verdict(result.view, result.alerts);
    if (result.verdict == Verdict::healthy && poolers_.problem(0ms)) result.verdict = Verdict::degraded;
    // Alerts page somebody, so they may wait. The verdict does not.
    if (!options_.once) result.alerts = alert_filter_.apply(std::move(result.alerts), result.view);
    auto snapshot = seen(result, failover_.state(), config_.policy, around_.turns);
    snapshot.reads = !config_.local || config_.find(*config_.local)->takes_readers();
    if (failover_.state().has_lost_commits) snapshot.reads = false;
    for (const auto& node : config_.nodes)
        if (!node.tags.empty()) snapshot.tags[node.name] = parse_tags(node.tags).value_or(Tags{});
    // An agent that only observes may outlive the system, as in an upgrade.
    if (options_.for_real()) snapshot.known_system = failover_.state().system_identifier;
    snapshot.policy = shared_policy_;
    has_published_ = has_published_ || !awaits_lease_after_reload(turn.view);
    if (has_published_) around_.publisher.publish(std::move(snapshot));
    tell_alive();
    if (auto key = change_key(result); key != told_) {
        journal_writer_.decided({turn.view, turn.state, failover_.policy(), 0, turn.decision, turn.cause});
        tell_changes(result);
        told_ = std::move(key);
    }
    if (config_.policy.quorum == Quorum::any)
        initial_lease_ = failover::initial_lease(turn.view, turn.state, config_.policy).value_or(initial_lease_);
    tell_outage(turn.view);
    look_for_members(turn.view);
    start_planned_operation(turn.view);
    settle_interrupted_change(turn);
    start_backup_worker(turn.view);
}

// The lease is back within a few probes. Until then the health checks keep the snapshot from before the reload, which
// expires by itself.
bool Agent::awaits_lease_after_reload(const View& view) const {
    const auto& lease = view.lease;
    if (!lease || lease->valid_until || lease->slept || lease->higher_term != 0) return false;
    const auto before = around_.publisher.read();
    return http::LocalStatus{before.get(), view.at}.leads() && accepts_as(Role::primary, *view.local_node());
}

void Agent::schedule(std::optional<BootTime> at) {
    if (!at) {
        again_.cancel();
        return;
    }
    again_.expires_after(std::max<nanoseconds>(*at - around_.clock.now(), 0ns));
    again_.async_wait([this](const boost::system::error_code& error) {
        if (!error) learn(failover::WokenUp{});
    });
}

void Agent::write_state(const State& state) {
    if (!options_.for_real()) return;
    const auto done = [this, post = poster_.post()](Result<void> stored) {
        post([this, stored = std::move(stored)] {
            if (!stored && !state_lost_) around_.log.say(node::Level::error, "state", stored.error().what);
            state_lost_ = !stored;
            learn(failover::StateWritten{stored.has_value()});
        });
    };
    const bool submitted =
        around_.disk.submit([directory = config_.state_dir, text = node::state_document(state, around_.boot), done] {
            done(node::store_state(directory, text));
        });
    if (!submitted) done(fail("could not write the state file: the disk does not respond"));
}

// --- running

// Each reading of the operation's file costs a process, which must neither delay a failover nor wait for a hung disk.
// A command may have written it unnoticed, but replaces no data before it has stopped the server.
bool Agent::may_have_operation(bool was_primary) const {
    if (at_work_ || unfinished_ || under_way_) return true;
    if (was_primary || local_accepts()) return false;

    const auto& host = host_.latest();
    return host.process == Process::stopped && host.message.empty() && !host.disk_stalled;
}

// Looks at the host at its own pace, and sooner when the local server is gone.
asio::awaitable<void> Agent::keep_host_current() {
    while (!stopping_) {
        const auto before = host_.latest();
        // A primary that died tells so itself: with a lease in hand all that is to be known is that nothing is left.
        const bool was_primary = lease_executor_ && !local_accepts() && failover_.state().serving_since;
        if (!was_primary || !co_await host_.see_death(failover_.state().last_timeline))
            co_await look_at_host(!local_accepts());
        const bool got_on = may_have_operation(was_primary) && co_await look_at_operation();
        if (under_way_ && !at_work_) unfinished_ = true;  // a command's, which may never end it
        const auto& now = host_.latest();
        if (before.looked_at != now.looked_at || before.network != now.network || got_on) learn(failover::HostSeen{});
        check_for_resume();
        check_for_site_confirmation();
        check_for_moves();
        if (stopping_) co_return;
        host_tick_.expires_after(scans_.until_next(around_.clock.now()));
        boost::system::error_code ignored;
        co_await host_tick_.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
    }
}

asio::awaitable<void> Agent::watch() {
    if (action_executor_) {
        co_await look_at_host(true);
        co_await look_at_operation(config_.command_timeout);
        unfinished_ = under_way_.has_value();
        if (options_.for_real()) (void)co_await local_node_->data().claim();
    }
    // What is begun after stop() has nobody to end it, and would keep the next life waiting.
    if (stopping_) co_return;
    if (lease_executor_)
        if (auto started = lease_executor_->start(); !started) {
            around_.log.say(node::Level::error, "lease", started.error().what, {{"hint", started.error().hint}});
            co_return stop();
        }
    // On a slow network, inherited votes would run out if these logins had to wait for the first probes.
    if (lease_executor_ && !around_.inherited.votes.empty()) lease_executor_->warm_up(*config_.local);

    scans_ = {around_.clock.now(), config_.policy.scan_period};
    // Without a complete status message in its first probes, this agent would pass for one of an earlier release.
    if (options_.for_real()) observer_.prober().say(status_message());
    observer_.prober().start(
        scans_, inventory_period,
        [this](std::size_t, bool changed) {
            // A switchover inspects the data directory itself.
            const bool switches_over = failover_.state().operation == name_of(ActionKind::switchover);
            if (changed && !local_accepts() && !switches_over) host_tick_.cancel();
            queue_probe_result(changed);
        },
        [this](const std::string& bug) {
            around_.log.say(node::Level::error, "bug", "restarting a probe that ended with an exception: " + bug);
        });
    if (action_executor_) asio::co_spawn(io_, keep_host_current(), rethrow);
    if (options_.for_real() && config_.server.managed) hba_updater_.start();
    if (options_.for_real()) check_for_proposed_witness();
    if (options_.routes_clients()) poolers_.start();
    tell_ready();
    while (!stopping_) {
        tick_.expires_after(scans_.until_next(around_.clock.now()));
        boost::system::error_code ignored;
        co_await tick_.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
        learn(failover::ScanPeriodOver{});
        ticked_ = true;
        if (may_stop_when_idle()) stop();
    }
}

asio::awaitable<bool> Agent::once() {
    bool well = true;
    resumed_ = node::read_resume_marker(config_.state_dir);
    // A primary that was lost just now, or a sign that fades, is worth a second look.
    for (int looks = 0; looks < 3; ++looks) {
        co_await observer_.prober().look_once(true);
        co_await look_at_host(!local_accepts());
        auto output = step(failover::ScanPeriodOver{});
        const bool acts = output.begin.has_value();
        bool held_up = false;
        while (output.begin) {
            co_await perform(*output.begin, look());
            const auto ended = *std::exchange(ended_, std::nullopt);
            held_up = !ended.begun;
            well = well && !ended.error;
            output = step(ended);
            tell_end(ended);
        }
        well = well && !failover_.state().vetoed;
        if (held_up) continue;
        if (acts || !output.wake_at || *output.wake_at - around_.clock.now() > milliseconds{100}) break;
        asio::steady_timer pause(io_, milliseconds{100});
        co_await pause.async_wait(asio::use_awaitable);
    }
    if (options_.for_real()) co_await complete_timer_run();
    well = well && !poolers_.problem();
    if (hooks_) co_await hooks_->settled();
    stop();
    if (options_.for_real()) {
        const auto stored = node::store_state(config_.state_dir, node::state_document(failover_.state(), around_.boot));
        if (!stored) around_.log.say(node::Level::error, "state", stored.error().what);
    }
    co_return well;
}

// No agent stays to repoint the poolers, or to show by its sessions that this node takes part.
asio::awaitable<void> Agent::complete_timer_run() {
    if (!config_.poolers.empty()) {
        co_await observer_.prober().look_once(false);  // this run may have promoted the server
        co_await poolers_.tend_once(look());
    }
    if (!local_accepts()) co_return;

    const auto record = [path = config_.server.data_dir + "/" + std::string{timer_run_file},
                         status = status_message()] {
        return write_unsynced(path, status).transform([] { return std::string{}; });
    };
    const auto recorded = co_await node::call_in_child(config_.server.run_as, record);
    if (!recorded)
        around_.log.say(node::Level::warning, "state", "could not record this run: " + recorded.error().what);
}

void Agent::stop() {
    if (stopping_) return;
    stopping_ = true;
    if (lease_executor_) lease_executor_->stop(keeps_sessions_);
    if (hooks_) hooks_->stop();
    hba_updater_.stop();
    login_check_.stop();
    service_check_.stop();
    poolers_.stop();
    if (node_checker_) node_checker_->stop();
    if (archive_tracker_) archive_tracker_->stop();
    commit_poll_.cancel();
    observer_.prober().stop();
    abandon_.emit(asio::cancellation_type::terminal);
    cancel_move_check_.emit(asio::cancellation_type::terminal);
    tick_.cancel();
    again_.cancel();
    host_tick_.cancel();
}

failover::LeaseRecord Agent::record() const {
    return failover_.lease() != nullptr ? failover_.lease()->record() : initial_lease_;
}

void Agent::stop_when_idle() {
    stop_when_idle_ = true;
    if (may_stop_when_idle()) stop();
}

// Lives that follow each other faster would neither look at the others nor renew a lease.
bool Agent::may_stop_when_idle() const {
    if (lease_executor_ && failover_.lease()->is_renewing(around_.clock.now())) return false;
    return stop_when_idle_ && working_ == 0 && ticked_ && !awaits_hooks();
}

}  // namespace pgcm::agent
