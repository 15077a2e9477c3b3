// Carries out the tasks of the RestoreParticipant on a standby's host.
#include "backup/participant.hpp"
#include "backup/restore_host.hpp"
#include "commands/commands.hpp"
#include "node/local_node.hpp"
#include "postgres/role_settings.hpp"
#include "server/data_directory/wal_archive.hpp"

namespace pgcm::backup {
namespace {

class ParticipantTasks final : public RestoreParticipant {
  public:
    explicit ParticipantTasks(RestoreHost& host) : RestoreParticipant(host, host.record()), copies_(host) {}

  private:
    Result<void> adopt_membership() override { return copies_.adopt_membership(); }
    Result<void> discard() override { return copies_.discard(); }

    Result<void> restore() override {
        const auto watch = once_a_second([this] { return check_goes_on(); });
        const auto copy = copies_.incoming();
        const auto restore_copy = [&](const std::unique_ptr<Repository>& repository) {
            return copy.restore(*repository, *record_.plan, watch)
                .and_then([&] { return copy.adopt_configuration(); })
                .and_then([&] { return copy.recover(*repository, *record_.plan, watch); });
        };
        return record_.plan ? local_repository(config()).and_then(restore_copy) : Result<void>{};
    }

    Result<void> prepare_swap() override {
        const auto members =
            copies_.cluster().query(new_primary()->node, postgres::read_setting(postgres::members_setting));
        if (!members) return fail(members.error());
        record_.members = members->single().value_or("");
        const auto copy = copies_.incoming();
        return copy.exists() ? copy.adopt_configuration().and_then([&] { return prepare_copy(copy); }) : Result<void>{};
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
                                                           config().server.replication_conninfo, *config().local);
        return server::prepare_standby(
            copy.path(), server::Upstream{conninfo.str(), slot_name(config().server.slot, *config().local)});
    }

    // It first replays its own WAL again, from the last restartpoint.
    bool comes_to_stream() {
        const auto& clock = cluster_.clock();
        std::optional<Lsn> replayed;
        const auto starting_until = clock.now() + longest_silence;
        for (auto progress_at = clock.now(); clock.now() < progress_at + config().policy.follow_check_after;
             cluster_.sleep(100ms)) {
            cluster_.probe();
            const auto* primary = new_primary();
            if (!host_.is_running() || primary == nullptr) return false;
            const bool is_delayed = config().find(*config().local)->delay > 0ms && local().reach == Reach::accepting;
            if (is_delayed || (streams(local(), *primary, config().policy) && has_restored_data(local(), record_)))
                return true;

            const bool is_starting = local().reach != Reach::accepting && clock.now() < starting_until;
            if (std::exchange(replayed, local().replayed) != local().replayed || is_starting) progress_at = clock.now();
        }
        return false;
    }

    // A node without a copy, or with one that has diverged, rejoins like any other.
    Result<bool> swap_and_follow() override {
        if (copies_.has_copy()) {
            if (const auto swapped = copies_.swap(); !swapped) return fail(swapped.error());
            if (host_.start(true) && comes_to_stream()) return true;
        }
        if (new_primary() == nullptr) return false;
        return commands::by_hand(config(), {.kind = ActionKind::rejoin, .to = new_primary()->node})
            .transform([](const auto&) { return true; });
    }

    RestoreHost& copies_;
};

}  // namespace

Result<void> participate_in_restore(RestoreHost& host) {
    return ParticipantTasks{host}.run();
}

}  // namespace pgcm::backup
