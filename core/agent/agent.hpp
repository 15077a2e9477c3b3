#pragma once
// The loop of `pgcm watch` and `pgcm serve`: tells Failover what it sees, and carries out what comes of it.
#include <random>

#include "agent/alert_filter.hpp"
#include "agent/archive_tracker.hpp"
#include "agent/hba_restorer.hpp"
#include "agent/hba_updater.hpp"
#include "agent/host_checks.hpp"
#include "agent/lease_executor.hpp"
#include "agent/node_checker.hpp"
#include "agent/outage_meter.hpp"
#include "agent/publish.hpp"
#include "agent/route_check.hpp"
#include "agent/slot_keeper.hpp"
#include "agent/virtual_ip/keeper.hpp"
#include "failover/site_lag.hpp"
#include "monitor/host_watch.hpp"
#include "monitor/login_check.hpp"
#include "monitor/observer.hpp"
#include "monitor/service_check.hpp"
#include "node/hooks.hpp"
#include "node/journal_writer.hpp"
#include "node/local_node.hpp"
#include "node/move_check.hpp"
#include "os/lock.hpp"

namespace pgcm::agent {

struct RunOptions {
    bool once = false;     // once() is called, not watch(): one turn, for cron
    bool acts = true;      // false: observes and publishes only
    bool dry_run = false;  // decides and reports the same, does nothing; no other agent may count on this one
    bool tells = false;    // NDJSON on standard output
    int verbosity = 0;
    bool is_held = false;  // by a major upgrade: it does not act, but clients must still reach the primary
    // For SIGHUP, and for a new list of members; a host without a node keeps none on disk, and is told its last one.
    std::function<Result<config::Config>(const std::optional<config::Membership>& told)> reread;
    // Changes something: runs hooks, writes the state directory.
    bool for_real() const { return acts && !dry_run; }
    // Tends the poolers and the virtual IP address.
    bool routes_clients() const { return for_real() || is_held; }
};

// What an agent leaves to the next one of its process after a change of the membership. On busy hosts, the logins of
// all agents at once would take longer than the primary's lease lasts.
struct ReloadState {
    std::map<NodeName, monitor::DetachedProbe> probes;
    std::map<NodeName, postgres::DetachedSession> voters;
    std::map<NodeName, monitor::LoginHistory> logins;
    std::deque<node::Hooks::Event> hook_events;
};

class Agent {
  public:
    // The options and all of `around` outlive it.
    Agent(asio::io_context& io, config::Config config, AgentContext around, const RunOptions& options,
          State remembered);

    // Every scan_period, and whenever an event tells. Runs until stop().
    asio::awaitable<void> watch();
    // One turn with its actions carried out, for cron. False when one of them failed.
    asio::awaitable<bool> once();
    // Ends watch(): now, or as soon as no operation runs and the agent has lived for a scan_period.
    void stop();
    void stop_when_idle();
    const State& state() const { return failover_.state(); }
    // Of the lease, for the next agent of this process.
    failover::LeaseRecord record() const;
    // Whether stop() leaves the sessions open for detach(), which is called when all coroutines have ended.
    void keep_sessions(bool keeps) { keeps_sessions_ = keeps; }
    std::optional<ReloadState> detach();
    void attach(ReloadState kept);  // before watch()

  private:
    // Whatever happens comes by here: Failover is told, and what it wants is done, but for the action to begin.
    failover::Output step(failover::Learned learned);
    void learn(failover::Learned learned);

    View look();
    std::string status_message() const;
    std::optional<monitor::Heartbeat> heartbeat() const;
    void publish(const failover::Turn& turn);
    void run_checks(const failover::Turn& turn, bool begins_action);
    void queue_probe_result(bool changed);
    void write_state(const State& state);
    void tell_alert(const std::string& event, const Alert& alert);
    void note(std::string action, EventState state, std::string text, milliseconds took = 0ms, std::string step = {});
    void tell_changes(const TurnResult& result);
    void tell_outage(const View& view);
    bool awaits_lease_after_reload(const View& view) const;
    asio::awaitable<void> complete_timer_run();
    void start_planned_operation(const View& view);
    void settle_interrupted_change(const failover::Turn& turn);
    void start_backup_worker(const View& view);
    void look_for_members(const View& view);
    void take_members(const std::string& setting);
    void keep_members(const config::Membership& members);
    void check_for_proposed_witness();
    asio::awaitable<void> test_witness_login(config::Witness witness);
    void check_for_moves();
    void follow_moves(const config::StoredMembership& stored, const config::Moves& moves);
    void record_verified_moves(const std::vector<node::MoveCheck>& checks);
    void schedule(std::optional<BootTime> at);
    asio::awaitable<void> keep_host_current();
    void check_for_resume();
    void check_for_site_confirmation();
    bool knows_pause(const std::function<bool(const Pause&)>& matches) const;
    asio::awaitable<void> look_at_host(bool at_directory);
    asio::awaitable<LocalHost> inspect();
    asio::awaitable<bool> is_outdated(const Action& action, const View& view);
    bool may_have_operation(bool was_primary) const;
    asio::awaitable<bool> look_at_operation(milliseconds patience = 5s);  // whether it shows something new

    void begin(const failover::Output& output);
    void warm_up_for_promotion(const failover::Turn& turn);
    void begin_fence(const Action& action, failover::GuardTimes times);
    void begin_work(asio::awaitable<void> work, std::optional<Action> action = {});
    void after_work();
    asio::awaitable<void> perform(Action action, View view);  // leaves `ended_`
    void report_step(const Step& step);
    void probe_local_now();
    void tell_end(const failover::ActionEnded& ended);
    asio::awaitable<void> fence(Action action, failover::GuardTimes times);
    asio::awaitable<bool> permitted(const Action& action);
    void begin_dry_run(const std::vector<Action>& actions);
    asio::awaitable<void> tell_dry_run(std::vector<Action> actions, View view);
    asio::awaitable<void> finish(View view);
    bool may_stop_when_idle() const;
    bool is_busy_primary() const;
    bool awaits_hooks() const;
    void keep_slots(const View& view);
    std::optional<std::string> route_problem() const;
    Alerts own_alerts() const;
    Alerts all_alerts(const View& view) const;
    bool local_accepts() const;

