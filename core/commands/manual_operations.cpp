#include <fmt/format.h>

#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/signal_set.hpp>
#include <csignal>

#include "commands/cluster_wait.hpp"
#include "commands/commands.hpp"
#include "commands/forced_commits.hpp"
#include "failover/manual_checks.hpp"
#include "failover/membership/recovery.hpp"
#include "failover/promises.hpp"
#include "failover/proxy_vote.hpp"
#include "failover/readiness.hpp"
#include "failover/sync_names.hpp"
#include "monitor/host_watch.hpp"
#include "monitor/observer.hpp"
#include "node/damage.hpp"
#include "node/hold_signal.hpp"
#include "node/hooks.hpp"
#include "node/journal_writer.hpp"
#include "node/local_node.hpp"
#include "node/state_store.hpp"
#include "operation/agent_hold.hpp"
#include "operation/preconditions.hpp"
#include "os/clock.hpp"
#include "os/lock.hpp"
#include "output/words.hpp"
#include "server/operation_runner.hpp"

namespace pgcm::commands {
namespace {

class Command {
  public:
    // `begins` is called when all is weighed and agreed to, before anything is changed.
    Command(const config::Config& config, const Request& request, asio::io_context& io, std::function<void()> begins)
        : config_(config),
          request_(request),
          begins_(std::move(begins)),
          observer_(io.get_executor(), config, clock_),
          hooks_(io.get_executor(), config, clock_,
                 [this](node::Level level, const std::string& text, const Facts&) { hook_said(level, text); }),
          progress_(disk_, clock_, config.state_dir),
          local_node_(config, clock_, request.dry_run, [this](const Step& step) { tell(step); }),
          host_(config, clock_, observer_.resolver(), [this] { return local_node_.inspect(); }) {}

    asio::awaitable<Result<CommandResult>> run() {
        co_await look();
        // `join` has its server follow the primary before the agent has stored the membership.
        if (request_.kind == ActionKind::promote || request_.kind == ActionKind::set_sync_names)
            if (auto known = operation::check_members_are_known(answer_.view, config_.policy); !known)
                co_return fail(known.error());
        if (request_.kind == ActionKind::set_sync_names) co_return co_await sync_standby();
        const auto to = request_.kind == ActionKind::promote ? config_.local : target();
        if (!to) co_return nobody_to_follow();
        answer_.action = fmt::format("{} {}", name_of(request_.kind), to->str());
        if (is_promoted_already()) {
            Result<void> leads;
            if (lacks_lease() && has_agent() && !request_.dry_run) leads = co_await verify_lease();
            if (leads) leads = co_await force_commits();
            co_return leads.transform([this] { return answer_; });
        }
        if (auto allowed = weigh(*to); !allowed) co_return fail(allowed.error());
        if (needs_nothing(*to)) co_return answer_;
        if (auto agreed = ask(*to); !agreed) co_return fail(agreed.error());
        if (auto allowed = co_await hear_hook(*to); !allowed) co_return fail(allowed.error());
        if (auto written = note_force(); !written) co_return fail(written.error());
        begins_();
        const auto began = clock_.now();
        note(EventState::begins, began, answer_.action);
        const bool is_watched = has_agent();
        if (is_watched) local_node_.leave_peer_slots_to_agent();
        auto report = co_await act(*to);
        if (report && needs_lease() && is_watched && !request_.dry_run) {
            auto kept = co_await verify_lease();
            if (kept) kept = co_await force_commits();
            if (!kept) report = fail(kept.error());
        }
        const auto failed =
            !report && report.error().code == ErrorCode::interrupted ? EventState::interrupted : EventState::failed;
        note(report ? EventState::done : failed, began, report ? answer_.action : report.error().what);
        co_await hooks_.settled();
        if (!report) co_return fail(report.error());
        answer_.report = std::move(*report);
        co_return answer_;
    }

  private:
    asio::awaitable<void> look() {
        co_await host_.look(true);
        co_await observer_.look(false);
        answer_.view = observer_.view(host_.latest());
    }

    void hook_said(node::Level level, const std::string& text) {
        if (level == node::Level::error && request_.progress)
            request_.progress(server::step_of("hook", "a hook failed", StepState::skipped, text));
    }

