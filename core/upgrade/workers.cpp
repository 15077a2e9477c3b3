#include "upgrade/workers.hpp"

#include <nlohmann/json.hpp>

#include "model/json_reader.hpp"
#include "node/backup_status.hpp"
#include "node/workers.hpp"
#include "operation/store.hpp"
#include "os/files.hpp"
#include "upgrade/layout.hpp"
#include "upgrade/node_check.hpp"

namespace pgcm::upgrade {
namespace {

using nlohmann::json;

class OrderHandler {
  public:
    OrderHandler(const config::Config& config, json order, std::optional<UpgradeRecord> record)
        : config_(config), order_(std::move(order)), record_(std::move(record)) {}

    Result<json> execute() {
        // Its copies are beside the present data directory, which an upgrade leaves.
        if (!record_ && exists(node::restore_kept_marker(config_.state_dir)).value_or(false))
            return fail(ErrorCode::refused, "the last restore is not finished", "pgcm restore --finish");

        switch (from_name<Order>(order_.at("order").get<std::string>()).value()) {
            case Order::survey:
                return present_copy(config_)
                    .and_then([this](const Copy& copy) { return survey_primary(copy, target().version); })
                    .map([](const Survey& survey) { return json(survey); });
            case Order::check:
                return json(check_node(config_, target(), order_.at("survey").get<Survey>(), order_.at("primary"),
                                       order_.value("chooses_methods", false)));
            case Order::state: return state();
            case Order::writes:
                return present_copy(config_).and_then(describe_writes).map([](const std::string& text) {
                    return json(text);
                });
            case Order::begin: return begin(true).map([] { return json(); });
            case Order::hold: return begin(false).map([] { return json(); });
            case Order::remove_copy: break;
        }
        return remove_copy();
    }

  private:
    Target target() const { return order_.at("target").get<Target>(); }

    json state() const {
        if (!record_) return nullptr;
        UpgradeHost host{config_, *record_};
        return {{"old_version", record_->old_copy.version},
                {"new_version", record_->new_copy.version},
                {"version", host.current().version},
                {"unused_data_dir", host.unused().paths.data_dir},
                {"has_unused_copy", exists(host.unused().paths.data_dir + "/PG_VERSION").value_or(false)},
                {"old_copy_spent", record_->is_old_copy_spent},
                {"keeper", record_->keeper.str()},
                {"stopped_at", record_->stopped_at ? format_time(*record_->stopped_at) : ""}};
    }

    Result<UpgradeRecord> new_record(const NodeName& primary) const {
        if (record_) return fail(ErrorCode::refused, "the last upgrade is not finished", "pgcm upgrade --finish");
        const auto old_copy = present_copy(config_);
        if (!old_copy) return fail(old_copy.error());
        const auto new_copy = new_copy_of(*old_copy, target());
        if (!new_copy) return fail(new_copy.error());

        if (auto empty = check_is_empty(*new_copy); !empty) return fail(empty.error());

        UpgradeRecord record;
        record.old_copy = *old_copy;
        record.new_copy = *new_copy;
        record.settings = target().settings;
        record.bin_dir = target().bin_dir;
        record.methods = target().methods;
        record.keeper = target().keeper;
        record.upgraded_primary = primary;
        return record;
    }

    Result<UpgradeRecord> record_for(const PlannedOperation& operation, const NodeName& coordinator) const {
        if (operation.kind == OperationKind::upgrade) return new_record(coordinator);
        if (record_) return *record_;
        if (operation.kind == OperationKind::rollback) return fail(ErrorCode::refused, "this node has no old copy");

        // It has joined since the upgrade, and only coordinates.
        UpgradeRecord record;
        record.old_copy = record.new_copy = present_copy(config_).value_or(Copy{});
        record.upgraded_primary = coordinator;
        return record;
    }

    Result<void> begin(bool coordinates) {
        const auto operation = operation::parse_operation(order_.at("operation").get<std::string>()).value();
        const auto coordinator = NodeName::make(order_.at("coordinator").get<std::string>()).value();
        if (is_worker_needed(config_.state_dir)) {
            if (record_ && record_->operation.id == operation.id) return {};
            return fail(ErrorCode::busy, "an upgrade or a restore is in progress", "pgcm operation --wait");
        }

        auto record = record_for(operation, coordinator);
        if (!record) return fail(record.error());
        record->operation = operation;
        record->coordinator = coordinator;
        record->is_committed = record->is_released = record->goes_back = record->has_ended = false;

        // The marker comes first: without a record the worker just removes it, but nothing would remove a record.
        const auto marker = node::upgrade_marker(config_.state_dir);
        const auto lock = FileLock::take(config_.state_dir + "/upgrade.lock", "upgrade");
        if (!lock) return fail(lock.error());
        auto done = write_request(config_.state_dir, std::nullopt).and_then([&] { return write_file(marker, ""); });
        if (done && coordinates) {
            operation::BlockingCluster cluster{config_};
            done = operation::submit_operation(cluster, coordinator, operation);
        }
        if (done) done = store_record(config_.state_dir, *record);
        if (!done) (void)remove_file(marker);
        return done;
    }

    Result<json> remove_copy() const {
        if (!record_) return json("it has one copy");
        if (is_worker_needed(config_.state_dir)) return fail(ErrorCode::busy, "an upgrade is in progress");
        return UpgradeHost{config_, *record_}.remove_unused_copy().and_then([this](const std::string& detail) {
            return remove_record(config_.state_dir).map([&] { return json(detail); });
        });
    }

    const config::Config& config_;
    json order_;
    std::optional<UpgradeRecord> record_;
};

}  // namespace

Result<std::string> execute_order(const config::Config& config, const std::string& order) try {
    auto record = load_record(config.state_dir);
    if (!record) return fail(record.error());
    return OrderHandler{config, read_json(order), std::move(*record)}.execute().map(
        [](const json& answer) { return answer.dump(-1, ' ', true, json::error_handler_t::replace); });
} catch (const std::exception& error) {
    return fail(std::string{"could not parse the order: "} + error.what(), "install the same version on all hosts");
}

Result<void> work_on_upgrade(const config::Config& config) {
    const auto lock = FileLock::take(config.state_dir + "/upgrade.lock", "upgrade");
    // A restore uses the same marker, and may have begun since this worker was chosen.
    if (!lock || !is_worker_needed(config.state_dir) || exists(config.state_dir + "/restore.json").value_or(true))
        return {};

    auto record = load_record(config.state_dir);
    if (!record) return fail(record.error());
    // A record of an operation that has ended is left from before an order that was interrupted.
    if (!*record || (*record)->has_ended) return remove_file(node::upgrade_marker(config.state_dir));

    UpgradeHost host{config, std::move(**record)};
    return host.record().coordinator == config.local ? coordinate(host) : participate(host);
}

}  // namespace pgcm::upgrade
