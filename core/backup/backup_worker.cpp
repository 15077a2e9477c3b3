#include "backup/backup_worker.hpp"

#include <fmt/format.h>

#include <sstream>

#include "backup/major_upgrade.hpp"
#include "backup/node_settings.hpp"
#include "backup/record.hpp"
#include "backup/takeover.hpp"
#include "failover/membership/recovery.hpp"
#include "node/admin/key.hpp"
#include "node/backup_status.hpp"
#include "node/journal_writer.hpp"
#include "operation/blocking_cluster.hpp"
#include "os/lock.hpp"
#include "output/document.hpp"
#include "postgres/role_settings.hpp"
#include "postgres/timeline_history.hpp"
#include "server/data_directory/data_directory.hpp"
#include "server/data_directory/wal_archive.hpp"
#include "server/operation_files.hpp"

namespace pgcm::backup {
namespace {

constexpr milliseconds worker_period = 60s, unconfigured_period = std::chrono::minutes{30};
constexpr milliseconds failed_backup_pause = std::chrono::minutes{10}, primary_check_interval = 1s;
// Listing a large archive is slow, so it gets at most this fraction of the time unless the backups change.
constexpr int listing_share = 50;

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

        auto repositories = open_repositories(settings_, backup_dir_of(config_));
        if (!repositories) return fail(repositories.error());
        repositories_ = std::move(*repositories);
        if (auto updated = update_restore_command(server_, first_repository()); !updated) return updated;
        const auto state = read_server_state(server_);
        if (!state) return fail(state.error());
        state_ = *state;
        if (state_.is_primary) return maintain_primary(request);
        if (!request.id.empty()) return fail("this node is no longer the primary");

        // A host that has lost its way to a repository would stop archiving after its promotion.
        return read_backups();
    }

