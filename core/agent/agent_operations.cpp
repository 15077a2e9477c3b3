// What an agent does about a decision.
#include <algorithm>
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "agent/agent.hpp"
#include "failover/starting_standby.hpp"
#include "model/assert.hpp"
#include "output/words.hpp"

namespace pgcm::agent {
namespace {

// How an operation ended, for the journal.
EventState state_of(const Result<std::string>& done) {
    if (done) return EventState::done;
    return done.error().code == ErrorCode::interrupted ? EventState::interrupted : EventState::failed;
}

}  // namespace

void Agent::begin(const failover::Output& output) {
    if (options_.for_real() && output.turn) {
        auto& unblocker = local_node_->replay_unblocker();
        if (node::is_replay_urgent(*output.turn, config_.policy))
            unblocker.start(io_.get_executor(), local_node_->site(observer_.resolver()),
                            node::must_resume_replay(*output.turn, config_.policy), around_.log, stopping_);
        else
            unblocker.stop();
        warm_up_for_promotion(*output.turn);
        local_node_->archive_keeper().observe(*output.turn, config_.policy);

        // A login takes six round trips, so a candidate logs in to the voters while it waits for promises.
        const auto& state = output.turn->state;
        const auto& promise = output.turn->decision.says.promise;
        if (lease_executor_ && promise && promise->to == config_.local && state.last_primary && !state.operation)
            lease_executor_->warm_up(*state.last_primary);
    }

    if (options_.dry_run && output.turn) begin_dry_run(output.turn->decision.actions);
    if (output.begin && at_work_) {
        held_up_ = output.begin;
    } else if (output.begin) {
        begin_work(perform(*output.begin, look()), output.begin);
    } else if (options_.acts && unfinished_ && !at_work_ && output.turn && around_.clock.now() >= finish_from_ &&
               failover_.has_come_through(output.turn->view)) {
        begin_work(finish(output.turn->view));
    } else if (options_.for_real() && !at_work_ && output.turn && local_node_->archive_keeper().has_work()) {
        if (!operation_lock_ || operation_lock_->try_lock("watch"))
            begin_work(local_node_->archive_keeper().work(local_node_->site(observer_.resolver()), around_.log));
    }
    if (options_.for_real() && !options_.once && output.turn) keep_slots(output.turn->view);
}

// Poolers, health checks and the virtual address follow the probes, and must not wait for the checkpoint that ends a
// promotion.
void Agent::report_step(const Step& step) {
    if (around_.progress) around_.progress(step);
    const bool promotes = failover_.state().operation == name_of(ActionKind::promote);
    if (promotes && step.name == "mark" && step.state == StepState::done && !stopping_) probe_local_now();
}

void Agent::probe_local_now() {
    probes_awaited_until_ = around_.clock.now() + config_.policy.probe_timeout;
    observer_.prober().kick(*config_.local);
}

// The target of a switchover opens the sessions of its promotion while the old primary still runs, and a candidate
// while it waits for promises.
void Agent::warm_up_for_promotion(const failover::Turn& turn) {
    const auto& view = turn.view;
    const bool is_idle_standby = accepts_as(Role::standby, *view.local_node()) && !turn.state.operation;
    const auto asked = std::ranges::find_if(view.nodes, [&](const Observation& node) {
        return node.switchover && node.switchover->to == view.local && stands(*node.switchover, view);
    });
    const bool is_target = asked != view.nodes.end();
    if (!is_idle_standby || (!is_target && candidate_ != view.local)) return local_node_->warm_connection().close();

    local_node_->warm_connection().open(io_.get_executor(), local_node_->site(observer_.resolver()));
    if (lease_executor_ && is_target) lease_executor_->warm_up(asked->switchover->from);
}

// One piece of work at a time, but for a fence; stop() and a fence abandon it. A second one would take over the first
// one's place in the cancellation signal, and leave it with a handler that is gone.
void Agent::begin_work(asio::awaitable<void> work, std::optional<Action> action) {
    PGCM_ASSERT(!at_work_);
    at_work_ = true;
    ended_.reset();
    ++working_;
    abandoned_ = false;
    const auto over = [this, action = std::move(action)](const std::exception_ptr& bug) {
        at_work_ = false;
        poolers_.resume_with_next_primary();
        if (operation_lock_) operation_lock_->unlock();  // what was abandoned did not come so far
        if (bug && !stopping_ && !abandoned_) std::rethrow_exception(bug);
        const auto* cause = abandoned_ ? "interrupted by a fence" : "the agent is stopping";
        const Error interrupted{ErrorCode::interrupted, cause, {}};
        auto ended = std::exchange(ended_, std::nullopt);
        if (action && !ended) ended = failover::ActionEnded{*action, interrupted};
        // The next action may begin at once: only when this coroutine has left the cancellation signal.
        asio::post(io_, [this, ended = std::move(ended)] {
            --working_;  // not earlier, or a reload could come before the outcome is recorded
            learn(ended ? failover::Learned{*ended} : failover::Learned{failover::HostSeen{}});
            if (ended) tell_end(*ended);
            if (held_up_) learn(failover::ActionEnded{*std::exchange(held_up_, std::nullopt), {}, false});
            after_work();
        });
    };
    asio::co_spawn(io_, std::move(work), asio::bind_cancellation_slot(abandon_.slot(), over));
}

void Agent::begin_fence(const Action& action, failover::GuardTimes times) {
    abandoned_ = at_work_;
    if (at_work_) abandon_.emit(asio::cancellation_type::terminal);
    unfinished_ = unfinished_ || at_work_;
    ++working_;
    asio::co_spawn(io_, fence(action, times), [this](const std::exception_ptr& bug) {
        --working_;
        if (bug && !stopping_) std::rethrow_exception(bug);
        after_work();
    });
}

void Agent::after_work() {
    if (may_stop_when_idle()) return stop();
    if (stopping_) return;
    host_tick_.cancel();
    if (options_.for_real()) observer_.prober().say(status_message());  // a hook may keep it busy
}

// A dry run tells once what it would do, until something else is decided.
void Agent::begin_dry_run(const std::vector<Action>& actions) {
    if (at_work_ || options_.once || std::exchange(told_dry_run_, actions) == actions || actions.empty()) return;
    begin_work(tell_dry_run(actions, look()));
}

asio::awaitable<void> Agent::tell_dry_run(std::vector<Action> actions, View view) {
    const failover::GuardTimes now{around_.clock.now(), around_.clock.now()};
    for (const auto& action : actions) {
        const std::string name{name_of(action.kind)};
        Result<std::string> told = fail("nothing");
        if (action.kind == ActionKind::fence)
            told = co_await action_executor_->fence(now);
        else
            told = co_await action_executor_->perform(action, view);
        around_.log.say(node::Level::info, "operation",
                        output::words(action) + "; " + (told ? *told : told.error().what),
                        {{"action", name}, {"step", "dry run"}});
    }
}

// After the answer of before_promote all is looked at and decided anew: it may have taken long.
asio::awaitable<bool> Agent::permitted(const Action& action) {
    if (action.kind != ActionKind::promote || !hooks_ || hooks_->permits(around_.clock.now())) co_return true;
    const auto began = around_.clock.now();
    around_.log.say(node::Level::info, "hook", "before_promote is asked", {{"hook", "before_promote"}});
    const auto why = co_await hooks_->ask();
    learn(failover::HookReplied{why});
    if (why)
        around_.log.say(node::Level::warning, "hook", "before_promote holds the promotion back: " + *why,
                        {{"hook", "before_promote"}});
    note("promote", why ? EventState::failed : EventState::done, why.value_or("it may go on"),
         to_ms(around_.clock.now() - began), "before_promote");
    co_return false;
}

// Where a swap of directories was cut short there is no data directory to decide about; what is missing without a clone
// beside it may be a disk that was not mounted, and waits for a person.
asio::awaitable<void> Agent::look_at_host(bool at_directory) {
    co_await host_.look(at_directory);
    if (!at_directory || host_.latest().directory_role != DataDirectoryRole::empty || at_work_ || stopping_) co_return;
    if (operation_lock_ && !operation_lock_->try_lock("watch")) co_return;
    at_work_ = true;
    const auto finished = co_await local_node_->finish_swap();
    at_work_ = false;
    if (operation_lock_) operation_lock_->unlock();
    if (finished && !*finished) co_return;
    unfinished_ = true;
    around_.log.say(
        finished ? node::Level::info : node::Level::error, "operation",
        finished ? "use the complete copy that was not renamed, because pgcm was killed" : finished.error().what,
        {{"step", "finish"}});
    co_await host_.look(true);
}

asio::awaitable<LocalHost> Agent::inspect() {
    auto host = co_await local_node_->inspect();
    if (around_.guard != nullptr) around_.guard->watch(local_node_->data().directory());
    if (!last_view_ || !failover::needs_wal_end(*last_view_, failover_.state(), config_.policy)) co_return host;

    if (const auto files = co_await local_node_->data().inspect_starting_standby())
        host.starting = *files;
    else if (host.message.empty())
        host.message = files.error().what;
    co_return host;
}

// The operation on this node that runs, or that a killed agent left. None, too, when the disk does not tell in time.
asio::awaitable<bool> Agent::look_at_operation(milliseconds patience) {
    auto read = co_await local_node_->data().read_operation(patience);
    auto seen = read ? std::move(*read) : std::nullopt;
    const bool is_new = seen != under_way_;
    under_way_ = std::move(seen);
    co_return is_new;
}

// A command may have repaired and started the server between the decision's evidence and the lock.
asio::awaitable<bool> Agent::is_outdated(const Action& action, const View& view) {
    const bool was_stopped = view.local_node()->reach != Reach::accepting && view.host->process == Process::stopped;
    if (action.kind != ActionKind::rejoin || !was_stopped) co_return false;

    co_await host_.look(true);
    co_return host_.latest().process == Process::running;
}

asio::awaitable<void> Agent::perform(Action action, View view) {
    failover::ActionEnded ended{action, std::nullopt, false};
    // A command by hand works on this node: it goes first.
    if (operation_lock_ && !operation_lock_->try_lock("watch")) {
        around_.log.say(node::Level::info, "operation", "waiting for another pgcm operation on this node");
        asio::steady_timer pause(io_, config_.policy.scan_period);
        co_await pause.async_wait(asio::use_awaitable);
        ended_ = std::move(ended);
        co_return;
    }
    if (co_await is_outdated(action, view) || !co_await permitted(action)) {
        ended_ = std::move(ended);
        co_return;
    }
    const std::string name{name_of(action.kind)};
    around_.log.say(node::Level::info, "operation", output::words(action), {{"action", name}, {"step", "begins"}});
    const auto began = around_.clock.now();
    note(name, EventState::begins, output::words(action));
    const auto done = co_await action_executor_->perform(action, view);
    const auto took = to_ms(around_.clock.now() - began);
    if (done && action.kind == ActionKind::promote) promoted_at_ = around_.clock.now();
    note(name, state_of(done), done ? *done : done.error().what, took);
    if (done)
        around_.log.say(node::Level::info, "operation", output::words(action) + "; " + *done,
                        {{"action", name}, {"step", "done"}, {"took_ms", took.count()}});
    // Its attempts are counted on disk, until the node is seen to have come through after all.
    if (state_of(done) == EventState::failed && action.kind == ActionKind::rejoin) unfinished_ = true;
    if (operation_lock_) operation_lock_->unlock();
    if (under_way_ || unfinished_) co_await look_at_operation();
    ended.begun = true;
    if (!done) ended.error = done.error();
    ended_ = std::move(ended);
}

// Once Failover knows of it, and when it is to be tried again.
void Agent::tell_end(const failover::ActionEnded& ended) {
    if (!ended.error) return;

    const std::string name{name_of(ended.action.kind)};
    if (ended.error->code == ErrorCode::interrupted) {
        const auto text = output::words(ended.action) + "; abandoned: " + ended.error->what;
        return around_.log.say(node::Level::info, "operation", text, {{"action", name}});
    }

    constexpr std::array steps_of_promotion{ActionKind::detach, ActionKind::set_sync_names, ActionKind::promote};
    if (node_checker_ && std::ranges::contains(steps_of_promotion, ended.action.kind)) node_checker_->doubt();

    Facts facts{{"action", name}, {"hint", ended.error->hint}};
    if (const auto failure = failover_.failures().find(name); failure != failover_.failures().end())
        facts.push_back({"again_in_ms", failure->second.pause.count()});
    around_.log.say(node::Level::error, "operation", output::words(ended.action) + " failed: " + ended.error->what,
                    facts);
}

// Proven when no process of the server is left; then its directory is looked at, and what was seen of it decides.
asio::awaitable<void> Agent::fence(Action action, failover::GuardTimes times) {
    const auto began = around_.clock.now();
    around_.log.say(node::Level::error, "fence", output::words(action), {{"action", "fence"}, {"step", "begins"}});
    note("fence", EventState::begins, output::words(action));
    auto done = co_await action_executor_->fence(times);
    // The operation that it abandoned may have a child that does not end at once, and that starts a server.
    asio::steady_timer pause(io_);
    while (done && at_work_ && !stopping_) {
        pause.expires_after(50ms);
        co_await pause.async_wait(asio::use_awaitable);
        done = co_await action_executor_->fence(times);
    }
    const auto took = to_ms(around_.clock.now() - began);
    const auto text = done ? *done : done.error().what;
    note("fence", state_of(done), text, took);
    around_.log.say(done ? node::Level::info : node::Level::error, "fence", text,
                    {{"action", "fence"}, {"step", done ? "done" : "failed"}, {"took_ms", took.count()}});
    failover::ActionEnded ended{action};
    if (!done) ended.error = done.error();
    learn(std::move(ended));
    co_await host_.look(true);
    learn(failover::HostSeen{});
}

asio::awaitable<void> Agent::finish(View view) {
    // A command by hand may be at work, or the server may have gone a moment ago.
    finish_from_ = around_.clock.now() + finish_pause_;
    finish_pause_ = std::min<milliseconds>(2 * finish_pause_, 10min);
    if (operation_lock_ && !operation_lock_->try_lock("watch")) co_return;
    const auto done = co_await action_executor_->finish(view);
    if (operation_lock_) operation_lock_->unlock();
    unfinished_ = !done;
    if (done) finish_pause_ = 1s;
    co_await look_at_operation();
    around_.log.say(done ? node::Level::info : node::Level::error, "operation", done ? *done : done.error().what,
                    {{"step", "finish"}});
}

}  // namespace pgcm::agent
