// The primary's part in an upgrade, its rollback or its end (PROTOCOL.md, "Major upgrades").
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/state_store.hpp"
#include "agent/workers.hpp"
#include "commands/planned/store.hpp"
#include "failover/promises.hpp"
#include "output/units.hpp"
#include "postgres/protocol.hpp"
#include "upgrade/background_pause.hpp"
#include "upgrade/carry_over.hpp"
#include "upgrade/layout.hpp"
#include "upgrade/order_client.hpp"
#include "upgrade/primary.hpp"
#include "upgrade/programs.hpp"
#include "upgrade/seed.hpp"
#include "upgrade/statistics.hpp"
#include "upgrade/steps.hpp"

namespace pgcm::upgrade {
namespace {

// PgBouncer disconnects a client that has waited for query_wait_timeout, 120 s by default.
constexpr milliseconds longest_upgrade_pause = 100s;
// After this, a majority does without the other standbys, and a wait that needs them starts over.
constexpr milliseconds standbys_timeout = std::chrono::minutes{10};
constexpr milliseconds hold_timeout = 20s, step_retry_interval = 2s;

class Coordinator {
  public:
    explicit Coordinator(UpgradeHost& host)
        : host_(host),
          record_(host.record()),
          operation_(record_.operation),
          local_(*host.config().local),
          cluster_(host.config(), postgres::worker_session),
          primary_(host, cluster_) {}

    Result<void> run() {
        if (is_holding())
            if (auto held = host_.hold_agent(); !held) return held;

        for (;;) {
            const auto request = read_request(config().state_dir);
            if (request && request != LocalRequest::rollback) return host_.abandon(*request);
            if (is_rollback_requested()) go_back(std::nullopt);

            auto* step = operation_.current_step();
            if (step == nullptr) return end();
            if (auto done = run_step(*step); !done) {
                cluster_.sleep(step_retry_interval);
                return done;
            }
        }
    }

  private:
    using Kind = commands::PlannedStepKind;
    using Detail = Result<std::string>;

    const config::Config& config() const { return host_.config(); }
    WallTime now() const { return cluster_.clock().wall(); }
    bool is_holding() const { return record_.is_committed && !record_.is_released; }
    bool goes_forward() const { return operation_.kind == OperationKind::upgrade && !record_.goes_back; }
    const Copy& target() const { return goes_forward() ? record_.new_copy : record_.old_copy; }

    bool is_rollback_requested() const {
        return goes_forward() && !record_.is_released && read_request(config().state_dir) == LocalRequest::rollback;
    }
    bool is_interrupted() const {
        const auto request = read_request(config().state_dir);
        return request && (request != LocalRequest::rollback || is_rollback_requested());
    }

    // Best effort, because the server may be down; the record on disk is what counts.
    Result<void> publish() {
        const auto store = [this](commands::StoredOperation& stored) -> Result<void> {
            stored = operation_;
            return {};
        };
        cluster_.probe();
        return cluster_.primary()
            .and_then([&](const NodeName& primary) { return commands::change_operation(cluster_, primary, store); })
            .map([](const commands::StoredOperation&) {});
    }

    // Error: the step must be repeated.
    Result<void> run_step(commands::PlannedStep& step) {
        is_repeated_ = step.state == StepState::running;
        step.begin(now());
        if (auto saved = host_.save(); !saved) return saved;
        const auto published = publish();
        // The standbys leave the upgrade unless they see these steps.
        const bool must_be_seen = (step.kind == Kind::hold || step.kind == Kind::stop) && !record_.is_committed;

        const auto outcome = must_be_seen && !published ? Detail{fail(published.error())} : execute(step);
        if (!outcome && is_interrupted()) return {};

        // Clients may have committed on the server that runs now, so only the operator may give it up.
        const bool is_past_return = is_holding() && (!goes_forward() || record_.has_new_data);
        if (!outcome && is_past_return) {
            step.detail = "to be repeated: " + outcome.error().what;
            (void)host_.save().and_then([this] { return publish(); });
            return fail(outcome.error());
        }

        step.end(outcome, now());
        commands::record_in_history(config(), operation_, step);
        if (!outcome) go_back(outcome.error());
        return host_.save();
    }

