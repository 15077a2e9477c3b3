// What must be true once all faults are over: one primary, and everybody streams from it.
#include <algorithm>

#include "agent.hpp"
#include "failover/promises.hpp"
#include "observe.hpp"
#include "world.hpp"

namespace pgcm::sim {

// Promoted to a timeline that another one was promoted to as well, which the primary has left since: no position and no
// mark of the primary tells them apart any more, and it takes a person (`pgcm demote`).
bool World::is_twin(int node, int primary) const {
    const auto mark = server(node).mark();
    const auto& wal = server(primary).wal;
    return mark && server(node).timeline < server(primary).timeline &&
           std::find(wal.begin(), wal.end(), Record{-*mark - 1}) == wal.end();
}

// Its WAL is of a primary that was lost before its mark.
static bool knows_no_promotion(World& world, int node) {
    const auto& agent = *world.agents[static_cast<std::size_t>(node)];
    if (!agent.lives()) return false;
    const auto view = look_around(world, node, agent.members());
    const auto* local = view.local_node();
    return accepts_as(Role::standby, *local) && position(*local) &&
           !failover::progress_of(*local, agent.failover().state());
}

void World::check_recovered() {
    if (!healed_) return;
    // With too few voters left that can be started, or under strict too few nodes, a person is needed; nothing else was
    // promised.
    const auto members = newest_members();
    const int voters_there = voters(members), needed = voters_there / 2 + 1;
    const auto lost = static_cast<int>(std::count_if(servers.begin(), servers.end(), [&](const Server& s) {
        return is_voter(members, s.number) && (s.rewinding || host(s.number).lost);
    }));
    const bool none_whole = std::none_of(servers.begin(), servers.end(), [](const Server& s) { return s.writable(); });
    // Without strict nobody but the lost one may have the newest timeline: to go back to an older one takes a person,
    // too.
    const auto newest = std::max_element(servers.begin(), servers.end(),
                                         [](const Server& a, const Server& b) { return a.timeline < b.timeline; });
    const bool forgotten = std::any_of(agents.begin(), agents.end(), [](const std::unique_ptr<Agent>& agent) {
        return agent->lives() && agent->failover().state().memory_lost;
    });
    const bool gone_with_it = !setting.strict && lost > 0 && (host(newest->number).lost || forgotten);
    // Two nodes that were promoted to one timeline prove nothing for one another; the third would.
    const bool twins =
        setting.strict && lost > 0 && std::any_of(servers.begin(), servers.end(), [&](const Server& one) {
            return std::any_of(servers.begin(), servers.end(), [&](const Server& other) {
                return one.mark() && other.mark() && one.timeline == other.timeline && one.mark() != other.mark();
            });
        });
    // Nobody knows any more which promotion the WAL of that node is of, and the one that could tell is gone.
    const auto untold = [&] {
        if (!setting.by_promises() || lost == 0) return false;
        for (int i = 0; i < nodes(); ++i)
            if (knows_no_promotion(*this, i)) return true;
        return std::any_of(scenario.faults.begin(), scenario.faults.end(),
                           [](const Fault& fault) { return fault.kind == FaultKind::forget; });
    };
    if (none_whole && (voters_there - lost < needed || (setting.strict && lost > 1) || gone_with_it || twins ||
                       untold() || waits_for_lost_node())) {
        well_ = true;
        return;
    }
    // Without pg_monitor too little is seen of standbys to elect one, and an alert says so.
    if (none_whole && !setting.unreadable.empty()) {
        well_ = true;
        return;
    }
    // A primary that a person started, and whose agent never comes back, is that person's.
    if (std::any_of(servers.begin(), servers.end(),
                    [&](const Server& s) { return s.writable() && s.by_hand && host(s.number).lost; })) {
        well_ = true;
        return;
    }
    int primary = -1;
    for (int i = 0; i < nodes(); ++i)
        if (server(i).writable() && !server(i).by_hand && host(i).paused == 0 && host(i).on && !clock_untold(i))
            primary = primary < 0 ? i : -2;
    if (primary < 0) {
        recovered_at_.reset();
        return;
    }
    // Without strict an older one may lead by now; to throw newer data away takes a person.
    if (!recovered_at_) recovered_at_ = schedule.now();
    if (schedule.now() - *recovered_at_ < 300ms) return;
    for (int i = 0; i < nodes(); ++i)
        if (i != primary && !host(i).lost && agents[static_cast<std::size_t>(i)]->disk.members.has(i) &&
            server(i).streams_from != primary && (setting.strict || server(i).timeline <= server(primary).timeline) &&
            !is_twin(i, primary))
            return;
    if (!is_recorded_in_sync()) return;
    check_lost(primary);
    well_ = true;
}

}  // namespace pgcm::sim
