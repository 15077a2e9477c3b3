// Carries out the steps of a restore or an undo on the primary's host.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "backup/carry_over.hpp"
#include "backup/orders.hpp"
#include "backup/restore_host.hpp"
#include "backup/restore_rules.hpp"
#include "backup/unlogged.hpp"
#include "operation/held_primary.hpp"
#include "operation/store.hpp"
#include "output/units.hpp"
#include "postgres/protocol.hpp"

namespace pgcm::backup {
namespace {

constexpr milliseconds hold_timeout = 20s, repeat_interval = 2s, cancel_check_interval = 1s;

class RestoreCoordinator {
  public:
    explicit RestoreCoordinator(RestoreHost& host)
        : host_(host),
          record_(host.record()),
          local_(*host.config().local),
          cluster_(host.config(), postgres::worker_session) {}

    Result<void> run() {
        if (host_.is_agent_held())
            if (auto held = host_.hold_agent(); !held) return held;

        while (auto* step = record_.operation.current_step()) {
            if (host_.is_asked_to_abandon() && !is_being_released(record_)) return host_.abandon();
            const auto index = static_cast<std::size_t>(step - record_.operation.steps.data());
            step->begin(now());
            if (auto saved = host_.save(); !saved) return saved;
            (void)publish();

            const auto outcome = execute(task_of(*step));
            const auto end = end_step(record_, outcome, now());
            if (auto saved = host_.save(); !saved) return saved;
            if (end == StepEnd::repeat) {
                (void)publish();
                cluster_.sleep(repeat_interval);
                return fail(outcome.error());
            }
            operation::record_in_history(config(), record_.operation, record_.operation.steps.at(index));
        }

        // In the other order, the agent would take the operation for abandoned.
        cluster_.wait_until(config().command_timeout, [this](const View&) { return publish().has_value(); });
        return host_.end();
    }

  private:
    using Task = CoordinatorTask;
    using Detail = Result<std::string>;

    const config::Config& config() const { return host_.config(); }
    WallTime now() const { return cluster_.clock().wall(); }
    const Observation& local() const { return *cluster_.view().find(local_); }

    // Best effort, because the server may be down; the record on disk is what counts.
    Result<void> publish() {
        const auto store = [this](operation::StoredOperation& stored) -> Result<void> {
            if (stored && stored->is_active() && stored->id != record_.operation.id)
                return fail("another operation has begun");
            const bool is_cancelled = stored && stored->id == record_.operation.id && stored->is_cancelled;
            if (is_cancelled && can_be_cancelled(record_)) record_.operation.is_cancelled = true;
            stored = record_.operation;
            return {};
        };
        cluster_.probe();
        return cluster_.primary()
            .and_then([&](const NodeName& primary) { return operation::change_operation(cluster_, primary, store); })
            .map([](const operation::StoredOperation&) {});
    }

    // Rule 7.
    bool has_successor() {
        return std::ranges::any_of(cluster_.probe().nodes, [this](const Observation& node) {
            return node.node != local_ && accepts_as(Role::primary, node) && node.mark &&
                   node.mark->term >= record_.term;
        });
    }

    Detail execute(Task task) {
        if (is_void_after_failover(task) && has_successor()) return "another node has become the primary";

        Result<void> done;
        switch (task) {
            case Task::restore: return restore();
            case Task::await_copies: done = await_copies(); break;
            case Task::await_holds:
                done = await_sessions(upgrade::held_session, "hold the agents", hold_timeout);
                break;
            case Task::hold_agent: done = hold_agent(); break;
            case Task::await_stops: done = await_stops(); break;
            case Task::stop_server: done = stop_server(); break;
            case Task::promote: return promote({});
            case Task::swap: return swap();
            case Task::start_new: done = run_server(); break;
            case Task::serve: return serve();
            case Task::await_standbys: return await_standbys();
            case Task::release_new: done = release(true); break;
            case Task::start_old: return start_old();
            case Task::release_old: done = release(false); break;
            case Task::discard: done = host_.discard(); break;
        }
        return done.map([] { return std::string{}; });
    }

