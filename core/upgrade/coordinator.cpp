#include "upgrade/coordinator.hpp"

#include <fmt/format.h>
#include "failover/membership/recovery.hpp"
#include "model/assert.hpp"
#include "upgrade/steps.hpp"

namespace pgcm::upgrade {
namespace {

// After this, a majority does without the other standbys, and a wait that needs them starts over.
constexpr milliseconds standbys_timeout = std::chrono::minutes{10};

std::vector<NodeName> other_nodes(const config::Config& config) {
    std::vector<NodeName> names;
    for (const auto& node : config.nodes)
        if (node.name != config.local) names.push_back(node.name);
    return names;
}

}  // namespace

UpgradeCoordinator::UpgradeCoordinator(operation::Host& host, UpgradeRecord& record)
    : HoldCoordinator(host, record, other_nodes(host.cluster().config())), record_(record) {}

bool UpgradeCoordinator::is_asked_to_roll_back() const {
    return host_.request() == LocalRequest::rollback && goes_forward() && !record_.is_released;
}

Result<UpgradeCoordinator::Next> UpgradeCoordinator::heed_requests() {
    if (is_asked_to_roll_back()) return_to_old_copy(std::nullopt);
    return (is_holding() ? host_.hold_agent() : Result<void>{}).and_then([this] {
        return HoldCoordinator::heed_requests();
    });
}

Detail UpgradeCoordinator::execute(const operation::PlannedStep& step) {
    using Kind = operation::PlannedStepKind;
    using operation::no_detail;
    // The standbys leave the upgrade unless they see the steps that lead to its commit.
    const auto published = publish();
    switch (step.kind) {
        case Kind::prepare: return prepare();
        case Kind::hold: return published.and_then([this] { return hold_standbys(); }).transform(no_detail);
        case Kind::stop:
            if (!record_.is_committed)
                if (const auto committed = published.and_then([this] { return commit(); }); !committed)
                    return fail(committed.error());
            return (goes_forward() ? shut_down_cleanly() : host_.stop()).transform(no_detail);
        case Kind::pg_upgrade: return upgrade_data().transform(no_detail);
        case Kind::start: return start().transform(no_detail);
        case Kind::serve: return keep_serving().and_then([this] { return serve(); });
        case Kind::standbys: return report_standbys();
        case Kind::release: return release_agents().transform(no_detail);
        case Kind::analyze: return analyze();
        case Kind::remove_copy: return remove_copy(step.node);
        default: return fail(fmt::format("the step {} does not belong to an upgrade", name_of(step.kind)));
    }
}

UpgradeCoordinator::OnFailure UpgradeCoordinator::on_failure(const operation::PlannedStep& step) const {
    if (is_interrupted()) return OnFailure::heed_request;
    if (step.kind == operation::PlannedStepKind::release) return OnFailure::repeat;
    // Clients may have committed on the server that runs now, so only the operator may give it up.
    return is_holding() && !is_first_start() ? OnFailure::repeat : OnFailure::go_back;
}

void UpgradeCoordinator::return_to_old_copy(std::optional<Error> error) {
    PGCM_ASSERT(!error || !is_holding() || !record_.has_new_data);
    operation_.skip_remaining_steps();
    operation_.is_cancelled = !error;
    if (!operation_.error) operation_.error = std::move(error);
    const bool has_nothing_to_undo = record_.is_released || operation_.kind == OperationKind::finish_upgrade;
    if (has_nothing_to_undo || record_.goes_back) return;

    // A rollback comes here only before it has stopped the new copy.
    const auto& remaining = operation_.kind == OperationKind::rollback ? record_.new_copy : record_.old_copy;
    if (operation_.error)
        operation_.error->what += fmt::format("; the cluster still runs PostgreSQL {}", remaining.version);
    record_.goes_back = true;
    std::ranges::copy(return_steps(record_.coordinator, record_.old_copy.version, record_.is_committed),
                      std::back_inserter(operation_.steps));
}

Result<void> UpgradeCoordinator::hold_standbys() {
    if (await_holds(is_repeated_ ? operation::retry_interval : 0ms)) return {};
    // An agent may be held before it has answered.
    const auto ordered = order_holds();
    const auto held = await_holds(operation::hold_timeout);
    return held || ordered ? held : ordered;
}

Result<void> UpgradeCoordinator::commit() {
    const auto seen_term = highest_term();  // the votes show it only while the agent runs
    host_.checkpoint();
    if (auto held = await_holds(operation::hold_timeout); !held) return held;
    if (auto paused = pause_poolers(); !paused) return paused;
    if (auto held = hold_own_agent(); !held) return held;

    PGCM_ASSERT(!record_.is_committed && !record_.is_released);
    record_.is_committed = true;
    record_.term = std::max(seen_term, highest_term()) + 1;
    record_.outage_began = now();
    if (goes_forward()) record_.stopped_at = now();
    return save();
}

// From its first connection on, the new copy may have commits that a return to the old one would lose.
Result<void> UpgradeCoordinator::start() {
    PGCM_ASSERT(is_holding());
    if (auto selected = check_nobody_left().and_then([this] { return select_copy(); }); !selected) return selected;
    if (is_first_start()) {
        record_.has_new_data = true;
        record_.is_old_copy_spent = record_.method_of(record_.coordinator) == FileTransfer::link;
        if (auto started = save().and_then([this] { return start_new_copy(); }); !started) return started;
    }
    return make_primary();
}

// Starts the server again if needed, and lets the standbys follow.
Result<void> UpgradeCoordinator::keep_serving() {
    if (!is_holding()) return {};
    return (host_.is_running() ? Result<void>{} : run_server()).and_then([this] {
        return cluster_.open_session(record_.coordinator, postgres::serving_session);
    });
}

Result<bool> UpgradeCoordinator::serve_until(milliseconds timeout, const std::function<bool()>& condition) {
    Result<void> serving;
    const bool holds = cluster_.wait_until(timeout, [&](const View& view) {
        note_probe(view);
        serving = is_interrupted() ? fail(ErrorCode::interrupted, "interrupted by the operator") : keep_serving();
        return !serving || condition();
    });
    return serving.transform([&] { return holds; });
}

const Observation& UpgradeCoordinator::present_primary() const {
    return record_.is_released ? *cluster_.view().find(cluster_.primary().value_or(record_.coordinator)) : local();
}

Result<void> UpgradeCoordinator::await_commits() {
    const auto commits = serve_until(standbys_timeout, [this] { return failover::can_commit(present_primary()); });
    if (commits != false) return commits.transform([](bool) {});
    return fail("commits still wait for a synchronous standby", "on the standbys: pgcm history");
}

// After a rollback, the agents point the standbys at the primary.
bool UpgradeCoordinator::is_back(const Observation& node) const {
    if (major_version_of(node) != target().version) return false;
    if (node.role == Role::primary) return true;
    // After a power loss, a copy that runs but is not recorded needs a primary, whose election would need that copy.
    if (!shows(postgres::held_session, node.node) || shows(copying_session, node.node)) return false;
    return !goes_forward() || node.wal_receiver.value_or(WalReceiver{}).status == "streaming";
}

Detail UpgradeCoordinator::await_standbys() {
    const auto missing = [this] {
        return participants_that([this](const NodeName& name) { return !is_back(*cluster_.view().find(name)); });
    };
    const auto is_ready = [this](const Observation* voter) {
        return config().find(voter->node) != nullptr ? is_back(*voter) : voter->reach == Reach::accepting;
    };
    return serve_until(goes_forward() ? standbys_timeout : operation::hold_timeout, [&] { return missing().empty(); })
        .and_then([&](bool) { return settle_for_majority(missing(), is_ready); });
}

Result<void> UpgradeCoordinator::release_agents() {
    if (!record_.is_committed) resume_poolers();
    if (host_.is_agent_held() && !record_.is_released) {
        if (auto serving = keep_serving(); !serving) return serving;
        offer_first_lease(record_.term);
        record_.is_released = true;
        if (auto saved = save(); !saved) return saved;
    }
    PGCM_ASSERT(!is_holding());
    return release().transform([this] { remove_seed(); });
}

}  // namespace pgcm::upgrade
