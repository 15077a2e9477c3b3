#include "upgrade/workers.hpp"

#include "node/backup_status.hpp"
#include "upgrade/access.hpp"
#include "upgrade/layout.hpp"
#include "upgrade/node_check.hpp"

namespace pgcm::upgrade {
namespace {

using nlohmann::json;

class OrderHandler {
  public:
    OrderHandler(const config::Config& config, json order, std::optional<UpgradeRecord> record)
        : config_(config), order_(std::move(order)), record_(std::move(record)) {}

    Result<json> execute(Order order) {
        // Its copies are beside the present data directory, which an upgrade leaves.
        if (!record_ && exists(node::restore_kept_marker(config_.state_dir)).value_or(false))
            return fail(ErrorCode::refused, "the last restore is not finished", "pgcm restore --finish");

        switch (order) {
            case Order::survey:
                return present_copy(config_)
                    .and_then([this](const Copy& copy) { return survey_primary(copy, target().version); })
                    .transform([](const Survey& survey) { return json(survey); });
            case Order::check:
                return json(check_node(config_, target(), order_.at("survey").get<Survey>(), order_.at("primary"),
                                       order_.value("chooses_methods", false)));
            case Order::state: return state();
            case Order::writes:
                return present_copy(config_).and_then(describe_writes).transform([](const std::string& text) {
                    return json(text);
                });
            case Order::begin:
            case Order::hold: return begin().transform([] { return json(); });
            case Order::remove_copy: break;
        }
        return remove_copy();
    }

  private:
    Target target() const { return order_.at("target").get<Target>(); }

    json state() {
        if (!record_) return nullptr;
        UpgradeHost host{config_, *record_};
        return {{"old_version", record_->old_copy.version},
                {"new_version", record_->new_copy.version},
                {"version", host.current().version},
                {"unused_data_dir", host.unused().paths.data_dir},
                {"has_unused_copy", exists(host.unused().paths.data_dir + "/PG_VERSION").value_or(false)},
                {"old_copy_spent", record_->is_old_copy_spent},
                {"must_delete_new_copy", host.must_delete_new_copy()},
                {"basebackup_obstacle", basebackup_obstacle(record_->old_copy)},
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

    Result<void> begin() {
        const auto operation = operation::parse_operation(order_.at("operation").get<std::string>()).value();
        const auto coordinator = NodeName::make(order_.at("coordinator").get<std::string>()).value();
        if (auto idle = operation::check_no_worker(config_.state_dir); !idle)
            return record_ && record_->operation.id == operation.id ? Result<void>{} : idle;

        auto record = record_for(operation, coordinator);
        if (!record) return fail(record.error());
        record->operation = operation;
        record->coordinator = coordinator;
        record->term = order_.value("term", record->term);
        record->is_committed = record->is_released = record->goes_back = record->has_ended = false;

        return operation::begin_on_host(config_, *record, [&] { return store_record(config_.state_dir, *record); });
    }

    Result<json> remove_copy() {
        if (!record_) return json("it has one copy");
        if (const auto idle = operation::check_no_worker(config_.state_dir); !idle) return fail(idle.error());
        return UpgradeHost{config_, *record_}.remove_unused_copy().and_then([this](const std::string& detail) {
            return remove_record(config_.state_dir).transform([&] { return json(detail); });
        });
    }

    const config::Config& config_;
    json order_;
    std::optional<UpgradeRecord> record_;
};

}  // namespace

json begin_arguments(const PlannedOperation& operation, const NodeName& coordinator, const Target& target) {
    return {
        {"operation", operation::operation_text(operation)}, {"coordinator", coordinator.str()}, {"target", target}};
}

Result<json> execute_order(const config::Config& config, Order order, const json& arguments) {
    return load_record(config.state_dir).and_then([&](const auto& record) {
        return OrderHandler{config, arguments, record}.execute(order);
    });
}

Result<void> work_on_upgrade(const config::Config& config) {
    auto record = load_record(config.state_dir);
    if (!record) return fail(record.error());
    // A record of an operation that has ended is left from before an order that was interrupted.
    if (!*record || (*record)->has_ended) return remove_file(server::worker_marker_path(config.state_dir));

    UpgradeHost host{config, **record};
    return host.record().coordinator == config.local ? coordinate(host) : participate(host);
}

}  // namespace pgcm::upgrade
