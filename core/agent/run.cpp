#include "agent/agent.hpp"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <future>
#include <thread>

#include "agent/data_directory_lock.hpp"
#include "agent/lost_members.hpp"
#include "failover/membership/members.hpp"
#include "failover/membership/recovery.hpp"
#include "http/server.hpp"
#include "node/hold_signal.hpp"
#include "node/recovery.hpp"
#include "os/clock.hpp"
#include "os/files.hpp"
#include "os/service_manager.hpp"
#include "os/signals.hpp"
#include "os/terminal.hpp"

namespace pgcm::agent {
namespace {

// How long the coroutines may take to end after a signal before the process ends without them.
constexpr milliseconds longest_shutdown = 5s;

class Runner {
  public:
    Runner(config::Config config, const RunOptions& options)
        : options_(options),
          config_(std::move(config)),
          log_(config_.log_format, options.verbosity, clock_, config_.policy.instance),
          boot_(boot_id()) {}

    Result<int> run() {
        State remembered;
        if (options_.acts) {
            if (options_.for_real()) workers_.check_markers();
            if (auto ready = options_.dry_run ? Result<void>{} : claim_node(); !ready) return fail(ready.error());
            if (auto ready = check_members(); !ready) return fail(ready.error());
            auto [state, problem] = node::load_state(config_.state_dir, boot_);
            if (!problem.empty()) log_.say(node::Level::warning, "state", problem);
            remembered = std::move(state);
            if (auto ready = settle_guard(); !ready) return fail(ready.error());
        }
        http::HttpServer http(publisher_, clock_);
        if (auto started = options_.once ? Result<void>{} : serve(http); !started) {
            if (!options_.dry_run) return fail(started.error());
            log_.say(node::Level::warning, "serve", started.error().what);  // the agent itself may run beside it
        }
        log_.say(node::Level::info, "start", "pgcm begins",
                 {{"cluster", config_.cluster},
                  {"node", config_.local ? config_.local->str() : ""},
                  {"file", config_.path}});
        note(options_.dry_run ? "begins in dry-run mode" : "begins");
        int code = 0;
        do {
            if (auto done = observe_while_held(remembered); !done) return fail(done.error());
            if (ending_) break;
            reload_ = false;
            for (const auto& key : config_.sources.overridden)
                log_.say(node::Level::warning, "configuration", key.key + ": " + key.what, {{"hint", key.hint}});
            if (auto ready = settle_guard(); !ready) log_.say(node::Level::error, "guard", ready.error().what);
            code = run_agent(config_, options_, remembered);
            if (auto done = follow_recovery(remembered); !done) return fail(done.error());
            if (!reload_ || ending_ || options_.once) continue;
            if (const auto served = serve(http); !served) {
                reload_error_ = served.error().what;
                log_.say(node::Level::error, "serve", "kept the old HTTP settings: " + reload_error_,
                         {{"hint", served.error().hint}});
            }
        } while (reload_ && !ending_);
        tell_stopping();
        http.stop();
        log_.say(node::Level::info, "stop", "pgcm ends");
        note("ends");
        if (removed_) return fail(ErrorCode::refused, config_.local->str() + " was removed from the cluster");
        return code;
    }

  private:
    // Into the journal: that there was an agent, and from when on there was none.
    void note(std::string what) {
        if (!options_.acts || options_.once) return;
        journal_writer_.did(
            {{}, *config_.local, std::string(agent_event), {}, EventState::done, milliseconds{0}, what, {}});
    }

    // At the start, and after each reload: certificates are read anew then, and what is wrong changes nothing.
    Result<void> serve(http::HttpServer& http) {
        const auto& wanted = config_.serve;
        const http::SecurityFiles files{wanted.cert, wanted.key, wanted.client_ca, wanted.token};
        const auto before = http.addresses();
        Result<void> done;
        if (!wanted.listen.empty() || !passed_.empty())
            done = before.empty() ? http.start(wanted.listen, files, passed_) : http.reload(wanted.listen, files);
        else if (options_.acts)
            http.stop();
        else
            done = fail(ErrorCode::usage, config_.path + ": serve.listen is not set",
                        "set [serve] listen = \"127.0.0.1:9889\", or give --listen");
        const auto now = http.addresses();
        for (const auto& address : now)
            if (!std::ranges::contains(before, address))
                log_.say(node::Level::info, "serve", "listening on " + address);
        for (const auto& address : before)
            if (!std::ranges::contains(now, address))
                log_.say(node::Level::info, "serve", "no longer listening on " + address);
        if (before.empty() && !now.empty() && wanted.token.empty() && wanted.client_ca.empty())
            log_.say(node::Level::debug, "serve", "beyond the loopback only health checks are answered",
                     {{"hint", "serve.token or serve.client_ca opens the rest"}});
        return done;
    }

