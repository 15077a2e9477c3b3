// Worlds whose faults all fall into one election. Elsewhere few do, because an election is over so soon.
#include <algorithm>
#include <array>

#include "scenario.hpp"

namespace pgcm::sim {
namespace {

using enum FaultKind;

template <std::size_t size>
FaultKind one_of(const std::array<FaultKind, size>& kinds, Dice& dice) {
    return kinds.at(static_cast<std::size_t>(dice.below(size)));
}

// A standby's agent is away when the election begins, and returns during it.
Fault draw_absent_agent(const Setting& s, Dice& dice, Time lost_at) {
    const Time away_at = dice.between(2500ms, lost_at);
    const Time back_at = lost_at + dice.between(100ms, 3 * s.scan_period);
    return {away_at, one_of(std::array{crash_agent, pause_agent}, dice), 1 + dice.below(s.nodes - 1), 0,
            back_at - away_at};
}

Fault draw_disturbance(const Setting& s, Dice& dice, Time lost_at) {
    constexpr std::array kinds{kill_all_sessions, kill_all_sessions, kill_sessions, restart_agent, crash_agent,
                               pause_agent,       pause_host,        cut,           cut_both,      isolate,
                               disk_stuck,        slow_disk,         slow_replay,   crash_server,  crash_host};
    const int hosts = s.nodes + s.witnesses;
    const int node = dice.below(hosts);
    const Time window = dice.chance(0.5) ? s.scan_period : 3 * s.scan_period;
    return {lost_at + dice.between(0s, window), one_of(kinds, dice), node, (node + 1 + dice.below(hosts - 1)) % hosts,
            dice.between(100ms, 3 * s.scan_period)};
}

}  // namespace

Scenario disturbed_election(std::uint64_t seed, Setting setting) {
    Dice dice{seed ^ 0xE1EC7};
    Scenario scenario{seed, std::move(setting), {}, {}, {}};
    const auto& s = scenario.setting;

    // The old primary is soon back, and competes.
    const Time lost_at = dice.between(3s, 3s + 4 * s.scan_period);
    const auto loss = one_of(std::array{crash_host, crash_server, isolate, pause_host, cut_both, switchover}, dice);
    const Time lasts = loss == switchover ? 6s : dice.between(200ms, 2 * s.scan_period);
    scenario.faults.push_back({lost_at, loss, 0, 1 + dice.below(s.nodes - 1), lasts});

    if (dice.chance(0.5)) scenario.faults.push_back(draw_absent_agent(s, dice, lost_at));
    for (int count = 1 + dice.below(5); count > 0; --count)
        scenario.faults.push_back(draw_disturbance(s, dice, lost_at));

    std::ranges::stable_sort(scenario.faults, {}, &Fault::at);
    scenario.heals_at = scenario.faults.back().at + 2s;
    return scenario;
}

}  // namespace pgcm::sim