    // While the cluster runs as usual.
    Result<void> check_goes_on() {
        if (cluster_.clock().now() < cancel_check_at_) return {};
        cancel_check_at_ = cluster_.clock().now() + cancel_check_interval;
        if (host_.is_asked_to_abandon()) return fail(ErrorCode::interrupted, "abandoned by the operator");

        cluster_.probe();
        const auto primary = cluster_.primary();
        if (primary && *primary != local_)
            return fail(local_.str() + " is no longer the primary", "run the restore again");
        const auto stored = operation::read_operation(cluster_, local_);
        if (stored && *stored && (*stored)->is_cancelled) record_.operation.is_cancelled = true;
        if (record_.operation.is_cancelled) return fail(ErrorCode::interrupted, "cancelled by the operator");
        return {};
    }

    Detail restore() {
        // After a reboot, the agent may still be starting the server.
        cluster_.wait_until(config().command_timeout, [this](const View&) { return cluster_.primary().has_value(); });
        auto done = check_goes_on();
        auto order = record_;
        order.operation.steps.clear();
        upgrade::OrderClient agents{cluster_};
        if (done) done = agents.open(record_.participants);
        for (const auto& node : record_.participants) {
            if (done) done = send_order(agents, node, Order::begin, {{"record", order}}).map([](const auto&) {});
            agents.close(node);
        }
        if (!done || !record_.plan) return done.map([] { return std::string{}; });

        const Watch watch = [this] { return check_goes_on(); };
        const auto copy = host_.incoming();
        return local_repository(config())
            .and_then([&](const auto& repository) { return copy.restore(*repository, *record_.plan, watch); })
            .and_then([&] { return promote(watch); })
            .map([this](const std::string& reached) { return describe(*record_.plan) + "; " + reached; });
    }

    std::string captured_path() const { return config().state_dir + "/restore.sql"; }

    Result<void> capture() const {
        return local_server(config()).and_then(capture_catalog).and_then([this](const std::string& sql) {
            return write_file(captured_path(), sql);
        });
    }

    // A restore does it while the present server runs, and an undo after it has stopped. Returns how far it has
    // replayed.
    Detail promote(const Watch& watch) {
        const auto members = config::members_of(config(), {record_.term, config().policy.members.number + 1});
        const auto repository = local_repository(config());
        if (!members || !repository) return fail(members ? repository.error() : members.error());
        record_.members = config::setting_text(*members);

        std::string detail;
        const auto carry_over = [&](const node::HostServer& restored, const std::string& reached) -> Result<void> {
            detail = reached;
            const auto captured = (record_.plan ? capture() : restore_unlogged_files(restored)).and_then([this] {
                return read_file(captured_path());
            });
            if (!captured) return fail(captured.error());
            if (!*captured) return fail(captured_path() + " is missing");
            return carry_over_catalog(restored, **captured, config(), *members, record_.operation)
                .map([this](Timeline timeline) { record_.timeline = timeline; });
        };
        const auto copy = host_.incoming();
        auto done = copy.adopt_configuration();
        if (done && !record_.plan) done = save_unlogged_files(copy.path(), config().server.bin_dir);
        if (done) done = copy.promote(**repository, record_.plan, carry_over, watch);
        if (done && record_.timeline <= record_.left)
            return fail("the copy got the timeline " + to_string(record_.timeline) + ", which is in use");
        return done.map([&] { return detail; });
    }

    // Each program of a participant ends by itself if it makes no progress.
    Result<void> await_copy(const NodeName& node) {
        upgrade::OrderClient agents{cluster_};
        for (auto answered_at = cluster_.clock().now();; cluster_.sleep(200ms)) {
            if (auto goes_on = check_goes_on(); !goes_on) return goes_on;
            const auto answer = send_order(agents, node, Order::record, {{"id", record_.operation.id}});
            // Its host may reboot.
            if (!answer && cluster_.clock().now() < answered_at + config().command_timeout) continue;
            if (!answer) return fail(answer.error());
            if (answer->is_null()) return fail(node.str() + " has left the restore", "on its host: pgcm history");

            answered_at = cluster_.clock().now();
            const auto theirs = answer->get<RestoreRecord>();
            if (const auto& error = theirs.error)
                return fail(error->code, "on " + node.str() + ": " + error->what, error->hint);
            if (theirs.phase == Phase::restored) return {};
        }
    }