    void tell(const Step& step) {
        if (!request_.dry_run) progress_.tell(step);
        if (request_.progress) request_.progress(step);
    }

    // Into the journal, and to the hooks.
    void note(EventState state, BootTime began, const std::string& text) {
        if (request_.dry_run) return;
        const OperationEvent event{
            clock_.wall(), *config_.local, std::string(name_of(request_.kind)), {}, state, to_ms(clock_.now() - began),
            text,          user_name()};
        hooks_.tell(event);
        (void)node::append_to_journal(config_.state_dir, output::write_event(event));
    }

    // before_promote has a veto, which --force overrides; what it took its time for is looked at anew.
    asio::awaitable<Result<void>> hear_hook(NodeName to) {
        if (request_.kind != ActionKind::promote || request_.dry_run || hooks_.permits(clock_.now()))
            co_return Result<void>{};
        const auto against = co_await hooks_.ask();
        co_await look();
        if (auto allowed = weigh(to); !allowed) co_return fail(allowed.error());
        if (!against) co_return Result<void>{};
        const Reason why{Rule::hook_vetoed, config_.local, {{"message", *against}}};
        answer_.reasons.push_back(why);
        if (request_.force) co_return Result<void>{};
        co_return fail(ErrorCode::refused, answer_.action + ": " + operation::told(why),
                       "resolve what the hook reports, or override it with --force");
    }

    std::optional<NodeName> target() const { return request_.to ? request_.to : failover::other_primary(answer_.view); }

    Result<CommandResult> nobody_to_follow() const {
        if (auto error = operation::failed_login(answer_.view)) return fail(std::move(*error));
        std::string primaries, others;
        for (const auto& node : answer_.view.nodes) {
            if (node.node == config_.local) continue;
            const bool serves = accepts_as(Role::primary, node);
            const auto seen = node.reach == Reach::accepting ? name_of(node.role) : name_of(node.reach);
            auto& list = serves ? primaries : others;
            list += fmt::format("{}{} ({})", list.empty() ? "" : ", ", node.node.str(), seen);
        }
        if (!primaries.empty())
            return fail(ErrorCode::refused, "more than one other node is primary: " + primaries,
                        "specify the primary to keep with --to NODE");
        const auto* local = answer_.view.find(*config_.local);
        if (local != nullptr && accepts_as(Role::primary, *local))
            return fail(ErrorCode::refused, config_.local->str() + " is the only primary, so there is none to follow",
                        "pgcm switchover makes another node primary");
        return fail(ErrorCode::refused, "no other primary accepts connections: " + others,
                    "start the primary, or promote the standby that `pgcm elect` shows");
    }

    State known() const { return node::load_state(config_.state_dir, boot_id()).state; }

    bool needs_lease() const {
        return request_.kind == ActionKind::promote && config_.policy.quorum == Quorum::majority;
    }

    // The local server may have begun to admit logins only a moment ago.
    bool has_agent() const {
        return std::ranges::any_of(answer_.view.nodes, [this](const Observation& node) {
            return has_session(node, agent_session(*config_.local));
        });
    }

    bool holds_lease(View view) const {
        failover::show_proxy_votes(view, config_.policy, std::nullopt);  // a node under repair votes through its agent
        return failover::lease_holder(view, config_.policy) == config_.local;
    }

    bool lacks_lease() const { return needs_lease() && !holds_lease(answer_.view); }

    bool is_only_primary() const {
        const auto serving = primaries(answer_.view, cluster_system(answer_.view));
        return serving.size() == 1 && serving.front()->node == config_.local;
    }

    Term forced_term() const { return failover::forced_term(answer_.view, known(), config_.policy); }

    // After `pg_ctl promote`. Promises need a marker, and the agent can write none while this command runs.
    bool completes_promotion() const {
        if (!request_.force || !is_only_primary() || failover::term_of(*answer_.view.local_node())) return false;
        return lacks_lease() || forced_term() != 0;
    }

