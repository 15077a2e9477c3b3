#include "backup/backup_worker.hpp"

#include <fmt/format.h>

#include <sstream>

#include "backup/node_settings.hpp"
#include "backup/record.hpp"
#include "node/admin/key.hpp"
#include "node/backup_status.hpp"
#include "node/journal_writer.hpp"
#include "operation/blocking_cluster.hpp"
#include "os/lock.hpp"
#include "output/document.hpp"
#include "postgres/timeline_history.hpp"
#include "server/data_directory/data_directory.hpp"

namespace pgcm::backup {
namespace {

constexpr milliseconds worker_period = 60s, unconfigured_period = std::chrono::minutes{30};
constexpr milliseconds failed_backup_pause = std::chrono::minutes{10}, primary_check_interval = 1s;

class BackupWorker {
  public:
    explicit BackupWorker(const config::Config& config)
        : config_(config), status_(node::load_backup_status(config.state_dir).value_or(node::BackupStatus{})) {}

    Result<void> run() {
        const auto request = take_request();
        const auto in_recovery = cluster_.query(*config_.local, "SELECT pg_catalog.pg_is_in_recovery()");
        const bool is_primary = in_recovery && in_recovery->single() == "f";
        if (std::exchange(status_.was_primary, is_primary) != is_primary) {
            // A former primary is fenced within this time, which ends its backup.
            status_ = {.was_primary = is_primary, .retry_at = now() + config_.lease.ttl};
            period_ = config_.lease.ttl;
        }
        if (auto stored = store_status(); !stored) return stored;

        const auto done = tend(request);
        status_.error = done || settings_.is_off() ? "" : done.error().what;
        if (!done && !request.id.empty()) status_.backup_error = done.error().what;
        if (!request.id.empty()) status_.served_request = request.id;
        return store_status();
    }

  private:
    struct Request {
        std::string id, kind;
    };

    WallTime now() const { return cluster_.clock().wall(); }

    Result<void> store_status() {
        status_.next_run = now() + period_;
        return node::store_backup_status(config_.state_dir, status_);
    }

    Request take_request() const {
        const auto path = node::backup_request_path(config_.state_dir);
        Request request;
        std::istringstream{read_file(path).value_or(std::nullopt).value_or("")} >> request.id >> request.kind;
        (void)remove_file(path);
        return request;
    }

    Result<void> tend(const Request& request) {
        settings_ = read_applied(config_.state_dir).value_or(StoredSettings{}).settings;
        // `pgcm init` has not made this cluster, so the worker has no superuser's login.
        if (!node::read_admin_key(config_.state_dir) || is_superuser()) return rest();

        const auto server = local_server(config_);
        if (!server) return fail(server.error());
        server_ = *server;
        if (auto applied = apply_newer_settings(); !applied) return applied;
        if (settings_.is_off()) return rest();
        if (settings_.every > 0ms) period_ = std::min(period_, settings_.every);

        auto repository = open_repository(settings_, backup_dir_of(config_));
        const auto state = read_server_state(server_);
        if (!repository || !state) return fail(state ? repository.error() : state.error());
        repository_ = std::move(*repository);
        state_ = *state;
        if (state_.is_primary) return tend_primary(request);
        if (!request.id.empty()) return fail("this node is no longer the primary");

        // A host that has lost its way to the repository would stop archiving after its promotion.
        return repository_->backups().map([](const Backups&) {});
    }

    Result<void> rest() {
        period_ = unconfigured_period;
        status_ = {.was_primary = status_.was_primary};
        return {};
    }

    // A standby may not have replayed the settings that an order has brought it.
    Result<void> apply_newer_settings() {
        const auto stored = read_from_cluster(config_, server_);
        if (!stored) return fail(stored.error());
        if (stored->version <= read_applied(config_.state_dir).value_or(StoredSettings{}).version) return {};
        settings_ = stored->settings;
        return apply(config_, *stored);
    }

    Result<void> tend_primary(const Request& request) {
        auto facts = survey();
        if (!facts) return fail(facts.error());
        // After a major upgrade or its rollback, archiving fails until the repository knows the system. One that does
        // not answer is never created anew: that could be in an empty mount point.
        if (facts->backups.empty() || state_.is_archiver_failing) {
            facts = repository_->create(server_).and_then([this] { return survey(); });
            if (!facts) return fail(facts.error());
        }

        const bool may_be_due = now() >= status_.retry_at && !has_restore_record(config_.state_dir);
        auto kind = may_be_due ? due_backup(settings_, *facts) : std::nullopt;
        if (!request.id.empty())
            kind = request.kind == name_of(BackupKind::full) ? BackupKind::full : next_kind(settings_, *facts);
        if (!kind) return {};

        const auto taken = take_backup(*kind);
        if (!taken && request.id.empty() && has_restore_record(config_.state_dir)) return {};  // due again after it

        status_.backup_error = taken ? "" : taken.error().what;
        const auto pause = settings_.every > 0ms ? std::min(failed_backup_pause, settings_.every) : failed_backup_pause;
        status_.retry_at = taken ? WallTime{} : now() + pause;
        if (const auto state = read_server_state(server_)) state_ = *state;
        return survey().map([](const ScheduleFacts&) {});
    }