    Result<void> await_copies() {
        Result<void> done;
        for (const auto& node : record_.participants)
            if (done) done = await_copy(node);
        return done;
    }

    std::vector<std::string> participants_without(std::string (*session)(const NodeName&)) const {
        std::vector<std::string> names;
        for (const auto& node : record_.participants)
            if (!has_session(local(), session(node))) names.push_back(node.str());
        return names;
    }

    Result<void> await_sessions(std::string (*session)(const NodeName&), std::string_view what, milliseconds timeout) {
        const auto is_primary = [this] { return cluster_.primary() == local_ && local().timeline == record_.left; };
        cluster_.wait_until(timeout,
                            [&](const View&) { return is_primary() && participants_without(session).empty(); });
        if (!is_primary()) return fail("the primary has changed since the restore began", "run it again");

        const auto missing = participants_without(session);
        if (missing.empty()) return {};
        return fail(fmt::format("could not {} of {}", what, fmt::join(missing, ", ")),
                    "on those hosts: journalctl -u pgcm-watch");
    }

    // Rule 3. Only once the local agent is gone is it certain that no participant has seen it and left.
    Result<void> hold_agent() {
        auto done = host_.is_agent_held() ? run_server() : Result<void>{};
        if (done) done = await_sessions(upgrade::held_session, "hold the agents", hold_timeout);
        if (done) (void)cluster_.query(local_, "CHECKPOINT");  // shortens the shutdown
        if (done) done = host_.hold_agent();
        if (!done) return done;

        if (!cluster_.wait_until(repeat_interval,
                                 [this](const View&) { return !has_session(local(), agent_session(local_)); }))
            return fail("the local agent is still connected");
        return await_sessions(upgrade::held_session, "hold the agents", 0ms);
    }

    Result<void> await_stops() {
        if (!record_.outage_began) record_.outage_began = now();
        return run_server().and_then([this] { return publish(); }).and_then([this] {
            return await_sessions(stopped_session, "stop the servers", config().command_timeout);
        });
    }

    // A later restore to a time before now needs a commit after that time.
    Result<void> stop_server() {
        auto done = run_server();
        record_.left_at = now();
        const auto server = done.and_then([this] { return local_server(config()); });
        done = server.and_then(
            [this](const auto& running) { return archive_until_now(running, config().command_timeout); });
        if (done && !record_.plan) done = capture();
        return done.and_then([this] { return host_.stop(); });
    }

    Detail swap() {
        auto done = check_nobody_left();
        // The agent may have changed it since, as may the operator.
        if (const auto copy = host_.incoming();
            done && copy.exists() && !side_copy_of(config(), record_.outgoing).exists())
            done =
                copy.adopt_configuration().and_then([&] { return discard_unlogged_files(copy.path()); }).and_then([&] {
                    return note_departure(copy.path(), record_.timeline,
                                          {record_.left_at.value_or(now()), record_.left, Departure::Kind::in_place});
                });
        return done.and_then([this] { return host_.swap(); }).map([this] {
            return side_copy_of(config(), record_.outgoing).path();
        });
    }

    // An operator who gave this host up has let the other agents elect a primary.
    Result<void> check_nobody_left() {
        const auto& view = cluster_.probe();
        for (const auto& node : view.nodes) {
            const bool is_participant = std::ranges::count(record_.participants, node.node) > 0;
            const bool has_left = is_participant && has_session(node, agent_session(node.node));
            if (has_left || (node.node != local_ && accepts_as(Role::primary, node)))
                return fail(ErrorCode::refused, node.node.str() + " has left the restore, so this server stays down",
                            "on this host: pgcm restore --abandon");
        }
        return {};
    }