    // Without an error, the operator has asked for it.
    void go_back(std::optional<Error> error) {
        for (auto& step : operation_.steps)
            if (step.state == StepState::planned || step.state == StepState::running) step.state = StepState::skipped;
        operation_.is_cancelled = !error;
        if (!operation_.error) operation_.error = std::move(error);

        const bool has_nothing_to_undo = record_.is_released || operation_.kind == OperationKind::finish_upgrade;
        if (has_nothing_to_undo || std::exchange(record_.goes_back, true)) return;
        if (operation_.error)
            operation_.error->what += fmt::format("; the cluster still runs PostgreSQL {}",
                                                  (record_.is_committed ? record_.old_copy : host_.current()).version);
        std::ranges::copy(return_steps(local_, record_.old_copy.version, record_.is_committed),
                          std::back_inserter(operation_.steps));
    }

    Result<void> end() {
        using enum commands::OperationState;
        operation_.state = operation_.error ? failed : operation_.is_cancelled ? cancelled : done;
        // In the other order, the agent would take the operation for abandoned.
        cluster_.wait_until(config().command_timeout, [this](const View&) { return publish().has_value(); });
        return host_.end_operation();
    }

    Detail execute(const commands::PlannedStep& step) {
        const auto plain = [](const Result<void>& done) { return done.map([] { return std::string{}; }); };
        switch (step.kind) {
            case Kind::prepare: return prepare();
            case Kind::hold: return plain(hold_standbys());
            case Kind::stop: return plain(stop());
            case Kind::pg_upgrade: return plain(upgrade_data());
            case Kind::start: return plain(primary_.start(target()));
            case Kind::serve: return serve();
            case Kind::standbys: return wait_for_standbys();
            case Kind::release: return plain(release());
            case Kind::analyze: return analyze();
            case Kind::remove_copy: return remove_copy(step.node);
            default: return fail(fmt::format("the step {} does not belong to an upgrade", name_of(step.kind)));
        }
    }

    Detail prepare() {
        const auto survey = survey_primary(record_.old_copy, record_.new_copy.version);
        if (!survey) return fail(survey.error());
        record_.initdb_options = survey->initdb_options;
        record_.superuser = survey->superuser;
        return create_new_copy();
    }

    Detail create_new_copy() {
        const Survey survey{record_.initdb_options, record_.superuser, {}, {}};
        return host_.remove(record_.new_copy)
            .and_then([&] { return run_initdb(record_.new_copy, survey); })
            .and_then([&] { return carry_over_configuration(record_.old_copy, record_.new_copy, record_.settings); })
            .map([this](const std::vector<std::string>& dropped) {
                return record_.new_copy.paths.data_dir +
                       (dropped.empty() ? "" : fmt::format("; without the settings {}", fmt::join(dropped, ", ")));
            });
    }

    Result<void> wait_until_held(milliseconds timeout) {
        cluster_.wait_until(timeout, [this](const View&) { return primary_.unheld_nodes().empty(); });
        if (cluster_.primary() != local_) return fail(local_.str() + " is no longer the primary", "pgcm status");
        if (const auto names = primary_.unheld_nodes(); !names.empty())
            return fail("could not hold the agents of " + names, "on those hosts: journalctl -u pgcm-watch");
        return {};
    }

    Result<void> hold_standbys() {
        if (wait_until_held(is_repeated_ ? step_retry_interval : 0ms)) return {};
        std::vector<NodeName> nodes;
        for (const auto& node : config().nodes)
            if (node.name != local_ && !has_session(*cluster_.view().local_node(), held_session(node.name)))
                nodes.push_back(node.name);

        const Target wanted{record_.new_copy.version, record_.bin_dir, record_.settings, record_.methods,
                            record_.keeper};
        auto header = operation_;
        header.steps.clear();
        OrderClient agents{cluster_};
        auto ordered = agents.open(nodes);
        for (const auto& node : nodes) {
            // An agent may be held before it has answered.
            const auto answer = agents.send(node, Order::hold, begin_arguments(header, local_, wanted));
            if (!answer && ordered) ordered = fail(answer.error());
        }
        auto held = wait_until_held(hold_timeout);
        return held || ordered ? held : ordered;
    }