    asio::io_context& io_;
    const config::Config config_;
    AgentContext around_;
    const RunOptions& options_;

    std::optional<node::LocalNode> local_node_;  // empty where nothing is acted on
    monitor::Observer observer_;
    monitor::HostWatch host_;
    std::unique_ptr<node::ActionExecutor> action_executor_;  // null likewise
    std::optional<FileLock> operation_lock_;
    node::JournalWriter journal_writer_;
    std::unique_ptr<node::Hooks> hooks_;  // null where none are run
    HbaUpdater hba_updater_{io_.get_executor(), config_, observer_, around_.clock, around_.log, around_.workers};
    HbaRestorer hba_restorer_{io_.get_executor(), config_, observer_.resolver(), around_.log};
    monitor::ServiceCheck service_check_{io_.get_executor(), config_, around_.clock, observer_.resolver()};
    monitor::LoginCheck login_check_{io_.get_executor(), config_, around_.clock, observer_};
    node::PoolerKeeper poolers_{io_.get_executor(), config_, around_.clock, around_.log};

    failover::Failover failover_;
    std::optional<View> last_view_;
    std::optional<failover::NodeSeen> pending_probes_;  // that failover_ has not learned of yet
    BootTime probes_awaited_until_{};                   // since failover_ last asked for them
    std::optional<NodeName> candidate_;                 // whose promotion the last turn awaited
    BootTime checks_postponed_until_;
    node::LoopPoster poster_;
    std::unique_ptr<LeaseExecutor> lease_executor_;  // null where no lease is used
    std::mt19937_64 random_{std::random_device{}()};
    bool state_lost_ = false;  // the last write of the state failed
    bool has_published_ = false;
    std::string told_;                                      // change_key() of the last turn that was told
    std::map<std::string, std::optional<Alert>> standing_;  // alerts, and reasons without one, of that turn
    std::map<std::string, int> reason_counts_;              // how often each was logged since `reasons_counted_at_`
    BootTime reasons_counted_at_{};
    AlertFilter alert_filter_;
    std::optional<HostChecks> host_checks_;          // empty where nothing is acted on
    std::optional<SlotKeeper> slot_keeper_;          // empty unless it acts, and stays for longer than one turn
    std::optional<NodeChecker> node_checker_;        // likewise
    std::optional<ArchiveTracker> archive_tracker_;  // likewise
    std::optional<VirtualIpKeeper> virtual_ip_;      // empty without network.virtual_ip, or unless it routes clients
    RouteCheck route_check_{config_, around_.publisher.checks()};
    failover::SiteLagMeter site_lag_meter_;
    std::optional<BootTime> site_confirmed_at_;  // by the operator
    OutageMeter outage_;
    BootTime promoted_at_{};  // when the last promotion of the local server ended
    const std::shared_ptr<const Policy> shared_policy_ = std::make_shared<const Policy>(config_.policy);  // for HTTP
    ScanSchedule scans_{};  // of all that it does every scan_period
    asio::steady_timer tick_;
    asio::steady_timer again_;
    asio::steady_timer host_tick_;
    asio::steady_timer commit_poll_{io_};
    asio::cancellation_signal abandon_;
    asio::cancellation_signal cancel_move_check_;
    std::optional<BootTime> change_interrupted_at_;  // or when a worker was last started for that
    BootTime moves_due_at_{};
    std::map<NodeName, std::string> move_messages_;  // as last logged
    bool checks_moves_ = false;
    bool had_moves_ = true;             // at the last check; the configuration may have been loaded with some
    std::optional<WallTime> resumed_;   // the pause that `pgcm resume` ended on this host
    std::vector<Action> told_dry_run_;  // what a dry run has told that it would do
    bool resume_marker_failed_ = false;
    bool stopping_ = false;
    bool stop_when_idle_ = false;
    bool keeps_sessions_ = false;
    Edition newest_members_ = config_.policy.members;          // that it has read
    std::optional<BootTime> members_asked_at_;                 // of the server that knows a newer list
    failover::LeaseRecord initial_lease_ = around_.inherited;  // under failover.quorum = "any"
    bool ticked_ = false;                                      // it has lived for a scan_period
    bool at_work_ = false;                                     // one piece of work other than a fence is carried out
    std::optional<failover::ActionEnded> ended_;               // what came of the last action
    std::optional<Action> held_up_;                            // to begin, but for other work that was begun before
    bool abandoned_ = false;                  // by a fence, which may be over before it has come to its end
    int working_ = 0;                         // coroutines that carry something out, fences among them
    bool unfinished_ = false;                 // an operation was broken off: by a kill, a fence, a failure
    BootTime finish_from_{};                  // to be ended from then on
    milliseconds finish_pause_{1s};           // after the next failure of that
    std::optional<OperationFile> under_way_;  // what the disk said of it, or of the one that runs, when last asked
};

// `pgcm watch` and `pgcm serve` from start to end: locks, signals, threads, the agent and its replacement on SIGHUP.
// Runs until SIGTERM or SIGINT (0), or for one turn (0, or 1 when an action failed). A second signal ends the process
// at once. Error: busy when another watch runs on this node; usage where the configuration cannot be run.
Result<int> run(config::Config config, const RunOptions& options);

}  // namespace pgcm::agent