    Result<void> claim_node() {
        if (auto ready = node::prepare_state_dir(config_.state_dir); !ready) return ready;
        const auto path = config_.state_dir + "/watch.lock";
        if (workers_.is_agent_held() && options_.once)
            return fail(ErrorCode::busy, "an upgrade or a restore is in progress");
        auto lock = workers_.is_agent_held() ? FileLock::open(path)
                                             : FileLock::take(path, options_.once ? "watch --once" : "watch");
        if (!lock) return fail(lock.error());
        watch_lock_ = std::move(*lock);
        if (auto claimed = claim_data_directory(config_.server.data_dir); !claimed) return claimed;
        disk_.maintain_reserve(config_.state_dir);
        return {};
    }

    Result<void> check_members() {
        if (!options_.for_real() || workers_.is_agent_held()) return {};
        return demote_if_members_are_lost(config_).transform([this](bool is_demoted) {
            if (is_demoted)
                log_.say(node::Level::warning, "members",
                         "the server has slots of unknown nodes, so it starts as a standby");
        });
    }

    Result<void> claim_data_directory(const std::string& data_dir) {
        auto locks = lock_data_directory(data_dir);
        if (!locks) return fail(locks.error());
        data_directory_locks_ = std::move(*locks);
        return {};
    }

    Result<void> drop_guard() {
        if (!guard_) return {};
        guard_->disarm();
        guard_.reset();
        inherited_ = {};
        return node::forget_lease_file(config_.state_dir);
    }

    // The guard first: from here on the local server does not outlive a lease.
    Result<void> settle_guard() {
        const bool leads = config_.local && config_.policy.find_copy(*config_.local) == nullptr;
        const bool wanted = options_.for_real() && leads && config_.policy.quorum == Quorum::majority;
        if (!wanted) return drop_guard();  // whoever takes the lease out of the configuration wants the server to go on
        if (guard_) return {};
        auto left = node::load_lease_file(config_.state_dir, boot_);
        std::error_code ignored;
        const auto real = std::filesystem::weakly_canonical(config_.server.data_dir, ignored);
        auto guard = begin_guard(ignored ? config_.server.data_dir : real.string(), left, config_.policy, clock_.now());
        if (!guard) return fail(guard.error());
        guard_.emplace(std::move(*guard));
        // If this agent exits before its first renewal, the next one must find the guard, or it stops a valid primary.
        if (guard_->armed()) {
            const auto text = node::lease_document({left.record, guard_->pid(), guard_->start_ticks()}, boot_);
            if (const auto stored = node::store_lease_file(config_.state_dir, text); !stored)
                log_.say(node::Level::error, "lease", stored.error().what);
        }
        if (inherited_.votes.empty()) inherited_ = std::move(left.record);  // else failover::initial_lease()
        return {};
    }

    void tell(const Step& step) {
        publisher_.tell(step);
        if (!options_.dry_run) progress_.tell(step);
        if (step.state == StepState::running || step.state == StepState::planned) return;
        const auto level = step.ok() ? node::Level::info : node::Level::warning;
        const auto text = step.what + (step.detail.empty() ? "" : ": " + step.detail);
        log_.say(level, "step", text,
                 {{"step", step.name}, {"state", std::string(name_of(step.state))}, {"took_ms", step.took.count()}});
        const auto state = from_name<EventState>(name_of(step.state)).value();
        journal_writer_.did({{}, *config_.local, {}, step.name, state, step.took, text, {}});
    }