    Result<void> commit() {
        (void)cluster_.query(local_, "CHECKPOINT");  // shortens the shutdown
        auto done = wait_until_held(hold_timeout);
        if (done && !config().poolers.empty()) done = poolers_.emplace(config()).begin(longest_upgrade_pause);
        if (done) done = host_.hold_agent();
        if (!done) return done;

        // Only now is it certain that no standby has seen this agent and left.
        const auto agent_is_gone = [this](const View& view) {
            return !has_session(*view.local_node(), agent_session(local_));
        };
        if (!cluster_.wait_until(step_retry_interval, agent_is_gone)) return fail("the local agent is still connected");
        if (done = wait_until_held(0ms); !done) return done;

        const auto state = agent::load_state(config().state_dir, boot_id()).state;
        const auto lease_term = agent::load_lease_file(config().state_dir, boot_id()).record.term;
        record_.term =
            std::max({failover::highest_term(cluster_.view(), state, config().policy), lease_term, seen_term_}) + 1;
        record_.is_committed = true;
        record_.outage_began = now();
        if (goes_forward()) record_.stopped_at = now();
        return host_.save();
    }

    Result<void> stop() {
        // The votes show the term only while the agent runs.
        seen_term_ = failover::highest_term(cluster_.view(), State{}, config().policy);
        if (!record_.is_committed)
            if (auto committed = commit(); !committed) return committed;
        return goes_forward() ? primary_.shut_down_cleanly() : host_.stop(host_.current(), server::StopMode::clean);
    }

    Result<void> upgrade_data() {
        // An interrupted pg_upgrade leaves a half-filled directory, and perhaps a server of either version.
        if (is_repeated_) {
            if (const auto fresh = create_new_copy(); !fresh) return fail(fresh.error());
            if (auto stopped = primary_.shut_down_cleanly(); !stopped) return stopped;
        }
        const auto& old_copy = record_.old_copy;
        const auto& new_copy = record_.new_copy;
        // pg_upgrade starts the old copy, and so writes checkpoints that no standby has.
        const auto control = server::read_control_data(old_copy.paths.bin_dir, old_copy.paths.data_dir);
        if (!control) return fail(control.error());

        auto done =
            run_pg_upgrade(old_copy, new_copy, record_.superuser, work_dir_of(config()), record_.method_of(local_));
        // Its servers accept no clients.
        if (!done) (void)host_.stop(old_copy, server::StopMode::clean);
        if (!done) (void)host_.stop(new_copy, server::StopMode::immediate);
        if (!done) return done;

        // This undoes allow_binary_upgrade().
        if (const auto carried = carry_over_configuration(old_copy, new_copy, record_.settings); !carried)
            return fail(carried.error());
        if (can_be_seeded(new_copy.version) && config().nodes.size() > 1)
            done = write_seed(old_copy, new_copy, *control);
        return done.and_then([&] { return sync_data_directory(new_copy); });
    }

    // Returns false after the timeout.
    Result<bool> serve_until(milliseconds timeout, const std::function<bool(const View&)>& condition) {
        Result<void> serving;
        const bool holds = cluster_.wait_until(timeout, [&](const View& view) {
            if (is_holding()) serving = primary_.keep_serving();
            if (serving && is_interrupted()) serving = fail(ErrorCode::interrupted, "interrupted by the operator");
            return !serving || condition(view);
        });
        return serving.map([&] { return holds; });
    }

    Detail serve() {
        if (is_holding())
            if (auto serving = primary_.keep_serving(); !serving) return fail(serving.error());
        if (goes_forward()) (void)analyze_roughly(record_.new_copy);

        const auto commits = serve_until(standbys_timeout, [this](const View&) { return primary_.can_commit(); });
        if (!commits) return fail(commits.error());
        if (!*commits) return fail("commits still wait for a synchronous standby", "on the standbys: pgcm history");
        forget_former_version();
        resume_poolers();
        const auto outage = output::duration(now() - record_.outage_began.value_or(now()));
        return "writes were unavailable for " + outage + (goes_forward() ? "" : wait_until_streaming());
    }

