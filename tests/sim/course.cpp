// The course of a world: how it begins, and how it heals.
#include <algorithm>

#include "agent.hpp"
#include "world.hpp"

namespace pgcm::sim {

// A healthy cluster whose first node leads, with a lease as fresh as a renewal makes it.
void World::begin() {
    for (int i = 0; i < count(); ++i) {
        auto& s = server(i);
        s.state = ServerState::up;
        s.life = 1;
        if (s.witness) continue;
        s.primary = i == 0;
        s.standby_signal = i != 0;
        if (i != 0) s.upstream = 0;
        s.names_itself = !Setting::has(setting.misnamed, i);
        if (setting.strict) {
            std::string names;
            for (int other = 0; other < nodes(); ++other)
                if (other != i && is_voter(first_list, other))
                    names += (names.empty() ? "\"" : ", \"") + name_of_host(other) + "\"";
            s.sync_names = s.waits_by = "ANY " + std::to_string(setting.sync_count_of(i)) + " (" + names + ")";
        }
    }
    for (int i = 0; i < nodes(); ++i) {
        auto& agent = *agents[static_cast<std::size_t>(i)];
        if (i == 0) {
            agent.disk.record.term = 1;
            agent.disk.record.postmaster_pid = 1;
            for (int v = 0; v < count(); ++v) {
                if (!is_voter(first_list, v)) continue;
                agent.disk.record.votes.push_back({node_name(v), boot(0) + setting.ttl});
                server(v).backed_at[0] = 0ms;
            }
        }
        schedule.after(dice.between(0ms, i == 0 ? 10ms : 250ms), [&agent] { agent.start(); });
    }
    replication();
    for (int i = 0; i < 2; ++i) client(i);
    for (const auto& fault : scenario.faults) schedule_fault(fault);
    if (!setting.loses) schedule.at(scenario.heals_at, [this] { heal(); });
    if (setting.promotion_by)
        schedule.at(*setting.promotion_by, [this] {
            if (promotions_ == 0) violated("no standby was promoted in time");
        });
    if (setting.commit_by)
        schedule.at(*setting.commit_by, [this] {
            if (acknowledged_at_ < schedule.now() - setting.ttl) violated("no client committed in time");
        });
}

void World::schedule_fault(const Fault& fault) {
    schedule.at(fault.at, [this, fault] {
        if (!healed_) strike(fault);
    });
}

// All that is broken is mended, and what is off is switched on.
void World::heal() {
    healed_ = true;
    mended_at_ = std::max(mended_at_, schedule.now()) + 100ms;  // a host takes a moment to begin its agent
    note("heals");
    for (auto& there : hosts) {
        there.slow_link = there.crowded = there.forged = there.disk_full = there.disk_stuck = false;
        there.disk_takes = 2ms;
        there.stop_takes = 20ms;
        there.start_takes = 60ms;
        there.replay_takes = 100us;
    }
    for (auto& s : servers)
        if (s.fails == Unnamed::replicates) s.fails.reset();
    resume_all();
    finish_joins();
    for (auto& row : cuts) std::fill(row.begin(), row.end(), 0);  // those that end by themselves later go below
}

void World::run() {
    begin();
    if (setting.loses) return check_guarantee();
    if (setting.has_sites() || !setting.copies.empty()) return await_sites();
    if (setting.liveness) return await_commits();

    // What PROTOCOL.md, "What is promised", says; and the time of a start, a rewind and a promotion.
    // A switchover whose target is lost is given up after a while of its own.
    const bool asked = std::any_of(scenario.faults.begin(), scenario.faults.end(),
                                   [](const Fault& fault) { return fault.kind == FaultKind::switchover; });
    // A primary that went down leaves it to a standby, in vain where that one has lost its memory.
    const auto forgot = std::count_if(scenario.faults.begin(), scenario.faults.end(),
                                      [](const Fault& fault) { return fault.kind == FaultKind::forget; });
    const Time bound = 2 * setting.ttl + setting.failover_after + 4 * setting.scan_period + (asked ? 10s : 0s) +
                       (forgot > 0 || setting.quorum == Quorum::any ? 2 * setting.primary_start_timeout : 0ms);
    while (!well_) {
        const Time writable_by = std::max(mended_at_, scenario.heals_at) + bound + 4s;
        if (!schedule.step(writable_by + 15s)) break;
        check_recovered();
        // Where nodes promise, one that has forgotten of which promotion its WAL is promises nothing: of two a person
        // must choose.
        const bool helpless = forgot > 1 && setting.by_promises();
        if (healed_ && !recovered_at_ && schedule.now() > writable_by && !helpless)
            violated("no primary accepts writes, long after all was mended");
    }
    for (int i = 0; i < nodes() && setting.calm; ++i)
        if (server(i).timeline != Timeline{1}) violated("somebody took over, though nothing was lost");
    if (!well_ && (recovered_at_ || forgot < 2))
        violated("some node does not follow the primary, long after all was mended");
}

}  // namespace pgcm::sim
