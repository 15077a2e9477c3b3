// Carries out the tasks of the ParticipantMachine on a standby's host.
#include "failover/sync_names.hpp"
#include "operation/store.hpp"
#include "os/files.hpp"
#include "upgrade/layout.hpp"
#include "upgrade/participant_machine.hpp"
#include "upgrade/seed.hpp"
#include "upgrade/standby_copy.hpp"
#include "upgrade/workers.hpp"

namespace pgcm::upgrade {
namespace {

constexpr milliseconds participant_interval = 100ms, participant_query_timeout = 5s, clone_retry_interval = 5s;
// The agent starts the worker again, so that it also reads a changed configuration.
constexpr milliseconds participant_lifetime = std::chrono::hours{1};

config::Config with_short_timeout(config::Config config) {
    config.command_timeout = participant_query_timeout;
    return config;
}

class Participant {
  public:
    explicit Participant(UpgradeHost& host)
        : host_(host),
          record_(host.record()),
          local_(*host.config().local),
          cluster_(with_short_timeout(host.config()), held_session(local_)) {}

    Result<void> run() {
        if (auto held = host_.hold_agent(); !held) return held;
        if (host_.config().find(record_.coordinator) == nullptr) return host_.abandon(LocalRequest::abandon);

        ParticipantMachine machine{record_};
        const auto& clock = cluster_.clock();
        for (const auto deadline = clock.now() + participant_lifetime; clock.now() < deadline;) {
            const auto request = read_request(host_.config().state_dir);
            if (request && request != LocalRequest::rollback) return host_.abandon(*request);

            const auto task = machine.advance(cluster_.view(), is_on_new_copy());
            if (task == Task::release_agent) return host_.end_operation();
            if (auto done = execute(task); !done) {
                cluster_.sleep(clone_retry_interval);
                return done;
            }
        }
        return {};
    }

  private:
    using Task = ParticipantTask;

    const Observation& coordinator() const { return *cluster_.view().find(record_.coordinator); }
    bool is_on_new_copy() const { return &host_.current() == &record_.new_copy; }

    Result<void> execute(Task task) {
        switch (task) {
            case Task::probe: probe(); break;
            case Task::clone: return is_turn_to_clone() ? clone() : Result<void>{};
            case Task::restore_old_copy: return host_.restore_old_copy(record_.coordinator, false);
            case Task::select_old_copy: return host_.select(record_.old_copy);
            case Task::select_new_copy: return host_.select(record_.new_copy);
            case Task::start: return start();
            case Task::start_without_upstream: return host_.start(false);
            case Task::close_session:
                cluster_.disconnect();
                cluster_.probe();
                break;
            case Task::release_agent: break;
        }
        return {};
    }

    void probe() {
        if (std::exchange(has_probed_, true)) cluster_.sleep(participant_interval);
        cluster_.probe();
        if (coordinator().reach == Reach::accepting) (void)cluster_.query(record_.coordinator, "SELECT 1");
    }

    // What the restartpoint writes while pg_upgrade runs, the shutdown of this server need not.
    void prepare_shutdown() {
        const auto replayed = cluster_.view().find(local_)->replayed;
        if (replayed && std::exchange(flushed_until_, replayed) != replayed) (void)cluster_.query(local_, "CHECKPOINT");
    }

    Result<void> start() {
        if (!is_on_new_copy() && coordinator().reach != Reach::accepting) prepare_shutdown();

        // After a failover, the old copy points at a node that is no longer the primary, and whose WAL has diverged.
        const bool has_right_upstream = is_on_new_copy() || record_.coordinator == record_.upgraded_primary;
        return host_.start(host_.is_standby(host_.current()) && has_right_upstream);
    }

    bool may_reuse_files() const { return can_be_seeded(record_.new_copy.version) && !is_on_new_copy(); }

    // Commits wait for the first synchronous standbys, so the others leave the primary's disk and network to those.
    bool is_turn_to_clone() {
        if (may_reuse_files()) return true;

        const auto& policy = host_.config().policy;
        int earlier = 0;
        for (const auto& node : policy.nodes) {
            if (node.name == local_ && node.synchronous) break;
            if (failover::may_be_waited_for(node.name, record_.coordinator, policy)) ++earlier;
        }
        const auto needed = policy.synchronous_standbys();
        if (!policy.sync_strict || earlier < needed) return true;

        const auto replicas = coordinator().replicas.value_or(std::vector<Replica>{});
        const auto is_synchronous = [](const Replica& one) {
            return one.sync_state == "sync" || one.sync_state == "quorum";
        };
        if (std::ranges::count_if(replicas, is_synchronous) >= needed) return true;

        const auto now = cluster_.clock().now();
        if (!other_clone_seen_at_ || !replicas.empty()) other_clone_seen_at_ = now;
        return now >= *other_clone_seen_at_ + clone_retry_interval;
    }

    Result<void> clone() {
        if (!is_on_new_copy()) {
            record_.has_new_data = true;
            if (!record_.stopped_at) record_.stopped_at = stop_time();
            const auto created = host_.save().and_then([this] { return create_standby_copy(host_); });
            if (!created) return fail(created.error());
            if (auto selected = host_.select(record_.new_copy); !selected) return selected;
            // The next call waits for its turn.
            if (!*created) return {};
        }

        if (!exists(control_file_of(record_.new_copy)).value_or(false)) report_clone();
        const auto& local = *cluster_.view().find(local_);
        const bool streams = local.server_version == coordinator().server_version && local.wal_receiver &&
                             local.wal_receiver->status == "streaming";
        if (!streams)
            if (auto attached = attach_standby_copy(host_); !attached) return attached;
        record_.is_cloned = true;
        return host_.save();
    }

    // The session outlasts pg_basebackup's, which the coordinator may miss.
    void report_clone() {
        unseeded_.emplace(with_short_timeout(host_.config()), unseeded_session(local_));
        (void)unseeded_->query(record_.coordinator, "SELECT 1");
    }

    std::optional<WallTime> stop_time() {
        const auto stored = operation::read_operation(cluster_, record_.coordinator);
        if (stored && *stored)
            for (const auto& step : (*stored)->steps)
                if (step.kind == operation::PlannedStepKind::stop && step.began) return *step.began + step.took;
        return cluster_.clock().wall();
    }

    UpgradeHost& host_;
    UpgradeRecord& record_;
    NodeName local_;
    operation::BlockingCluster cluster_;
    std::optional<operation::BlockingCluster> unseeded_;
    std::optional<BootTime> other_clone_seen_at_;
    std::optional<Lsn> flushed_until_;
    bool has_probed_ = false;
};

}  // namespace

Result<void> participate(UpgradeHost& host) {
    return Participant{host}.run();
}

}  // namespace pgcm::upgrade