    // The agent fences a promoted server that does not get the votes.
    asio::awaitable<Result<void>> verify_lease() {
        const auto& policy = config_.policy;
        bool has_votes = false;
        const auto decided_at = clock_.now() + policy.probe_timeout + 3 * policy.scan_period;
        const std::function decided = [&](const View& view) {
            const bool serves = accepts_as(Role::primary, *view.local_node());
            has_votes = serves && holds_lease(view);
            return view.at >= decided_at && (has_votes || !serves);
        };
        co_await probe_until(config_, 2 * policy.lease_ttl, decided);
        if (has_votes) co_return Result<void>{};
        co_return fail(config_.local->str() + " was promoted, but did not get the lease, so its agent fences it",
                       "`pgcm history` shows why; if the majority is lost for good, run `pgcm recover`");
    }

    asio::awaitable<Result<void>> force_commits() {
        if (!request_.force || request_.dry_run || !config_.policy.may_continue_alone()) co_return Result<void>{};
        auto site = local_node_.site(observer_.resolver());
        co_return co_await let_commit_alone(config_, site);
    }

    // Refuses, or lets the reasons stand as overridden.
    Result<void> weigh(const NodeName& to) {
        const auto& view = answer_.view;
        if (needs_lease() && (accepts_as(Role::standby, *view.local_node()) || completes_promotion()) &&
            !failover::majority_can_vote(view, config_.policy))
            return fail(ErrorCode::refused,
                        answer_.action +
                            ": no majority of the voters is reachable, so the agent would fence the new primary "
                            "(lease_out_of_reach)",
                        "start the missing nodes and witnesses, or run `pgcm recover` if they are lost for good");
        answer_.reasons =
            request_.kind == ActionKind::promote  ? failover::against_promotion(view, known(), config_.policy)
            : request_.kind == ActionKind::follow ? failover::against_follow(view, known(), config_.policy, to)
                                                  : failover::against_demotion(view, known(), config_.policy, to);
        if (completes_promotion())
            std::erase_if(answer_.reasons, [](const Reason& reason) {
                return reason.rule == Rule::primary_healthy || reason.rule == Rule::not_standby;
            });
        // The operator may take a primary for dead that only this host cannot reach.
        const auto holder =
            request_.kind == ActionKind::promote ? failover::cut_off_holder(view, config_.policy) : std::nullopt;
        if (holder && !std::ranges::contains(answer_.reasons, Rule::lease_held_elsewhere, &Reason::rule))
            answer_.reasons.insert(answer_.reasons.begin(),
                                   {Rule::lease_held_elsewhere,
                                    holder,
                                    {{"votes", "a vote and renews it, so it probably still commits"}}});
        if (request_.force && node::is_held(config_.state_dir, node::HoldReason::operation))
            answer_.reasons.push_back(
                {Rule::operation_running, config_.local, {{"operation", "an upgrade or a restore"}}});

        auto standing = answer_.reasons;
        if (request_.force)
            std::erase_if(standing, [](const Reason& reason) { return !failover::is_impossible(reason.rule); });
        if (standing.empty()) return {};
        const auto what =
            (request_.kind == ActionKind::rejoin ? "demote" : answer_.action) + ": " + operation::told(standing);
        const bool helpless = std::any_of(answer_.reasons.begin(), answer_.reasons.end(),
                                          [](const Reason& reason) { return failover::is_impossible(reason.rule); });
        // Nobody else would do it.
        const bool leased = !helpless && request_.kind == ActionKind::promote &&
                            config_.policy.quorum == Quorum::majority && config_.policy.mode == FailoverMode::manual;
        return fail(ErrorCode::refused, what,
                    leased     ? "set failover.mode = \"auto\" here and reload the agent, which then "
                                 "promotes with the lease; --force overrides these rules"
                    : helpless ? "this cannot be forced; see `pgcm status`"
                    : request_.kind == ActionKind::promote ? "--force overrides these rules"
                                                           : "resolve this first; see `pgcm status`");
    }

    // A script can repeat the command.
    bool is_promoted_already() {
        if (request_.kind != ActionKind::promote || !is_only_primary() || completes_promotion()) return false;

        const auto step = server::step_of("promote", answer_.action, StepState::skipped, "it is the primary already");
        answer_.report = {"promote", request_.dry_run, {step}};
        if (request_.progress) request_.progress(step);
        return true;
    }

