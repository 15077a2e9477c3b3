#include "backup/orders.hpp"

#include "backup/backup_worker.hpp"
#include "backup/inspection.hpp"
#include "backup/major_upgrade.hpp"
#include "backup/restore_host.hpp"
#include "node/backup_status.hpp"
#include "server/operation_files.hpp"

namespace pgcm::backup {
namespace {

using nlohmann::json;

class BackupOrderHandler {
  public:
    BackupOrderHandler(const config::Config& config, json order) : config_(config), order_(std::move(order)) {}

    Result<json> execute(Order order) {
        Result<void> done;
        switch (order) {
            case Order::inspect: return inspect();
            case Order::create: return create();
            case Order::test: done = test(); break;
            case Order::store:
                return store_in_cluster(config_, settings()).transform([](const StoredSettings& stored) {
                    return json(stored.version);
                });
            case Order::apply:
                done = apply(config_, {order_.at("version"), settings()}).and_then([this] {
                    return wake_backup_worker(config_.state_dir);
                });
                break;
            case Order::request_backup:
                done = local_repository(config_).and_then([this](const auto&) {
                    return wake_backup_worker(config_.state_dir, order_.at("id"), order_.at("full"));
                });
                break;
            case Order::backup_status: return backup_status();
            case Order::plan: return plan();
            case Order::check_room: done = check_room(); break;
            case Order::begin: done = begin(); break;
            case Order::record: return record();
            case Order::kept: return kept_copies(config_).transform([](const auto& names) { return json(names); });
            case Order::finish:
                return check_is_idle()
                    .and_then([this] { return remove_kept_copies(config_); })
                    .transform([](const auto& text) { return json(text); });
            case Order::finished:
                return finished_copies(config_).transform([](const auto& names) { return json(names); });
        }
        return done.transform([] { return json(); });
    }

  private:
    Settings settings() const { return order_.at("settings").get<Settings>(); }

    // For settings that are not in use yet.
    std::string trial_dir() const { return config_.state_dir + "/backup.trial"; }

    Result<json> inspect() const {
        const auto inspection = inspect_for_set_up(config_, settings(), order_.at("takes_over"), trial_dir());
        (void)remove_tree(trial_dir());
        return inspection.transform([](const Inspection& found) { return json(found); });
    }

    Result<void> try_repository(const std::function<Result<void>(Repository&)>& use) const {
        const auto work_dir = trial_dir();
        auto done =
            open_repository(settings(), work_dir).and_then([&](const auto& repository) { return use(*repository); });
        (void)remove_tree(work_dir);
        return done;
    }

    Result<json> create() const {
        const auto server = local_server(config_);
        const auto state = server.and_then(read_server_state);
        if (!state) return fail(state.error());
        return check_archiving_is_free(config_, *server, order_.at("replaces"))
            .and_then([&] {
                return try_repository([&](Repository& repository) {
                    return repository.create(*server, own_systems(config_, state->system_identifier));
                });
            })
            .transform([&] { return json(state->system_identifier); });
    }

    Result<void> test() const {
        return local_server(config_)
            .and_then(
                [this](const auto& server) { return check_archiving_is_free(config_, server, order_.at("replaces")); })
            .and_then([this] {
                return try_repository([this](Repository& repository) { return repository.test(order_.at("system")); });
            });
    }

    json backup_status() const {
        // In the order in which a request passes them.
        const bool is_queued = exists(node::backup_request_path(config_.state_dir)).value_or(true);
        const bool is_running = !FileLock::take(config_.state_dir + "/backup.lock", "status");
        const auto status = node::load_backup_status(config_.state_dir).value_or(node::BackupStatus{});
        return {{"served", status.served_request}, {"error", status.backup_error}, {"busy", is_queued || is_running}};
    }

    Result<void> check_is_idle() const {
        if (auto idle = operation::check_no_worker(config_.state_dir); !idle) return idle;
        if (exists(server::upgrade_record_path(config_.state_dir)).value_or(true))
            return fail(ErrorCode::refused, "the last upgrade is not finished", "pgcm upgrade --finish, or --rollback");
        return {};
    }

    Result<json> plan() const {
        const auto repository = check_is_idle().and_then([this] { return local_repository(config_); });
        // A missing repository would otherwise show as an archiver that does not finish.
        const auto server =
            repository.and_then([](const auto& found) { return found->backups(); }).and_then([this](const auto&) {
                return local_server(config_);
            });
        const auto state = server.and_then(read_server_state);
        if (!state) return fail(state.error());

        const auto archived = archive_until_now(*server, config_.command_timeout);
        const auto plan = plan_restore(config_, **repository, order_.at("target").get<Target>(), state->timeline);
        // Without it, what the restore discards would not be in the archive, and its new timeline could not get there.
        if (!archived) return fail(archived.error());
        return plan.transform([](const RestorePlan& found) { return json(found); });
    }

    Result<void> check_room() const {
        const auto copy = side_copy_of(config_, restored_copy_name);
        return check_is_idle()
            .and_then([this] { return local_repository(config_); })
            .and_then([](const auto& repository) { return repository->backups(); })
            .and_then([&](const Backups&) { return copy.check_room(order_.at("plan").get<RestorePlan>()); });
    }

    Result<void> begin() const {
        const auto record = order_.at("record").get<RestoreRecord>();
        const auto present = load_restore_record(config_.state_dir);
        if (present && *present && (*present)->operation.id == record.operation.id) return {};
        if (auto idle = check_is_idle(); !idle) return idle;

        return operation::begin_on_host(config_, record,
                                        [&] { return store_restore_record(config_.state_dir, record); });
    }

    // Null: this node takes no part in that operation.
    Result<json> record() const {
        return load_restore_record(config_.state_dir).transform([this](const std::optional<RestoreRecord>& found) {
            return found && found->operation.id == order_.at("id").get<std::string>() ? json(*found) : json();
        });
    }

    const config::Config& config_;
    json order_;
};

}  // namespace

Result<json> execute_order(const config::Config& config, Order order, const json& arguments) {
    return BackupOrderHandler{config, arguments}.execute(order);
}

}  // namespace pgcm::backup
