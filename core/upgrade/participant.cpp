// A standby's part in an upgrade or its rollback (PROTOCOL.md, "Major upgrades").
#include "commands/planned/store.hpp"
#include "failover/sync_names.hpp"
#include "upgrade/carry_over.hpp"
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

        const auto& clock = cluster_.clock();
        for (const auto deadline = clock.now() + participant_lifetime; clock.now() < deadline;) {
            const auto request = read_request(host_.config().state_dir);
            if (request && request != LocalRequest::rollback) return host_.abandon(*request);

            cluster_.probe();
            if (coordinator().reach == Reach::accepting) (void)cluster_.query(record_.coordinator, "SELECT 1");
            if (auto followed = follow_coordinator(); !followed) {
                cluster_.sleep(clone_retry_interval);
                return followed;
            }
            if (may_resume()) {
                // The coordinator holds its agent and then looks for this session; so one of the two sees the other.
                cluster_.disconnect();
                cluster_.probe();
                if (may_resume()) return host_.end_operation();
            }
            cluster_.sleep(participant_interval);
        }
        return {};
    }

  private:
    const Observation& coordinator() const { return *cluster_.view().find(record_.coordinator); }
    bool coordinator_has_agent() const { return has_session(coordinator(), agent_session(record_.coordinator)); }
    bool is_on_new_copy() const { return &host_.current() == &record_.new_copy; }

    // Null until the coordinator has completed the start of one.
    const Copy* served_copy() const {
        if (!coordinator_has_agent() && !has_session(coordinator(), std::string{serving_session})) return nullptr;
        const bool is_new = coordinator().server_version.value_or(0) / 10000 == record_.new_copy.version;
        return is_new ? &record_.new_copy : &record_.old_copy;
    }

    bool may_resume() const {
        using enum commands::PlannedStepKind;
        const auto& planned = coordinator().planned;
        const bool is_about_to_stop = accepts_as(Role::primary, coordinator()) && planned &&
                                      planned->id == record_.operation.id &&
                                      (planned->step == name_of(hold) || planned->step == name_of(stop));
        const bool is_complete = served_copy() == &host_.current() && (!is_on_new_copy() || record_.is_cloned);
        return coordinator_has_agent() && is_complete && !is_about_to_stop;
    }

    Result<void> follow_coordinator() {
        const auto* served = served_copy();
        if (served == &record_.new_copy && !record_.is_cloned) return is_turn_to_clone() ? clone() : Result<void>{};
        if (served != nullptr)
            if (auto selected = host_.select(*served); !selected) return selected;
        if (is_on_new_copy() && !record_.is_cloned) return {};

        // After a failover, the old copy points at a node that is no longer the primary, and whose WAL has diverged.
        const bool has_right_upstream = is_on_new_copy() || record_.coordinator == record_.upgraded_primary;
        return host_.start(host_.is_standby(host_.current()) && has_right_upstream);
    }

    // Commits wait for the first synchronous standbys, so the others leave the primary's disk and network to those.
    bool is_turn_to_clone() {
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
            auto done = host_.save().and_then([this] { return host_.remove(record_.new_copy); });
            if (!done) return done;
            const auto carried = carry_over_configuration(record_.old_copy, record_.new_copy, record_.settings);
            if (!carried) return fail(carried.error());
            if (done = host_.select(record_.new_copy); !done) return done;
        }

        const auto& local = *cluster_.view().find(local_);
        const bool streams = local.server_version == coordinator().server_version && local.wal_receiver &&
                             local.wal_receiver->status == "streaming";
        if (!streams) {
            // Otherwise a rejoin refuses after a few attempts, and waits for an operator.
            (void)host_.forget_rejoin();
            const auto cloned =
                commands::by_hand(host_.config(), {.kind = ActionKind::rejoin, .method = server::Method::basebackup});
            if (!cloned) return fail(cloned.error());
        }
        record_.is_cloned = true;
        return host_.save();
    }

    std::optional<WallTime> stop_time() {
        const auto stored = commands::read_operation(cluster_, record_.coordinator);
        if (stored && *stored)
            for (const auto& step : (*stored)->steps)
                if (step.kind == commands::PlannedStepKind::stop && step.began) return *step.began + step.took;
        return cluster_.clock().wall();
    }

    UpgradeHost& host_;
    UpgradeRecord& record_;
    NodeName local_;
    commands::BlockingCluster cluster_;
    std::optional<BootTime> other_clone_seen_at_;
};

}  // namespace

Result<void> participate(UpgradeHost& host) {
    return Participant{host}.run();
}

}  // namespace pgcm::upgrade