    // A standby that streams from the primary is what demote makes. With a method a person asks for more.
    bool needs_nothing(const NodeName& to) {
        if (request_.kind != ActionKind::rejoin || request_.method != server::Method::automatic) return false;
        const auto& local = *answer_.view.find(*config_.local);
        const auto& primary = *answer_.view.find(to);
        const bool well = accepts_as(Role::standby, local) && streams(local, primary, config_.policy) &&
                          !diverged(local, primary).value_or(true);
        if (!well) return false;
        const auto step =
            server::step_of("prove_streaming", fmt::format("make {} a standby of {}", local.node.str(), to.str()),
                            StepState::skipped, "already streaming; use --method basebackup to re-clone it");
        answer_.report = {"rejoin", request_.dry_run, {step}};
        if (request_.progress) request_.progress(step);
        return true;
    }

    // A plan is agreed to; one that overrides rules, once more.
    Result<void> ask(const NodeName& to) const {
        if (!request_.agree || request_.dry_run) return {};
        if (auto agreed = request_.agree(plan(to)); !agreed || answer_.reasons.empty()) return agreed;
        return request_.agree(
            fmt::format("{} rule{} overridden; acknowledged commits may be lost, and two primaries may "
                        "result. Confirm again:",
                        answer_.reasons.size(), answer_.reasons.size() == 1 ? " is" : "s are"));
    }

    // Who, when and why, beside the decisions of the agent.
    Result<void> note_force() const {
        if (answer_.reasons.empty() || request_.kind != ActionKind::promote || request_.dry_run) return {};
        Forced forced{clock_.wall(), *config_.local, user_name(), request_.why, {}};
        for (const auto& reason : answer_.reasons) forced.overridden.push_back(operation::told(reason));
        return node::append_to_journal(config_.state_dir, output::write_forced(forced));
    }

    std::string fate_of_data(const NodeName& to) const {
        const auto& server = config_.server;
        const auto cloned = fmt::format("replaced by a clone of {}, and {}", to.str(),
                                        server.in_place   ? "emptied before"
                                        : server.keep_old ? "removed once the clone streams"
                                                          : "removed");
        const auto what = request_.method == server::Method::rewind ? "rewound to " + to.str() + "'s history"
                          : request_.method == server::Method::basebackup
                              ? cloned
                              : "kept where a new upstream is enough, else rewound, or " + cloned;
        return fmt::format("\nIts data directory {} is {}.\nTransactions that {} has not received are lost.",
                           server.data_dir, what, to.str());
    }

    std::string plan(const NodeName& to) const {
        std::string text = request_.kind == ActionKind::promote
                               ? fmt::format("{} will be promoted to primary.", to.str())
                               : fmt::format("{} will become a standby of {}; its server is stopped meanwhile.{}",
                                             config_.local->str(), to.str(),
                                             request_.kind == ActionKind::rejoin ? fate_of_data(to) : "");
        for (const auto& reason : answer_.reasons) text += "\nOverridden: " + operation::told(reason);
        return text;
    }

    asio::awaitable<Result<OperationReport>> promote(server::Site& site) {
        operation::AgentHold hold(config_.state_dir, node::HoldReason::promotion);
        // The agent of a primary cannot be suspended.
        if (forced_term() != 0 && !request_.dry_run && !is_only_primary()) {
            const auto suspended = co_await hold.begin("promote", config_.command_timeout);
            if (!suspended) co_return fail(suspended.error());
            co_await look();  // the agents may have elected a primary meanwhile
        }
        if (request_.force && !request_.dry_run && config_.policy.has_passive_members())
            if (auto noted = node::write_site_confirmation(config_.state_dir, clock_.now()); !noted)
                co_return fail(noted.error());
        server::PromoteRequest promotion{local_node_.peer_slots(true), {}, node::promotion_id(), forced_term()};
        co_return co_await server::promote(site, std::move(promotion));
    }

    asio::awaitable<Result<OperationReport>> act(NodeName to) {
        auto site = local_node_.site(observer_.resolver());
        if (request_.kind == ActionKind::promote) co_return co_await promote(site);
        const auto upstream = config_.reach(*config_.find(to));
        if (request_.kind == ActionKind::follow) {
            server::FollowRequest following{to, upstream, local_node_.own_slot(), local_node_.peer_slots(false)};
            co_return co_await server::follow(site, std::move(following));
        }
        co_await local_node_.forget_failed_rejoin();
        server::RejoinRequest rejoin{to,
                                     upstream,
                                     local_node_.own_slot(),
                                     request_.method,
                                     local_node_.peer_slots(false),
                                     "by hand",
                                     local_node_.rebuild_lock({}),
                                     local_node_.standby_in_passive_site(answer_.view)};
        if (rejoin.method == server::Method::automatic) co_await node::allow_for_damage(config_, answer_.view, rejoin);
        co_return co_await server::rejoin(site, std::move(rejoin));
    }