    // From one configuration to the next.
    int run_agent(const config::Config& config, const RunOptions& options, State& remembered) {
        const auto policy = config.policy;
        asio::io_context io{1};
        AgentContext around{clock_, log_, publisher_, disk_, turns_, boot_};
        around.guard = guard_ ? &*guard_ : nullptr;
        around.inherited = inherited_;
        around.reload_error = &reload_error_;
        around.progress = [this](const Step& step) { tell(step); };
        if (options_.tells)
            around.tell = [this](const std::string& line) { output_.submit([line] { write_output(line + "\n"); }); };
        Agent* running = nullptr;
        const bool is_held = options.acts != options_.acts;
        if (!is_held)
            around.take_members = [this, &running](const config::Membership& members) {
                take_members(members, *running);
            };
        if (options.for_real() && !options.once) around.workers = &workers_;
        Agent agent(io, config, std::move(around), options, remembered);
        running = &agent;
        if (reload_state_) agent.attach(*std::exchange(reload_state_, std::nullopt));
        int code = 0;
        SocketWatch signals(io.get_executor());
        if (!signals.watch(signals_.socket())) throw std::bad_alloc{};
        bool ended = false;
        const auto finish = [&](const std::exception_ptr& bug) {
            if (bug) std::rethrow_exception(bug);
            ended = true;
        };
        asio::co_spawn(io, await_signals(signals, agent), asio::detached);
        asio::steady_timer recovery_poll(io);
        if (options.for_real()) asio::co_spawn(io, await_recovery(recovery_poll, agent, ended), asio::detached);
        if (options_.for_real() && !options_.once)
            workers_.supervise(io.get_executor(), is_held, [this, &agent, is_held] {
                reload_ = true;
                is_held ? agent.stop() : agent.stop_when_idle();
            });
        if (options_.once)
            asio::co_spawn(io, agent.once(), [&](const std::exception_ptr& bug, bool well) {
                code = well ? 0 : 1;
                finish(bug);
            });
        else
            asio::co_spawn(io, agent.watch(), finish);
        while (!ended) io.run_one();
        recovery_poll.cancel();
        workers_.end_supervision();
        signals.close();  // what comes now is for the next agent
        if (ending_) signals_.let_end();
        io.run_for(longest_shutdown);
        if (!ending_ && !recovered_) reload_state_ = agent.detach();
        remembered = agent.state();
        inherited_ = failover::by_new_list(agent.record(), policy, config_.policy);
        return code;
    }

    asio::awaitable<void> await_signals(SocketWatch& signals, Agent& agent) {
        while (!co_await signals.ready(asio::socket_base::wait_read))
            while (const auto signal = signals_.take()) take_signal(*signal, agent);
    }

    // A second signal to end is obeyed at once. A SIGHUP takes none back: the system delivers two that wait in any
    // order.
    void take_signal(int signal, Agent& agent) {
        agent.keep_sessions(false);  // new logins use new certificates and passwords
        if (signal == reload_signal && ending_) return;
        if (signal == reload_signal) return reread(agent);
        if (ending_) std::_Exit(128 + signal);
        log_.say(node::Level::info, "signal", signal == SIGTERM ? "SIGTERM: ending" : "SIGINT: ending");
        ending_ = true;
        agent.stop();
    }

    void take_members(const config::Membership& members, Agent& agent) {
        if (reload_ || ending_) return;
        const Facts edition{{"members", to_string(members.edition)}};
        if (options_.acts && failover::recovered_between(config_.policy.members.term, members.edition.term))
            return take_recovery(members, agent);
        if (!options_.acts) told_members_ = members;
        if (!options_.acts || members.has(*config_.local)) {
            log_.say(node::Level::info, "members", "the cluster membership has changed", edition);
            agent.keep_sessions(true);
            return reread(agent);
        }
        log_.say(node::Level::warning, "members",
                 config_.local->str() + " was removed from the cluster: pgcm ends, and leaves the server as it is",
                 edition);
        ending_ = removed_ = true;
        agent.stop();
    }

    void await_pending_writes() {
        if (const auto written = on_disk_thread([] { return true; }); written.valid())
            written.wait_for(longest_shutdown);
    }

    // Leaves the server and the state directory to the process that holds the agent (node/hold_signal.hpp).
    Result<void> begin_hold() {
        reload_state_.reset();
        await_pending_writes();
        return drop_guard().transform([this] { watch_lock_.unlock(); });
    }