    // After a switchover on the new version, the agents must first rewind the old copy of the former primary.
    std::string wait_until_streaming() {
        std::vector<std::string> missing;
        const auto all_stream = [&](const View& view) {
            missing.clear();
            for (const auto& node : view.nodes)
                if (node.node != local_ && !streams(node, *view.find(local_), config().policy))
                    missing.push_back(node.node.str());
            return missing.empty();
        };
        if (cluster_.wait_until(config().command_timeout, all_stream)) return "";
        return fmt::format("; not streaming yet: {}; see `pgcm status`", fmt::join(missing, ", "));
    }

    // Also without a pause, which an interrupted upgrade has lost. A pooler that is down forgets it at its start.
    void forget_former_version() {
        for (const auto& pooler : config().poolers) {
            agent::PoolerConsole console{cluster_.executor(), config(), pooler};
            (void)cluster_.run(console.reconnect());
        }
    }

    void resume_poolers() {
        if (poolers_) poolers_->resume();
        poolers_.reset();
    }

    // After a rollback, the agents point the standbys at the primary.
    bool is_back(const Observation& node) const {
        if (node.server_version.value_or(0) / 10000 != target().version) return false;
        return !goes_forward() || node.role == Role::primary ||
               (node.wal_receiver && node.wal_receiver->status == "streaming");
    }

    Detail wait_for_standbys() {
        std::vector<std::string> missing;
        const auto all_are_back = [&](const View& view) {
            missing.clear();
            for (const auto* node : view.servers())
                if (!is_back(*node)) missing.push_back(node->node.str());
            return missing.empty();
        };
        const auto complete = serve_until(goes_forward() ? standbys_timeout : hold_timeout, all_are_back);
        if (!complete) return fail(complete.error());
        if (*complete) return "";

        const auto voters = cluster_.view().voters();
        const auto is_ready = [this](const Observation* voter) {
            return config().find(voter->node) != nullptr ? is_back(*voter) : voter->reach == Reach::accepting;
        };
        const auto text = fmt::format("still waiting for {}", fmt::join(missing, ", "));
        if (config().policy.quorum == Quorum::any ||
            std::ranges::count_if(voters, is_ready) >= majority_of(voters.size()))
            return text;
        return fail(text, "on those hosts: pgcm history");
    }

    Result<void> release() {
        if (!record_.is_committed) resume_poolers();
        const bool is_held = exists(agent::UpgradeMarkers{config().state_dir}.holds_agent).value_or(true);
        if (is_held && !record_.is_released) {
            auto done = host_.hold_agent();
            if (done && record_.is_committed) done = primary_.keep_serving();
            // Without it, the agent gets its lease as after any start.
            if (done) (void)primary_.write_first_lease();
            record_.is_released = done.has_value();
            if (done) done = host_.save();
            if (!done) return done;
        }
        if (auto released = host_.release_agent(); !released) return released;
        if (operation_.kind == OperationKind::upgrade) (void)remove_seed(record_.new_copy);

        cluster_.wait_until(hold_timeout, [](const View& view) {
            return std::ranges::all_of(view.servers(), [&](const Observation* node) {
                return has_session(*view.local_node(), agent_session(node->node));
            });
        });
        return {};
    }

    Detail analyze() {
        // The last checkpoint is pg_upgrade's, with full_page_writes off, which rules out pg_rewind.
        (void)cluster_.query(local_, "CHECKPOINT");
        return analyze_fully(record_.new_copy);
    }

    Detail remove_copy(const NodeName& node) {
        if (config().find(node) == nullptr) return "it is no longer a node";
        if (node != local_)
            return OrderClient{cluster_}.send(node, Order::remove_copy).map([](const nlohmann::json& answer) {
                return answer.get<std::string>();
            });
        return host_.remove_unused_copy();
    }

    UpgradeHost& host_;
    UpgradeRecord& record_;
    PlannedOperation& operation_;
    NodeName local_;
    commands::BlockingCluster cluster_;
    HeldPrimary primary_;
    std::optional<BackgroundPause> poolers_;
    Term seen_term_ = 0;
    bool is_repeated_ = false;  // the running step was interrupted before
};

}  // namespace

Result<void> coordinate(UpgradeHost& host) {
    return Coordinator{host}.run();
}

}  // namespace pgcm::upgrade
