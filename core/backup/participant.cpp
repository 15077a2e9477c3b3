// Carries out a standby's part in a restore or an undo.
#include "backup/restore_host.hpp"
#include "backup/restore_rules.hpp"
#include "commands/commands.hpp"
#include "node/local_node.hpp"
#include "operation/store.hpp"
#include "postgres/role_settings.hpp"
#include "server/data_directory/wal_archive.hpp"
#include "upgrade/host.hpp"

namespace pgcm::backup {
namespace {

constexpr milliseconds sighting_interval = 100ms, sighting_timeout = 5s, failure_pause = 2s;
// The agent starts the worker again, so that it also reads a changed configuration.
constexpr milliseconds worker_lifetime = std::chrono::hours{1};

config::Config with_sighting_timeout(config::Config config) {
    config.command_timeout = sighting_timeout;
    return config;
}

class RestoreParticipant {
  public:
    explicit RestoreParticipant(RestoreHost& host)
        : host_(host),
          record_(host.record()),
          local_(*host.config().local),
          cluster_(with_sighting_timeout(host.config())),
          held_(cluster_.config(), upgrade::held_session(local_)),
          stopped_(cluster_.config(), stopped_session(local_)) {}

    Result<void> run() {
        if (host_.is_agent_held())
            if (auto held = host_.hold_agent(); !held) return held;

        const auto& clock = cluster_.clock();
        for (const auto deadline = clock.now() + worker_lifetime; clock.now() < deadline;) {
            if (host_.is_asked_to_abandon() || config().find(record_.coordinator) == nullptr) return host_.abandon();
            const auto task = next_task(record_, sight(), is_hidden_);
            auto done = execute(task);
            if (!done) cluster_.sleep(failure_pause);
            if (!done || task == Task::release_new || task == Task::release_old) return done;
        }
        return {};
    }

  private:
    using Task = ParticipantTask;

    const config::Config& config() const { return host_.config(); }
    const Observation& local() const { return *cluster_.view().find(local_); }
    bool has_new_term(const Observation& node) const { return node.mark && node.mark->term >= record_.term; }

    const Observation* new_primary() const {
        const auto serving = primaries(cluster_.view(), cluster_system(cluster_.view()));
        const auto found =
            std::ranges::find_if(serving, [this](const Observation* node) { return has_new_term(*node); });
        return found == serving.end() ? nullptr : *found;
    }

    Sighting sight() {
        const auto& view = cluster_.probe();
        const auto is_tended = [](const Observation& node) { return has_session(node, agent_session(node.node)); };
        if (const auto* primary = new_primary()) return {true, is_tended(*primary)};

        Sighting sighting;
        for (const auto* node : view.servers())
            if (node->node == record_.coordinator || accepts_as(Role::primary, *node))
                sighting.is_old_agent_up = sighting.is_old_agent_up || (is_tended(*node) && !has_new_term(*node));
        if (!accepts_as(Role::primary, *view.find(record_.coordinator))) return sighting;

        auto stored = operation::read_operation(cluster_, record_.coordinator);
        if (!stored) return {};
        const auto* step = *stored && (*stored)->id == record_.operation.id && (*stored)->is_active()
                               ? (*stored)->current_step()
                               : nullptr;
        if (step != nullptr && task_of(*step) < CoordinatorTask::start_old) sighting.step = task_of(*step);
        sighting.is_going_back = !sighting.step;
        return sighting;
    }

    Result<void> execute(Task task) {
        switch (task) {
            case Task::wait: break;
            case Task::restore: return restore();
            case Task::hold: return hold().map([this] { cluster_.sleep(sighting_interval); });
            case Task::stop: return stop().map([this] { cluster_.sleep(sighting_interval); });
            case Task::swap: return begin_swap();
            case Task::follow: return follow();
            case Task::keep_running:
            case Task::start_old:
                stopped_.disconnect();
                if (!host_.is_agent_held()) break;
                return hold().and_then([this] { return host_.start(true); }).map([this] {
                    cluster_.sleep(sighting_interval);
                });
            case Task::hide:
                held_.disconnect();
                stopped_.disconnect();
                is_hidden_ = true;
                return {};
            case Task::release_new:
                return host_.adopt_membership(record_.members).and_then([this] { return host_.end(); });
            case Task::release_old:
                return host_.release_agent().and_then([this] { return host_.discard(); }).and_then([this] {
                    return host_.end();
                });
        }
        cluster_.sleep(sighting_interval);
        return {};
    }

    Result<void> restore() {
        auto check_at = cluster_.clock().now();
        const Watch watch = [&]() -> Result<void> {
            if (cluster_.clock().now() < check_at) return {};
            check_at = cluster_.clock().now() + 1s;
            const auto sighting = sight();
            if (!host_.is_asked_to_abandon() && (sighting.step || !sighting.is_old_agent_up)) return {};
            return fail(ErrorCode::interrupted, "the restore was given up");
        };

        const auto copy = host_.incoming();
        const auto restore_copy = [&](const std::unique_ptr<Repository>& repository) {
            return copy.restore(*repository, *record_.plan, watch)
                .and_then([&] { return copy.adopt_configuration(); })
                .and_then([&] { return copy.recover(*repository, *record_.plan, watch); });
        };
        auto done = record_.plan ? local_repository(config()).and_then(restore_copy) : Result<void>{};
        // A shutdown of the host ends the worker, which begins again afterwards.
        if (!done && done.error().code == ErrorCode::interrupted) return done;

        record_.phase = done ? Phase::restored : Phase::failed;
        if (!done) record_.error = done.error();
        return host_.save();
    }

