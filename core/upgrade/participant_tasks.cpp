// Carries out the tasks of the UpgradeParticipant on a standby's host.
#include "failover/sync_names.hpp"
#include "os/files.hpp"
#include "upgrade/layout.hpp"
#include "upgrade/participant.hpp"
#include "upgrade/seed.hpp"
#include "upgrade/standby_copy.hpp"
#include "upgrade/workers.hpp"

namespace pgcm::upgrade {
namespace {

constexpr milliseconds clone_retry_interval = 5s;

class ParticipantTasks final : public UpgradeParticipant {
  public:
    explicit ParticipantTasks(UpgradeHost& host) : UpgradeParticipant(host, host.record()), copies_(host) {}

  private:
    bool is_on_new_copy() const override { return &copies_.current() == &record_.new_copy; }
    Result<void> select(const Copy& copy) override { return copies_.select(copy); }
    Result<void> restore_old_copy(const NodeName& primary) override { return copies_.restore_old_copy(primary, false); }
    bool must_delete_new_copy() const override { return copies_.must_delete_new_copy(); }

    // What the restartpoint writes while pg_upgrade runs, the shutdown of this server need not.
    void prepare_shutdown() {
        const auto replayed = local().replayed;
        if (replayed && std::exchange(flushed_until_, replayed) != replayed) host_.checkpoint();
    }

    Result<void> start() override {
        if (!is_on_new_copy() && coordinator().reach != Reach::accepting) prepare_shutdown();

        // After a failover, the old copy points at a node that is no longer the primary, and whose WAL has diverged.
        const bool has_right_upstream = is_on_new_copy() || record_.coordinator == record_.upgraded_primary;
        return host_.start(copies_.is_standby() && has_right_upstream);
    }

    bool may_reuse_files() const { return can_be_seeded(record_.new_copy.version) && !is_on_new_copy(); }

    // Commits wait for the first synchronous standbys, so the others leave the primary's disk and network to those.
    bool is_turn_to_clone() {
        if (may_reuse_files()) return true;

        const auto& policy = config().policy;
        int earlier = 0;
        for (const auto& node : policy.nodes) {
            if (node.name == config().local && node.synchronous) break;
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

    Result<void> clone() override {
        if (!is_turn_to_clone()) return {};
        if (!is_on_new_copy()) {
            record_.has_new_data = true;
            if (!record_.stopped_at) record_.stopped_at = stop_time();
            const auto created = host_.save().and_then([this] { return create_standby_copy(copies_); });
            if (!created) return fail(created.error());
            if (auto selected = select(record_.new_copy); !selected) return selected;
            // The next call waits for its turn.
            if (!*created) return {};
        }

        // The session outlasts pg_basebackup's, which the coordinator may miss.
        if (!exists(control_file_of(record_.new_copy)).value_or(false)) show(postgres::unseeded_session);
        const bool streams = local().server_version == coordinator().server_version && local().wal_receiver &&
                             local().wal_receiver->status == "streaming";
        if (!streams)
            if (auto attached = attach_standby_copy(copies_); !attached) return attached;
        record_.is_cloned = true;
        return host_.save();
    }

    std::optional<WallTime> stop_time() {
        const auto stored = cluster_.read_operation(record_.coordinator);
        if (stored && *stored)
            for (const auto& step : (*stored)->steps)
                if (step.kind == operation::PlannedStepKind::stop && step.began) return *step.began + step.took;
        return cluster_.clock().wall();
    }

    UpgradeHost& copies_;
    std::optional<BootTime> other_clone_seen_at_;
    std::optional<Lsn> flushed_until_;
};

}  // namespace

Result<void> participate(UpgradeHost& host) {
    return ParticipantTasks{host}.run();
}

}  // namespace pgcm::upgrade
