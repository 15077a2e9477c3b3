#include "operation/store.hpp"

#include <fmt/format.h>

#include "failover/membership/change_checks.hpp"
#include "node/journal_writer.hpp"
#include "operation/preconditions.hpp"
#include "postgres/role_settings.hpp"

namespace pgcm::operation {
namespace {

// All settings of a role are one row of the catalog, and a concurrent update of it fails.
Result<void> write_operation(BlockingCluster& cluster, const NodeName& primary, const PlannedOperation& operation) {
    const auto sql = postgres::keep_setting(postgres::operation_setting, operation_text(operation));
    auto written = cluster.query(primary, sql);
    for (int retries = 3; !written && retries > 0; --retries) {
        cluster.sleep(50ms);
        written = cluster.query(primary, sql);
    }
    if (written) (void)cluster.query(primary, postgres::notify_sql());
    return written.transform([](const postgres::Table&) {});
}

}  // namespace

Result<StoredOperation> BlockingCluster::read_operation(const NodeName& primary) {
    const auto stored = query(primary, fmt::format("SELECT ({}) WHERE NOT pg_catalog.pg_is_in_recovery()",
                                                   postgres::read_setting(postgres::operation_setting)));
    if (!stored) return fail(stored.error());
    if (stored->rows.empty()) return fail(primary.str() + " is no longer the primary");
    return parse_operation(stored->single().value_or(""));
}

Result<void> BlockingCluster::change_operation(const NodeName& primary, const Change& change) {
    const auto key = postgres::lock_arguments(config_.cluster, postgres::TurnLock::operation_record);
    if (const auto locked = query(primary, "SELECT pg_catalog.pg_advisory_lock" + key); !locked)
        return fail(locked.error());

    auto operation = read_operation(primary);
    auto done = operation.and_then(change);
    if (done && *operation) done = write_operation(*this, primary, **operation);
    (void)query(primary, "SELECT pg_catalog.pg_advisory_unlock" + key);
    return done;
}

Result<void> submit_operation(BlockingCluster& cluster, const NodeName& primary, const PlannedOperation& operation) {
    return cluster.change_operation(primary, [&](StoredOperation& last) -> Result<void> {
        if (last && last->is_active()) return other_operation(last->title, last->by);
        last = operation;
        return {};
    });
}

Result<void> check_operations_supported(BlockingCluster& cluster) {
    const auto primary = cluster.primary();
    if (!primary) return fail(primary.error());
    if (const auto outdated = failover::outdated_agent(cluster.view()); !outdated.empty())
        return fail(ErrorCode::refused, outdated, "install the same version on all hosts");
    if (cluster.view().find(*primary)->server_version < 150000) return {};

    const auto granted = cluster.query(
        *primary, fmt::format("SELECT pg_catalog.has_parameter_privilege('{}', 'SET')", postgres::operation_setting));
    if (!granted) return fail(granted.error());
    if (granted->single() == "t") return {};
    return fail(ErrorCode::refused, "pgcm's role may not store a planned operation",
                fmt::format("on the primary: GRANT SET ON PARAMETER \"{}\" TO pgcm", postgres::operation_setting));
}

Result<void> check_agents_can_operate(BlockingCluster& cluster) {
    if (auto supported = check_operations_supported(cluster); !supported) return supported;

    const auto& view = cluster.view();
    const auto& primary = *view.find(cluster.primary().value());
    if (primary.planned) return other_operation(primary.planned->title, primary.planned->by);
    return check_agent_can_act(view, primary.node);
}

void BlockingCluster::record_in_history(const PlannedOperation& operation, const PlannedStep& step) const {
    const auto state = from_name<EventState>(name_of(step.state)).value_or(EventState::begins);
    auto text = operation.title + ": " + step.what + (step.detail.empty() ? "" : ": " + step.detail);
    const OperationEvent event{
        clock_.wall(),   *config_.local, std::string{name_of(operation.kind)}, {}, state, step.took,
        std::move(text), operation.by};
    (void)node::append_to_journal_unsynced(config_.state_dir, output::write_event(event));
}

}  // namespace pgcm::operation