    Repository& first_repository() const { return *repositories_.begin()->second; }
    std::string label_of(int repository) const {
        return repositories_.size() > 1 ? fmt::format("repo{}: ", repository) : "";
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

    Result<void> maintain_primary(const Request& request) {
        had_gap_ = status_.had_gap;
        if (auto surveyed = survey(); !surveyed) return surveyed;
        // After a major upgrade or its rollback, archiving fails until the repository knows the system. One that does
        // not answer is never created anew: that could be in an empty mount point.
        const auto own = own_systems(config_, state_.system_identifier);
        const bool was_upgraded = own.size() > 1;
        const bool is_stanza_outdated = was_upgraded && expects_other_system();
        if (has_no_backup() || state_.is_archiver_failing || is_stanza_outdated) {
            auto created = first_repository().create(server_, own).and_then([this] { return survey(); });
            if (!created) return created;
        }
        // After three failures the archiver sleeps for a minute, unless it gets a signal.
        if (is_stanza_outdated) (void)query_row(server_, "SELECT pg_reload_conf()");

        if (const auto due = due_backups(request); !due.empty()) {
            take_backups(due, request);
            if (const auto state = read_server_state(server_)) state_ = *state;
            if (auto surveyed = survey(); !surveyed) return surveyed;
        }
        if (was_upgraded && has_no_backup() && settings_.every == 0ms)
            return fail("there is no backup since the major upgrade, and none is scheduled");
        return defect_.empty() ? Result<void>{} : fail(defect_);
    }

    bool has_no_backup() const { return facts_.begin()->second.backups.empty(); }

    bool expects_other_system() const {
        const auto system = first_repository().inventory().value_or(Inventory{}).system;
        return system && system != state_.system_identifier;
    }

    // By the repository's number.
    std::map<int, BackupKind> due_backups(const Request& request) const {
        const bool may_be_due = now() >= status_.retry_at && !has_restore_record(config_.state_dir);
        std::map<int, BackupKind> due;
        for (const auto& [number, facts] : facts_) {
            if (settings_.is_remote(number) && number != facts_.begin()->first) continue;
            auto kind = may_be_due ? due_backup(settings_, facts) : std::nullopt;
            if (!request.id.empty())
                kind = request.kind == name_of(BackupKind::full) ? BackupKind::full : next_kind(settings_, facts);
            if (kind) due[number] = *kind;
        }
        return due;
    }

    void take_backups(const std::map<int, BackupKind>& due, const Request& request) {
        // The alert and the true window must not wait for a backup of hours.
        status_.error = defect_;
        (void)store_status();

        std::string error;
        for (const auto& [number, kind] : due)
            if (const auto taken = take_backup(number, kind); !taken && error.empty())
                error = label_of(number) + taken.error().what;
        if (!error.empty() && request.id.empty() && has_restore_record(config_.state_dir))
            return;  // due again after it

        status_.backup_error = error;
        const auto pause = settings_.every > 0ms ? std::min(failed_backup_pause, settings_.every) : failed_backup_pause;
        status_.retry_at = error.empty() ? WallTime{} : now() + pause;
    }

    bool was_promoted_by_takeover() {
        if (!config_.policy.has_passive_members()) return false;
        const auto stored = cluster_.query(*config_.local, postgres::read_setting(postgres::mark_setting));
        const auto mark = postgres::parse_mark(stored ? stored->single().value_or("") : "");
        return mark && mark->term > 0 && mark->term % failover::recovery_term_step == 0;
    }

    Result<void> read_backups() {
        const auto history = read_file(server_.data_dir + "/pg_wal/" + history_name(state_.timeline));
        if (!history) return fail(history.error());
        for (const auto& [number, repository] : repositories_) {
            const auto all = repository->backups();
            if (!all) return fail(label_of(number) + all.error().what);
            facts_[number] = {.backups = backups_of(*all, state_.system_identifier),
                              .lineage = {state_.timeline, postgres::read_history(history->value_or(""))},
                              .begins_with_restore = begins_with_restore(history->value_or("")),
                              .now = now(),
                              .begins_with_takeover = was_promoted_by_takeover()};
        }
        return {};
    }

    // Updates the facts, the defect and the window.
    Result<void> survey() {
        if (auto read = read_backups(); !read) return read;
        defect_.clear();
        auto inputs = to_string(state_.timeline);
        for (const auto& [oid, location] : state_.tablespaces) inputs += " " + oid;
        for (const auto& [number, facts] : facts_) {
            const auto usable = backups_on(facts.backups, facts.lineage);
            if (usable.empty()) continue;
            inputs += fmt::format(" {} {}", usable.front().label, usable.back().label);
            if (usable.back().is_damaged) defect_ = label_of(number) + describe_damage(usable.back());
            if (has_foreign_history(number, usable.back())) return replace_foreign_history(number);
        }

        const bool is_recent =
            now() < status_.list_at && status_.list_at < now() + 24h;  // the clock may have been set back
        if (inputs == status_.verified && status_.window && is_recent) return {};

        const auto began = cluster_.clock().now();
        status_.verified.clear();
        status_.had_gap = false;
        for (auto& [number, facts] : facts_) {
            const auto window = verify(number, facts);
            if (!window) return fail(label_of(number) + window.error().what);
            if (number == facts_.begin()->first) status_.window = *window;
        }
        const auto has_new_tablespace = [](const auto& entry) { return entry.second.has_new_tablespace; };
        if (!status_.had_gap && std::ranges::none_of(facts_, has_new_tablespace)) status_.verified = inputs;
        status_.list_at = now() + listing_share * to_ms(cluster_.clock().now() - began);
        return {};
    }

    // A site that kept running after a takeover may have used the same timeline number, and pgBackRest lets a history
    // file replace another.
    bool has_foreign_history(int number, const Backup& backup) const {
        if (!config_.policy.has_passive_members() || state_.timeline <= Timeline{1}) return false;
        const auto stored = repositories_.at(number)->history(backup, state_.timeline);
        return stored && postgres::read_history(*stored) != facts_.at(number).lineage.history;
    }

    Result<void> replace_foreign_history(int number) {
        const auto name = history_name(state_.timeline);
        defect_ = fmt::format("{}another site has written {} to the archive; the primary archives its own again",
                              label_of(number), name);
        if (std::exchange(status_.error, defect_) != defect_) record(EventState::failed, defect_, 0ms);
        status_.window = BackupWindow{};
        status_.verified.clear();
        return server::mark_ready({server_.data_dir, {}, {}, {}}, name);
    }

    // The success of archive_command does not show that the repository has the file: it may have dropped it.
    Result<BackupWindow> verify(int number, ScheduleFacts& facts) {
        const auto usable = backups_on(facts.backups, facts.lineage);
        if (usable.empty()) return BackupWindow{};
        const auto& newest = usable.back();
        const auto tablespaces = repositories_.at(number)->tablespaces(newest);
        if (!tablespaces) return fail(tablespaces.error());
        facts.has_new_tablespace =
            std::ranges::any_of(state_.tablespaces, [&](const auto& one) { return !tablespaces->contains(one.first); });

        const auto archived = repositories_.at(number)->wal_files(newest);
        if (!archived) return fail(archived.error());
        const auto bytes = state_.segment_bytes;
        if (const auto oldest = oldest_complete(usable, archived->names, facts.lineage, bytes, state_.last_archived))
            return BackupWindow{newest.ended, oldest->ended,
                                std::max(newest.ended, state_.last_archived_at.value_or(WallTime{}))};

        // A new primary may still be archiving what its predecessor has left.
        const auto missing =
            facts.lineage.segment_at(contiguous_wal(archived->names, facts.lineage, newest.start, bytes).end, bytes);
        const bool was_archived = timeline_of_wal_file(missing) == state_.timeline &&
                                  is_segment(state_.last_archived) && missing <= state_.last_archived;
        status_.had_gap = true;
        facts.has_lasting_gap = had_gap_ || was_archived;
        if (facts.has_lasting_gap) {
            defect_ = fmt::format("{}the archive lacks {}, so no later time can be restored before the next backup",
                                  label_of(number), missing);
            if (std::exchange(status_.error, defect_) != defect_) record(EventState::failed, defect_, 0ms);
        }
        return BackupWindow{newest.ended, {}, {}};
    }

    // Another target may still be tried, so nothing may expire.
    bool is_restore_unfinished() const {
        return has_restore_record(config_.state_dir) ||
               exists(node::restore_kept_marker(config_.state_dir)).value_or(true);
    }

    // The same for a rollback.
    bool is_upgrade_unfinished() const { return exists(server::upgrade_record_path(config_.state_dir)).value_or(true); }

    Result<void> take_backup(int number, BackupKind kind) {
        const BackupOrder order{.is_full = kind == BackupKind::full,
                                .keeps_old = is_restore_unfinished() || is_upgrade_unfinished(),
                                .lineage = facts_.at(number).lineage,
                                .writers = addresses_of(config_)};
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

        const auto what = fmt::format("{}{} backup", label_of(number), name_of(kind));
        record(EventState::begins, what, 0ms);
        auto done = repositories_.at(number)->back_up(server_, order, watch);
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
    node::HostServer server_;
    ServerState state_;
    Repositories repositories_;
    std::map<int, ScheduleFacts> facts_;  // of each
    std::string defect_;                  // why the present cannot be restored from one of them
    bool had_gap_ = false;                // at the previous run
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