    // The session may fail; the coordinator then misses it.
    Result<void> hold() {
        is_hidden_ = false;
        return host_.hold_agent().map([this] { (void)held_.query(record_.coordinator, "SELECT 1"); });
    }

    Result<void> stop() {
        return hold().and_then([this] { return host_.stop(); }).map([this] {
            (void)stopped_.query(record_.coordinator, "SELECT 1");
        });
    }

    Result<void> begin_swap() {
        const auto members = hold().and_then(
            [this] { return cluster_.query(new_primary()->node, postgres::read_setting(postgres::members_setting)); });
        if (!members) return fail(members.error());

        auto done = host_.stop();
        if (const auto copy = host_.incoming(); done && copy.exists())
            done = copy.adopt_configuration().and_then([&] { return prepare_copy(copy); });
        if (!done) return done;
        record_.members = members->single().value_or("");
        record_.phase = Phase::swapping;
        return host_.save();
    }

    // Without the new timeline's first segment, recovery would read the old one's, past the fork (FACTS.md 63).
    Result<void> prepare_copy(const SideCopy& copy) {
        const auto& primary = *new_primary();
        const auto repository = local_repository(config());
        const auto control = server::read_control_data(config().server.bin_dir, copy.path());
        if (!repository || !control) return fail(control ? repository.error() : control.error());
        if (!primary.timeline || !primary.history || !control->wal_segment_bytes)
            return fail("the new timeline is not known yet");

        auto files = node::server_files(config());
        files.data_dir = copy.path();
        const Lineage lineage{*primary.timeline, *primary.history};
        const auto upstream = config().reach(*config().find(primary.node));
        Result<void> done;
        for (const auto& name : {history_name(lineage.timeline),
                                 lineage.segment_at(lineage.branch_point(), *control->wal_segment_bytes)}) {
            const auto is_fetched = [&](const View&) {
                done = server::run_wal_command(files, (*repository)->restore_command(), name, "pg_wal/pgcm_fetched",
                                               config().command_timeout);
                return done.has_value();
            };
            if (!cluster_.wait_until(config().command_timeout, is_fetched)) return done;
            done = remove_file(copy.path() + "/pg_wal/" + name).and_then([&] {
                return rename_durably(copy.path() + "/pg_wal/pgcm_fetched", copy.path() + "/pg_wal/" + name);
            });
            if (done) done = server::mark_archived(files, {name});
            if (!done) return done;
        }

        const auto present =
            postgres::Conninfo::parse(server::configured(node::server_files(config()), "primary_conninfo"));
        const auto conninfo = server::replication_conninfo(present.value_or(postgres::Conninfo{}), upstream,
                                                           config().server.replication_conninfo, local_);
        return server::prepare_standby(copy.path(),
                                       server::Upstream{conninfo.str(), slot_name(config().server.slot, local_)});
    }

    // It first replays its own WAL again, from the last restartpoint.
    bool comes_to_stream() {
        const auto& clock = cluster_.clock();
        std::optional<Lsn> replayed;
        const auto starting_until = clock.now() + longest_silence;
        for (auto progress_at = clock.now(); clock.now() < progress_at + config().policy.follow_check_after;
             cluster_.sleep(sighting_interval)) {
            cluster_.probe();
            const auto* primary = new_primary();
            if (!host_.is_running() || primary == nullptr) return false;
            const bool is_delayed = config().find(local_)->delay > 0ms && local().reach == Reach::accepting;
            if (is_delayed || (streams(local(), *primary, config().policy) && has_new_term(local()))) return true;

            const bool is_starting = local().reach != Reach::accepting && clock.now() < starting_until;
            if (std::exchange(replayed, local().replayed) != local().replayed || is_starting) progress_at = clock.now();
        }
        return false;
    }

    // A node without a copy, or with one that has diverged, rejoins like any other.
    Result<void> follow() {
        const bool has_copy = host_.incoming().exists() || side_copy_of(config(), record_.outgoing).exists();
        auto done = hold();
        if (done && has_copy) done = host_.swap();
        if (!done) return done;

        if (!has_copy || !host_.start(true) || !comes_to_stream()) {
            if (new_primary() == nullptr) return {};
            const auto rejoined = commands::by_hand(config(), {.kind = ActionKind::rejoin, .to = new_primary()->node});
            if (!rejoined) return fail(rejoined.error());
        }
        record_.phase = Phase::following;
        return host_.save();
    }

    RestoreHost& host_;
    RestoreRecord& record_;
    NodeName local_;
    operation::BlockingCluster cluster_, held_, stopped_;  // the last two are only for their sessions
    bool is_hidden_ = true;
};

}  // namespace

Result<void> participate_in_restore(RestoreHost& host) {
    return RestoreParticipant{host}.run();
}

}  // namespace pgcm::backup
