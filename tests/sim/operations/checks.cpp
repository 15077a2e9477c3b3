// What must hold during and after an operation, beside all that the World checks.
#include "backup/restore_steps.hpp"
#include "host.hpp"

namespace pgcm::sim {

void Operations::check_holds() {
    most_hosts_without_data =
        std::max(most_hosts_without_data, std::ranges::count_if(hosts_, &OperationHost::has_no_data));

    const auto& coordinator = host(0);
    if (!world.host(0).held) return;
    require(coordinator.needs_worker, "an agent stays held without a worker");
    // A held primary has no lease and no guard. Beside an absent node, only strict mode keeps it from acknowledging.
    const auto primaries = std::ranges::count_if(world.servers, &Server::writable);
    require(!world.server(0).writable() || primaries == 1 || layout == Layout::absent,
            "a held server is a second primary");
    if (is_abandoned_ || layout == Layout::absent) return;

    const auto* step = result.current_step();
    const auto stage =
        step == nullptr || is_upgrade() ? backup::Stage::returning : backup::stage_of(backup::task_of(*step));
    const bool is_committed = is_upgrade() ? coordinator.upgrade.is_committed && !coordinator.upgrade.is_released
                                           : stage >= backup::Stage::stopping && stage <= backup::Stage::serving;
    for (int node = 1; node < world.nodes() && is_committed; ++node)
        require(world.host(node).held, "a participant could elect a second primary");
}

bool Operations::has_workers() {
    for (int node = 0; node < world.nodes(); ++node)
        if (node != dead_ && (host(node).needs_worker || world.host(node).held)) return true;
    return false;
}

bool Operations::commits() const {
    const auto now = world.schedule.now();
    return now - world.acknowledged_at_ < 100ms && std::ranges::count_if(world.servers, &Server::writable) == 1;
}

bool Operations::is_settled() {
    if (has_workers() || !commits()) return false;
    const int primary = world.primary_now();
    for (int node = 0; node < world.nodes(); ++node)
        if (!agent(node).lives() || (node != primary && world.server(node).streams_from != primary)) return false;
    // A first lease must have given way to real votes.
    const bool has_lasted = world.schedule.now() - agent(primary).started_at() > world.setting.ttl;
    const auto stored = stored_on(world.server(primary));
    return has_lasted && !(stored && stored->is_active());
}

// The standstills that the manual lists.
bool Operations::needs_host(int dead) {
    // It was promoted and went on alone, so a promotion of the other would lose its commits.
    if (layout == Layout::witnessed && world.server(dead).timeline > world.server(1 - dead).timeline &&
        world.server(dead).sync_names.empty())
        return true;
    // Neither of two nodes can go on alone until the third voter has a sync record of the new data.
    if (layout == Layout::witnessed) return world.server(0).lineage != 0 || host(0).upgrade.has_new_data;
    return layout == Layout::linked && dead == 2 && !world.server(0).upgraded && host(0).upgrade.is_old_copy_spent;
}

bool Operations::is_given_up(const World::Acknowledged& row, int lineage) const {
    if (is_upgrade())
        return lineage == 0 && row.lineage == 1 && (kind == OperationKind::rollback || is_way_back_requested_);
    if (lineage == 2) return row.lineage == 1;
    return lineage == 1 && row.lineage == 0 && std::ranges::count(backup.wal, row.row) == 0;
}

void Operations::check_rows() {
    const auto& primary = world.server(world.primary_now());
    if (!world.setting.strict && primary.number != 0) return;
    const std::set<Record> rows(primary.wal.begin(), primary.wal.end());
    for (const auto& row : world.acknowledged_)
        require(rows.contains(row.row) || is_given_up(row, primary.lineage), "an acknowledged row is lost");
}

void Operations::check_result() {
    const bool is_done = result.state == OperationState::done;
    if (struck_.empty() || struck_ == std::set{Mishap::kill})
        require(is_done, "the operation is given up without a cause");
    if (is_planned() || is_abandoned_) return;

    const int wanted = kind == OperationKind::rollback ? 0 : kind == OperationKind::undo_restore ? 2 : 1;
    require(is_done == (world.server(world.primary_now()).lineage == wanted), "the result does not match the data");
    if (struck_ == std::set{Mishap::request} && is_way_back_requested_ && !is_upgrade())
        require(result.state == OperationState::cancelled, "an accepted cancellation is ignored");
    require(std::ranges::none_of(hosts_, &OperationHost::has_restored_copy), "a restored copy is left behind");
}

}  // namespace pgcm::sim