    Result<void> run_server() {
        if (!host_.is_running())
            if (auto started = check_nobody_left().and_then([this] { return host_.start(true); }); !started)
                return started;

        cluster_.wait_until(config().policy.primary_start_timeout,
                            [this](const View&) { return local().reach == Reach::accepting || !host_.is_running(); });
        if (local().reach == Reach::accepting) return {};
        return fail("the server does not accept connections: " + local().message, "see the server log");
    }

    std::vector<std::string> participants_not_streaming() const {
        std::vector<std::string> names;
        for (const auto& name : record_.participants) {
            const auto* node = cluster_.view().find(name);
            const bool is_delayed = config().find(name)->delay > 0ms && node->reach == Reach::accepting;
            if (!is_delayed && !streams(*node, local(), config().policy)) names.push_back(name.str());
        }
        return names;
    }

    bool wait_while_running(milliseconds timeout, const std::function<bool()>& condition) {
        cluster_.wait_until(
            timeout, [&](const View&) { return condition() || !host_.is_running() || host_.is_asked_to_abandon(); });
        return accepts_as(Role::primary, local()) && condition();
    }

    Detail serve() {
        if (auto running = run_server(); !running) return fail(running.error());
        if (wait_while_running(config().command_timeout, [this] { return operation::can_commit(local()); }))
            return "writes were unavailable for " + output::duration(now() - record_.outage_began.value_or(now()));
        // The agent lets commits go on without a standby.
        if (!config().policy.sync_strict && accepts_as(Role::primary, local())) return "no standby streams yet";
        return fail("commits still wait for a synchronous standby", "on the standbys: pgcm history");
    }

    Detail await_standbys() {
        if (auto running = run_server(); !running) return fail(running.error());
        if (wait_while_running(config().command_timeout, [this] { return participants_not_streaming().empty(); }))
            return "";

        const auto text = fmt::format("still waiting for {}", fmt::join(participants_not_streaming(), ", "));
        const auto voters = cluster_.view().voters();
        const auto reachable = std::ranges::count(voters, Reach::accepting, &Observation::reach);
        const bool has_majority = config().policy.quorum == Quorum::any || reachable >= majority_of(voters.size());
        if (has_majority && accepts_as(Role::primary, local())) return text;
        return fail(text, "on those hosts: pgcm history");
    }

    // A server that stays down is the agent's to start, as a standby.
    Detail start_old() {
        if (!host_.is_agent_held()) return "";
        if (const auto running = run_server(); !running) return running.error().what;
        (void)publish();
        wait_while_running(hold_timeout, [this] { return participants_not_streaming().empty(); });
        return "";
    }

    Result<void> release(bool with_new_data) {
        if (host_.is_agent_held()) {
            auto done = with_new_data && !has_successor() ? run_server() : Result<void>{};
            if (done && with_new_data) done = host_.adopt_membership(record_.members);
            if (!done) return done;
            // Without a first lease, the agent gets one as after any start.
            const bool are_all_held = cluster_.wait_until(repeat_interval, [this](const View&) {
                return config().nodes.size() == record_.participants.size() + 1 &&
                       participants_without(upgrade::held_session).empty();
            });
            if (are_all_held && config().policy.quorum == Quorum::majority)
                (void)operation::write_first_lease(config(), cluster_.view(), with_new_data ? record_.term : 0);
        }
        if (auto released = host_.release_agent(); !released) return released;

        cluster_.wait_until(hold_timeout, [this](const View&) {
            return has_session(local(), agent_session(local_)) && participants_without(agent_session).empty();
        });
        return {};
    }

    RestoreHost& host_;
    RestoreRecord& record_;
    NodeName local_;
    operation::BlockingCluster cluster_;
    BootTime cancel_check_at_{};
};

}  // namespace

Result<void> coordinate_restore(RestoreHost& host) {
    return RestoreCoordinator{host}.run();
}

}  // namespace pgcm::backup