    // PROTOCOL.md, "The hold". The worker runs the server, so there is no lease and no guard. Health checks,
    // poolers and the virtual IP address follow the only primary.
    Result<void> observe_while_held(State& remembered) {
        if (!workers_.is_agent_held()) return {};
        const auto* event =
            exists(server::restore_record_path(config_.state_dir)).value_or(false) ? "restore" : "upgrade";
        log_.say(node::Level::warning, event, "the agent only observes until the operation releases it: no failover");
        if (auto held = begin_hold(); !held) return held;

        auto options = options_;
        options.acts = false;
        options.is_held = true;
        while (!ending_ && (workers_.is_agent_held() || !watch_lock_.try_lock("watch"))) {
            auto config = config_;
            config.policy.quorum = Quorum::any;
            State nothing;
            run_agent(config, options, nothing);
        }
        if (ending_) return {};

        auto fresh = options_.reread(std::nullopt);
        if (!fresh) return fail(fresh.error());
        config_ = std::move(*fresh);
        // Closing would not release them while a child that was just forked has copies of the descriptors.
        for (auto& lock : data_directory_locks_) lock.unlock();
        data_directory_locks_.clear();
        remembered = node::load_state(config_.state_dir, boot_).state;
        inherited_ = {};
        log_.say(node::Level::info, event, "the agent acts again", {{"data_dir", config_.server.data_dir}});
        return claim_data_directory(config_.server.data_dir);
    }

    // --- recovery from a lost majority (node/recovery.hpp)

    void take_recovery(config::Membership members, Agent& agent) {
        if (members.has(*config_.local)) {
            auto fresh = options_.reread(members);
            if (!fresh)
                return log_.say(node::Level::error, "members",
                                "could not load the recovered membership: " + fresh.error().what);
            if (node::is_still_member(config_, *fresh)) {
                recovered_ = std::move(members);
                reload_ = true;
                return agent.stop_when_idle();
            }
            std::erase_if(fresh->nodes, [&](const config::Node& node) { return node.name == config_.local; });
            members = config::members_of(*fresh, members.edition).value_or(config::Membership{members.edition, {}});
        }
        const std::string text = "the cluster was recovered without this host: pgcm stops the server and ends";
        log_.say(node::Level::error, "members", text, {{"hint", "`pgcm join` adds this host again"}});
        note(text);
        recovered_ = std::move(members);
        ending_ = removed_ = true;
        agent.stop();
    }

    asio::awaitable<void> await_recovery(asio::steady_timer& timer, Agent& agent, const bool& ended) {
        std::future<bool> running;
        while (!ended) {
            timer.expires_after(1s);
            co_await timer.async_wait(asio::use_awaitable);
            if (ended || (running.valid() && running.wait_for(0s) != std::future_status::ready)) continue;

            // A primary under a lease is never left without its guard.
            const bool may_suspend = config_.policy.quorum == Quorum::any || !agent.state().serving_since;
            if (running.valid() && running.get() && may_suspend) {
                suspends_ = reload_ = true;
                co_return agent.stop_when_idle();
            }
            if (config_.policy.quorum == Quorum::any || agent.state().no_primary_since)
                running = on_disk_thread(
                    [directory = config_.state_dir] { return node::is_held(directory, node::HoldReason::promotion); });
        }
    }

    // The future is invalid if the disk hangs.
    std::future<bool> on_disk_thread(std::function<bool()> job) {
        const auto task = std::make_shared<std::packaged_task<bool()>>(std::move(job));
        auto result = task->get_future();
        return disk_.submit([task] { (*task)(); }) ? std::move(result) : std::future<bool>{};
    }

    // Between two agents.
    Result<void> follow_recovery(State& remembered) {
        const auto members = std::exchange(recovered_, std::nullopt);
        const bool suspends = std::exchange(suspends_, false) && !ending_;
        if (!members && !suspends) return {};
        if (removed_) return node::stand_down(config_, *members).and_then([this] { return drop_guard(); });

        // The last agent's pending writes must not replace the state that a recovery stores.
        if (members) await_pending_writes();
        if (auto done = members ? node::store_recovery(config_, *members, remembered) : suspend(); !done) return done;

        auto fresh = options_.reread(std::nullopt);
        if (!fresh) return fail(fresh.error());
        if (fresh->policy.members == config_.policy.members) return {};
        if (fresh->local != config_.local || fresh->state_dir != config_.state_dir ||
            fresh->server.data_dir != config_.server.data_dir)
            return fail("the node or its directories have changed in " + config_.path, "systemctl restart pgcm-watch");
        config_ = std::move(*fresh);
        remembered = failover::state_after_recovery(remembered, config_.policy.members);
        inherited_ = {};
        log_.say(node::Level::info, "members", "loaded the membership of the recovered cluster",
                 {{"members", to_string(config_.policy.members)}});
        return {};
    }