    asio::awaitable<Result<CommandResult>> sync_standby() {
        const auto* local = answer_.view.find(*config_.local);
        answer_.action = "set synchronous_standby_names";
        if (auto error = operation::failed_login(answer_.view)) co_return fail(std::move(*error));
        if (!accepts_as(Role::primary, *local))
            co_return fail(ErrorCode::refused, config_.local->str() + " is not a running primary (not_primary)",
                           "run it on the primary's host");
        if (config_.policy.sync_adaptive)
            co_return fail(ErrorCode::refused,
                           "with adaptive durability only the agent changes synchronous_standby_names",
                           "sudo systemctl start pgcm-watch");
        // Whoever calls this by hand does not wait for degrade_after.
        State state;
        state.unsynced_since = BootTime{};
        const auto names = failover::sync_names(*local, answer_.view, state, config_.policy);
        answer_.reasons = {names.reason};
        answer_.report = {"sync-standby", request_.dry_run, {}};
        if (!names.change_to) co_return answer_;
        const Action action{ActionKind::set_sync_names, config_.local, *names.change_to};
        begins_();
        const auto began = clock_.now();
        note(EventState::begins, began, answer_.action);
        const auto action_executor = local_node_.action_executor(observer_.resolver());
        const auto done = co_await action_executor->perform(action, answer_.view);
        note(done ? EventState::done : EventState::failed, began, done ? *done : done.error().what);
        co_await hooks_.settled();
        if (!done) co_return fail(done.error());
        const auto state_of_step = request_.dry_run ? StepState::planned : StepState::done;
        answer_.report.steps.push_back(server::step_of("set_sync_names", *done, state_of_step, ""));
        co_return answer_;
    }

    const config::Config& config_;
    const Request& request_;
    std::function<void()> begins_;
    SystemClock clock_;
    monitor::Observer observer_;
    node::Hooks hooks_;
    node::DiskWriter disk_;
    node::ProgressFile progress_;
    node::LocalNode local_node_;
    monitor::HostWatch host_;
    CommandResult answer_;
};

}  // namespace

Result<CommandResult> by_hand(config::Config config, const Request& request) {
    FileLock lock;
    if (!request.dry_run) {
        if (auto ready = node::prepare_state_dir(config.state_dir); !ready) return fail(ready.error());
        auto taken = FileLock::take(config.state_dir + "/operation.lock", std::string(name_of(request.kind)));
        if (!taken) return fail(taken.error());
        lock = std::move(*taken);
    }
    asio::io_context io{1};
    // Nothing is to be cancelled before, and who asks a person does not hear the loop: a signal ends the process then.
    asio::signal_set signals(io);
    Command command(config, request, io, [&signals] {
        signals.add(SIGINT);
        signals.add(SIGTERM);
    });
    std::optional<Result<CommandResult>> answer;
    asio::cancellation_signal cancel;
    int interrupted = 0;
    signals.async_wait([&](const boost::system::error_code& error, int signal) {
        if (error) return;
        interrupted = signal;
        cancel.emit(asio::cancellation_type::terminal);
    });
    asio::co_spawn(
        io, command.run(),
        asio::bind_cancellation_slot(cancel.slot(), [&](const std::exception_ptr& bug, Result<CommandResult> done) {
            if (bug && interrupted == 0) std::rethrow_exception(bug);
            answer = bug ? fail(ErrorCode::interrupted, "interrupted; the agent will continue the operation")
                         : std::move(done);
            signals.cancel();
        }));
    io.run();
    if (interrupted == SIGTERM) {
        // Whoever sent it shall see that it was heeded: exit status 143.
        signals.clear();
        std::raise(SIGTERM);
    }
    // The primary was lost, and nobody pressed ^C.
    if (interrupted == 0 && !*answer && answer->error().code == ErrorCode::interrupted)
        answer->error().code = ErrorCode::failed;
    return std::move(*answer);
}

}  // namespace pgcm::commands
