// When the guarantee says that a host may fail, its death gives what was promised.
#include <algorithm>

#include "agent.hpp"
#include "failover/outlook.hpp"
#include "observe.hpp"
#include "world.hpp"

namespace pgcm::sim {

static bool can_run_status(World& world, int node) {
    return world.host(node).on && world.host(node).paused == 0;
}

static int host_of(const Setting& setting, int voter) {
    return voter == setting.nodes && !setting.hosts_witness.empty() ? setting.hosts_witness[0] - 'a' : voter;
}

// What `pgcm status` would say on some host that runs.
static failover::LossOutlook ask_status(World& world, int lost) {
    int node = world.dice.below(world.nodes());
    while (!can_run_status(world, node)) node = (node + 1) % world.nodes();
    world.note("status runs on " + name_of_host(node));
    return failover::outlook_without(node_name(lost), look_around(world, node, world.first_list),
                                     policy_of(world.setting, node, world.first_list));
}

void World::check_guarantee() {
    const Time lost_at = scenario.heals_at;
    while (schedule.step(lost_at)) {
    }

    bool has_status = false;
    for (int i = 0; i < nodes(); ++i) has_status = has_status || can_run_status(*this, i);
    if (!has_status) return note("no guarantee: no node's host runs");

    const int lost = setting.loses == the_primary ? primary_now() : *setting.loses;
    const auto outlook = ask_status(*this, lost);
    const bool is_faultless = scenario.faults.empty() && setting.nofailover.empty() && setting.maintenance.empty() &&
                              setting.hosts_witness.empty();
    if (!outlook.primary) {
        note("no guarantee: " + std::string{name_of(outlook.reasons.front().rule)});
        if (is_faultless) violated("a healthy cluster has no guarantee");
        return;
    }

    note("as the guarantee allows, " + name_of_host(lost) + " dies");
    for (int voter = 0; voter < count(); ++voter) {
        if (host_of(setting, voter) != host_of(setting, lost)) continue;
        // After a power cut its sessions stay, with their last status message.
        for (int other = 0; scenario.seed % 2 == 1 && other < count(); ++other) cut(voter, other, 1h);
        host(voter).abandoned = Abandoned::dead;
        host(voter).lost = true;
        crash_host(voter, 0ms);
    }

    // Commits that were in flight do not count.
    const Time lasting = setting.ttl + 1s;
    const auto commits_again = [&] { return acknowledged_at_ >= std::max(committing_since_, lost_at) + lasting; };
    while (!commits_again())
        if (!schedule.step(lost_at + longest_recovery() + lasting))
            violated("no client commits, despite the guarantee");
    for (int i = 0; i < nodes(); ++i)
        if (writer_counts(i)) check_lost(i);

    // The time is an estimate, and a pause of less than a second is not measured.
    if (outlook.outage && committing_since_ - lost_at > 2 * *outlook.outage + 1s)
        violated("the outage of " + std::to_string(to_ms(committing_since_ - lost_at).count()) +
                 " ms is far longer than the expected " + std::to_string(outlook.outage->count()) + " ms");
}

}  // namespace pgcm::sim