    Result<void> suspend() {
        log_.say(node::Level::warning, "recover", "the agent is suspended while a command promotes the server");
        if (auto held = begin_hold(); !held) return held;
        while (!ending_ &&
               (node::is_held(config_.state_dir, node::HoldReason::promotion) || !watch_lock_.try_lock("watch"))) {
            tell_alive();
            std::this_thread::sleep_for(100ms);
            ending_ = signals_.take().value_or(reload_signal) != reload_signal;
        }
        return {};
    }

    Result<config::Config> load_again() {
        auto fresh = options_.reread ? options_.reread(told_members_) : fail("there is nothing to read again");
        if (!fresh) return fresh;
        if (fresh->local != config_.local || fresh->state_dir != config_.state_dir)
            return fail("cluster.local and state.dir change only with a restart");
        if (options_.for_real() && fresh->policy.members == Edition{} && config_.policy.members != Edition{} &&
            fresh->cluster == config_.cluster)
            return fail(config::members_path(config_.state_dir) + " is missing or damaged");

        const auto &old_dir = config_.server.data_dir, &new_dir = fresh->server.data_dir;
        if (options_.for_real() && new_dir != old_dir && real_place(new_dir) != real_place(old_dir))
            if (const auto claimed = claim_data_directory(new_dir); !claimed) return fail(claimed.error());
        return fresh;
    }

    void reread(Agent& agent) {
        auto fresh = load_again();
        reload_error_ = fresh ? "" : fresh.error().what;
        if (!fresh)
            return log_.say(node::Level::error, "configuration", "kept the old configuration: " + reload_error_,
                            {{"hint", fresh.error().hint}});
        config_ = std::move(*fresh);
        reload_ = true;
        Facts facts{{"file", config_.path}};
        if (config_.policy.members != Edition{}) facts.push_back({"members", to_string(config_.policy.members)});
        log_.say(node::Level::info, "configuration", "the configuration was read again", facts);
        agent.stop_when_idle();
    }

    const RunOptions& options_;
    std::optional<config::Membership> told_members_;
    config::Config config_;
    SystemClock clock_;
    node::Log log_;
    std::string boot_;
    http::Publisher publisher_;
    Histogram turns_;
    const std::vector<NativeSocket> passed_ = passed_sockets();
    node::DiskWriter disk_;
    node::JournalWriter journal_writer_{disk_, clock_, options_.dry_run ? "" : config_.state_dir};
    node::ProgressFile progress_{disk_, clock_, config_.state_dir};
    node::DiskWriter output_;
    node::WorkerLauncher workers_{config_, disk_, clock_, log_};
    FileLock watch_lock_;
    std::vector<FileLock> data_directory_locks_;
    std::optional<Guard> guard_;
    failover::LeaseRecord inherited_;
    std::optional<ReloadState> reload_state_;      // between two agents
    std::optional<config::Membership> recovered_;  // to store when the agent has ended
    bool suspends_ = false;                        // for `pgcm recover`, when the agent has ended
    std::string reload_error_;
    bool reload_ = false;
    bool ending_ = false;
    bool removed_ = false;  // from the cluster
    Signals signals_;
};

}  // namespace

Result<int> run(config::Config config, const RunOptions& options) {
    if (options.acts && !config.local)
        return fail(ErrorCode::usage, config.path + ": cluster.local is not set, and this host's name is not a node's",
                    "set cluster.local, or $PGCM_NODE");
    if (config.policy.quorum == Quorum::majority && options.once)
        return fail(ErrorCode::usage, "watch --once cannot hold a lease between its runs",
                    "run watch as a service, or set failover.quorum = \"any\"");
    return Runner(std::move(config), options).run();
}

}  // namespace pgcm::agent
