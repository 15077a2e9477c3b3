// Carries out the tasks of the CoordinatorMachine on the primary's host.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "failover/promises.hpp"
#include "node/state_store.hpp"
#include "node/workers.hpp"
#include "operation/held_primary.hpp"
#include "operation/store.hpp"
#include "output/units.hpp"
#include "postgres/protocol.hpp"
#include "upgrade/background_pause.hpp"
#include "upgrade/carry_over.hpp"
#include "upgrade/coordinator_machine.hpp"
#include "upgrade/layout.hpp"
#include "upgrade/order_client.hpp"
#include "upgrade/primary.hpp"
#include "upgrade/programs.hpp"
#include "upgrade/replication_check.hpp"
#include "upgrade/seed.hpp"
#include "upgrade/statistics.hpp"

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
          machine_(record_),
          local_(*host.config().local),
          cluster_(host.config(), postgres::worker_session),
          primary_(host, cluster_) {}

    Result<void> run() {
        for (Detail outcome;;) {
            const bool is_held = exists(node::hold_path(config().state_dir, node::HoldReason::upgrade)).value_or(true);
            const auto request = read_request(config().state_dir);
            const auto task = machine_.advance(outcome, {request, is_held, cluster_.clock().wall()});
            if (task == Task::end) return end();
            if (task == Task::abandon) return host_.abandon(*request);
            if (task == Task::retry_later) {
                cluster_.sleep(step_retry_interval);
                return fail(machine_.error());
            }
            outcome = execute(task);
        }
    }

  private:
    using Task = CoordinatorTask;
    using Detail = Result<std::string>;

    const config::Config& config() const { return host_.config(); }
    WallTime now() const { return cluster_.clock().wall(); }
    bool is_holding() const { return machine_.is_holding(); }
    bool goes_forward() const { return machine_.goes_forward(); }
    const Copy& target() const { return machine_.target(); }

    // Best effort, because the server may be down; the record on disk is what counts.
    Result<void> publish() {
        const auto store = [this](operation::StoredOperation& stored) -> Result<void> {
            stored = operation_;
            return {};
        };
        cluster_.probe();
        return cluster_.primary()
            .and_then([&](const NodeName& primary) { return operation::change_operation(cluster_, primary, store); })
            .map([](const operation::StoredOperation&) {});
    }

    Result<void> end() {
        // In the other order, the agent would take the operation for abandoned.
        cluster_.wait_until(config().command_timeout, [this](const View&) { return publish().has_value(); });
        return host_.end_operation();
    }

    Detail execute(Task task) {
        Result<void> done;
        switch (task) {
            case Task::save: done = host_.save(); break;
            case Task::publish: done = publish(); break;
            case Task::record_history: operation::record_in_history(config(), operation_, machine_.step()); break;
            case Task::prepare: return prepare();
            case Task::hold_standbys: done = hold_standbys(); break;
            case Task::note_term: note_term(); break;
            case Task::await_holds: done = wait_until_held(hold_timeout); break;
            case Task::pause_poolers: done = pause_poolers(); break;
            case Task::hold_agent: done = host_.hold_agent(); break;
            case Task::await_agent_exit: done = wait_for_agent_exit(); break;
            case Task::confirm_holds: done = wait_until_held(0ms); break;
            case Task::choose_term: choose_term(); break;
            case Task::stop_server: done = stop_server(); break;
            case Task::pg_upgrade: done = upgrade_data(); break;
            case Task::select_copy: done = primary_.select(target()); break;
            case Task::start_new_copy: done = primary_.start_new_copy(); break;
            case Task::make_primary: done = primary_.make_primary(target()); break;
            case Task::serve: return serve();
            case Task::await_standbys:
                return wait_for_standbys().map([this](const auto& text) { return with_clones(text); });
            case Task::resume_poolers: resume_poolers(); break;
            case Task::keep_serving: done = primary_.keep_serving(); break;
            case Task::write_first_lease: done = primary_.write_first_lease(); break;
            case Task::release_agent: done = release_agent(); break;
            case Task::analyze: return analyze();
            case Task::remove_copy: return remove_copy(machine_.step().node);
            case Task::end:
            case Task::abandon:
            case Task::retry_later: break;
        }
        return done.map([] { return std::string{}; });
    }

    Detail prepare() {
        if (const auto live = await_owing_consumers(record_.old_copy, config().command_timeout); !live)
            return fail(live.error());
        const auto survey = survey_primary(record_.old_copy, record_.new_copy.version);
        if (!survey) return fail(survey.error());
        record_.initdb_options = survey->initdb_options;
        record_.superuser = survey->superuser;
        auto created = create_new_copy();
        if (!created) return created;
        // After a power loss, the first run of pg_upgrade uses this directory as it is.
        return sync_data_directory(record_.new_copy).map([&] { return *created; });
    }

    Detail create_new_copy() {
        const Survey survey{record_.initdb_options, record_.superuser, {}, {}};
        return host_.remove(record_.new_copy)
            .and_then([&] { return run_initdb(record_.old_copy, record_.new_copy, survey); })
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
        if (wait_until_held(machine_.is_repeated() ? step_retry_interval : 0ms)) return {};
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

    void note_term() {
        seen_term_ = failover::highest_term(cluster_.view(), State{}, config().policy);
        (void)cluster_.query(local_, "CHECKPOINT");  // shortens the shutdown
    }

    Result<void> pause_poolers() {
        return config().poolers.empty() ? Result<void>{} : poolers_.emplace(config()).begin(longest_upgrade_pause);
    }

    Result<void> wait_for_agent_exit() {
        const auto agent_is_gone = [this](const View& view) {
            return !has_session(*view.local_node(), agent_session(local_));
        };
        if (cluster_.wait_until(step_retry_interval, agent_is_gone)) return {};
        return fail("the local agent is still connected");
    }

    void choose_term() {
        const auto state = node::load_state(config().state_dir, boot_id()).state;
        const auto lease_term = node::load_lease_file(config().state_dir, boot_id()).record.term;
        record_.term =
            std::max({failover::highest_term(cluster_.view(), state, config().policy), lease_term, seen_term_}) + 1;
    }

    Result<void> stop_server() {
        return goes_forward() ? primary_.shut_down_cleanly() : host_.stop(host_.current(), server::StopMode::clean);
    }

    Result<void> upgrade_data() {
        // An interrupted pg_upgrade leaves a half-filled directory, and perhaps a server of either version.
        if (machine_.is_repeated()) {
            if (const auto fresh = create_new_copy(); !fresh) return fail(fresh.error());
            if (auto stopped = primary_.shut_down_cleanly(); !stopped) return stopped;
        }
        const auto& old_copy = record_.old_copy;
        const auto& new_copy = record_.new_copy;
        // pg_upgrade starts the old copy, and so writes checkpoints that no standby has.
        const auto control = server::read_control_data(old_copy.paths.bin_dir, old_copy.paths.data_dir);
        if (!control) return fail(control.error());
        const bool needs_seed = can_be_seeded(new_copy.version) && config().nodes.size() > 1;
        auto stamps = needs_seed ? stamp_relations(old_copy) : CopyStamps{};
        if (!stamps) return fail(stamps.error());

        auto done =
            run_pg_upgrade(old_copy, new_copy, record_.superuser, work_dir_of(config()), record_.method_of(local_));
        // Stop the servers that a failed pg_upgrade left running, because they accept no clients.
        if (!done) (void)host_.stop(old_copy, server::StopMode::clean);
        if (!done) (void)host_.stop(new_copy, server::StopMode::immediate);
        if (!done) return done;

        // This undoes allow_binary_upgrade().
        if (const auto carried = carry_over_configuration(old_copy, new_copy, record_.settings); !carried)
            return fail(carried.error());
        if (needs_seed) {
            const ReuseProof proof{std::move(*stamps), new_copy, relations_logged_since_transfer(new_copy)};
            if (auto written = write_seed(old_copy, new_copy, *control, proof); !written) return written;
        }
        return sync_data_directory(new_copy);
    }

    void note_clones(const View& view) {
        for (const auto& node : config().nodes)
            for (const auto& session : {unseeded_session(node.name), clone_session(node.name)})
                if (has_session(*view.local_node(), session)) cloned_.insert(node.name.str());
    }

    std::string with_clones(const std::string& detail) const {
        if (cloned_.empty() || !goes_forward()) return detail;
        return fmt::format("{}{}{} had to be cloned; `pgcm history` there gives the reason", detail,
                           detail.empty() ? "" : "; ", fmt::join(cloned_, ", "));
    }

    // Returns false after the timeout.
    Result<bool> serve_until(milliseconds timeout, const std::function<bool(const View&)>& condition) {
        Result<void> serving;
        const bool holds = cluster_.wait_until(timeout, [&](const View& view) {
            note_clones(view);
            if (is_holding()) serving = primary_.keep_serving();
            if (serving && machine_.is_interrupted_by(read_request(config().state_dir)))
                serving = fail(ErrorCode::interrupted, "interrupted by the operator");
            return !serving || condition(view);
        });
        return serving.map([&] { return holds; });
    }

    // Once the agents are released, they may elect another one.
    const Observation& present_primary(const View& view) const {
        const auto serving = primaries(view, cluster_system(view));
        return record_.is_released && serving.size() == 1 ? *serving.front() : *view.find(local_);
    }

    Detail serve() {
        if (is_holding())
            if (auto serving = primary_.keep_serving(); !serving) return fail(serving.error());
        if (goes_forward()) (void)analyze_roughly(record_.new_copy);

        const auto can_commit = [this](const View& view) { return operation::can_commit(present_primary(view)); };
        const auto commits = serve_until(standbys_timeout, can_commit);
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
            const auto& primary = present_primary(view);
            for (const auto& node : view.nodes)
                if (node.node != primary.node && !streams(node, primary, config().policy))
                    missing.push_back(node.node.str());
            return missing.empty();
        };
        if (cluster_.wait_until(config().command_timeout, all_stream)) return "";
        return fmt::format("; not streaming yet: {}; see `pgcm status`", fmt::join(missing, ", "));
    }

    // Also without a pause, which an interrupted upgrade has lost. A pooler that is down forgets it at its start.
    void forget_former_version() {
        for (const auto& pooler : config().poolers) {
            node::PoolerConsole console{cluster_.executor(), config(), pooler};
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

    Result<void> release_agent() {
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
        // The upgrade is complete, even if a failover has stopped the local server since.
        const auto analyzed = analyze_fully(record_.new_copy);
        return analyzed ? *analyzed : "run ANALYZE on the primary, because " + analyzed.error().what;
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
    CoordinatorMachine machine_;
    NodeName local_;
    operation::BlockingCluster cluster_;
    HeldPrimary primary_;
    std::optional<BackgroundPause> poolers_;
    std::set<std::string> cloned_;
    Term seen_term_ = 0;
};

}  // namespace

Result<void> coordinate(UpgradeHost& host) {
    return Coordinator{host}.run();
}

}  // namespace pgcm::upgrade