    // Also updates the window.
    Result<ScheduleFacts> survey() {
        const auto all = repository_->backups();
        const auto history = read_file(server_.data_dir + "/pg_wal/" + history_name(state_.timeline));
        if (!all || !history) return fail(all ? history.error() : all.error());

        ScheduleFacts facts{backups_of(*all, state_.system_identifier),
                            {state_.timeline, postgres::read_history(history->value_or(""))},
                            begins_with_restore(history->value_or("")),
                            false,
                            false,
                            now()};
        const auto usable = backups_on(facts.backups, facts.lineage);
        if (usable.empty()) {
            status_.window.emplace();
            return facts;
        }

        // Listing the archive is slow, and only these can bring a gap or end one.
        auto inputs = fmt::format("{} {} {}", usable.front().label, usable.back().label, state_.timeline.value);
        for (const auto& [oid, location] : state_.tablespaces) inputs += " " + oid;
        if (inputs != status_.verified || !status_.window)
            if (auto verified = verify(usable, inputs, facts); !verified) return fail(verified.error());

        status_.window->last_backup = usable.back().ended;
        if (status_.window->from)
            status_.window->until = std::max(usable.back().ended, state_.last_archived_at.value_or(WallTime{}));
        return facts;
    }

    Result<void> verify(const Backups& usable, const std::string& inputs, ScheduleFacts& facts) {
        const auto archived = repository_->wal_files(usable.back());
        const auto tablespaces = repository_->tablespaces(usable.back());
        if (!archived || !tablespaces) return fail(archived ? tablespaces.error() : archived.error());
        facts.has_new_tablespace =
            std::ranges::any_of(state_.tablespaces, [&](const auto& one) { return !tablespaces->contains(one.first); });

        // A new primary may still be archiving what its predecessor has left.
        const auto oldest = oldest_complete(usable, *archived, facts.lineage, state_.segment_bytes);
        facts.has_lasting_gap = std::exchange(status_.had_gap, !oldest) && !oldest;
        status_.window = BackupWindow{{}, oldest ? std::optional{oldest->ended} : std::nullopt, {}};

        const bool has_reached_timeline =
            archived->contains(facts.lineage.segment_at(facts.lineage.branch_point(), state_.segment_bytes)) ||
            usable.back().timeline == state_.timeline;
        status_.verified = oldest && has_reached_timeline && !facts.has_new_tablespace ? inputs : "";
        return {};
    }

    // Another target may still be tried, so nothing may expire.
    bool is_restore_unfinished() const {
        return has_restore_record(config_.state_dir) ||
               exists(node::restore_kept_marker(config_.state_dir)).value_or(true);
    }

    Result<void> take_backup(BackupKind kind) {
        const BackupOrder order{.is_full = kind == BackupKind::full, .keeps_old = is_restore_unfinished()};
        const auto began = cluster_.clock().now();
        auto check_at = began;
        const Watch watch = [&]() -> Result<void> {
            if (cluster_.clock().now() < check_at) return {};
            check_at = cluster_.clock().now() + primary_check_interval;
            if (now() + period_ / 2 >= status_.next_run) (void)store_status();
            if (!order.keeps_old && is_restore_unfinished())
                return fail(ErrorCode::refused, "a restore has begun, whose backup this one might expire");

            const auto postmaster = server::read_postmaster_file(server_.data_dir);
            if (postmaster && *postmaster && (*postmaster)->status == "ready") return {};
            return fail("the primary was stopped during the backup");
        };

        const auto what = fmt::format("{} backup", name_of(kind));
        record(EventState::begins, what, 0ms);
        auto done = repository_->back_up(server_, order, watch);
        record(done ? EventState::done : EventState::failed, done ? what : what + ": " + done.error().what,
               to_ms(cluster_.clock().now() - began));
        return done;
    }

    void record(EventState state, const std::string& text, milliseconds took) const {
        const OperationEvent event{now(), *config_.local, "backup", {}, state, took, text, {}};
        (void)node::append_to_journal(config_.state_dir, output::write_event(event));
    }

    const config::Config& config_;
    operation::BlockingCluster cluster_{config_};
    node::BackupStatus status_;
    milliseconds period_ = worker_period;
    Settings settings_;
    bootstrap::HostServer server_;
    ServerState state_;
    std::unique_ptr<Repository> repository_;
};

}  // namespace

Result<void> work_on_backups(const config::Config& config) {
    const auto lock = FileLock::take(config.state_dir + "/backup.lock", "backup");
    return lock ? BackupWorker{config}.run() : Result<void>{};
}

Result<void> wake_backup_worker(const std::string& state_dir, const std::string& id, bool is_full) {
    const auto path = node::backup_request_path(state_dir);
    if (id.empty() && exists(path).value_or(false)) return {};
    return write_file(
        path,
        id.empty() ? "" : fmt::format("{} {}\n", id, name_of(is_full ? BackupKind::full : BackupKind::incremental)));
}

}  // namespace pgcm::backup
