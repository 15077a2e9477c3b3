// Worlds with two sites, or with non-voting standbys.
#include <algorithm>
#include <array>

#include "scenario.hpp"

namespace pgcm::sim {
namespace {

// Three and three nodes, two and a witness in each site, or one of each.
void draw_sites(Setting& s, Dice& dice) {
    const int layout = dice.below(5);
    s.nodes = layout < 3 ? 6 : layout == 3 ? 4 : 5;
    s.witnesses = 6 - s.nodes;
    s.second_site = s.nodes == 4 ? "cdf" : "def";
    s.adaptive = s.witnesses > 0;
    s.reconfigured = Reconfigured::rules;
    if (const Policy defaults; s.ttl == defaults.lease_ttl) s.suspect_after = defaults.suspect_after;
    s.round_trip = s.ttl == Policy{}.lease_ttl ? 80ms : 20ms;
}

// Something strikes while the votes move. Returns when the switch may be over.
Time draw_switch(Scenario& scenario, Dice& dice, Time at) {
    using enum FaultKind;
    const Time takes = 14 * Time{scenario.setting.ttl};
    scenario.faults.push_back({at, switch_site, the_primary, 0, 0s});
    const std::array kinds{cut_sites, cut_sites, crash_host, crash_host, kill_command, cancel_switch, crash_site};
    Time last = at;
    for (int count = dice.below(3); count > 0; --count) {
        const Time struck = at + dice.between(0s, takes);
        scenario.faults.push_back({struck, kinds.at(static_cast<std::size_t>(dice.below(kinds.size()))),
                                   dice.chance(0.3) ? the_primary : dice.below(6), 0, dice.between(500ms, 8s)});
        last = std::max(last, struck);
    }
    return dice.chance(0.15) ? at + takes : last;
}

// The first site is off, or runs on behind a dead link. It may return at any moment of the takeover.
Time draw_takeover(Scenario& scenario, Dice& dice, Time at) {
    using enum FaultKind;
    const Time away = dice.between(9s, 25s);
    const bool is_off = dice.chance(0.6);
    if (!is_off || dice.chance(0.7)) scenario.faults.push_back({at - dice.between(0s, 1s), cut_sites, 0, 0, away});
    if (is_off) scenario.faults.push_back({at, crash_site, 0, 0, dice.between(1s, away)});
    if (dice.chance(0.3))
        scenario.faults.push_back({at + dice.between(-1s, away), crash_host, dice.below(6), 0, dice.between(1s, away)});
    scenario.faults.push_back({at + dice.between(0s, 3s), take_over, 0, 0, away});
    if (dice.chance(0.7)) return at + away;

    // The link returns for one host first.
    const int first = dice.below(3);
    for (int near = 0; near < 3; ++near)
        for (int far = 3; far < 6 && near != first; ++far)
            scenario.faults.push_back({at + away - 2s, cut_both, near, far, 8s});
    return at + away + 6s;
}

}  // namespace

Scenario with_sites(Scenario scenario) {
    using enum FaultKind;
    Dice dice{scenario.seed ^ 0x517E5};
    auto& s = scenario.setting;
    s.two_syncs.clear();
    // What a person does by hand on one node, and losses for good, have worlds of their own.
    std::erase_if(scenario.faults, [](const Fault& fault) {
        return (fault.kind >= forget && fault.kind != switchover) || fault.kind == suspend_host ||
               fault.kind == operator_start || fault.kind == operator_restart;
    });

    if (scenario.seed % 10 == 0) {
        s.nodes = 5;
        s.copies = "de";
        s.cascaded = dice.chance(0.7) ? "e" : "";
    } else {
        draw_sites(s, dice);
    }
    for (auto& fault : scenario.faults) {
        if (fault.node != the_primary && dice.chance(0.3)) fault.node = dice.below(s.nodes + s.witnesses);
        if (fault.kind == switchover) fault.other %= s.nodes;
    }

    Time end = scenario.heals_at;
    const Time settled = 2500ms + s.ttl + Time{dice.between(0s, 4s)};
    const auto kind = s.has_sites() ? scenario.seed % 10 : 0;
    if (kind >= 1 && kind <= 3) end = draw_switch(scenario, dice, settled);
    if (kind >= 4 && kind <= 6) end = draw_takeover(scenario, dice, settled);
    if (kind == 6 && dice.chance(0.3)) end = draw_takeover(scenario, dice, draw_switch(scenario, dice, settled));
    if (kind >= 7 && dice.chance(0.5))
        scenario.faults.push_back({settled, crash_site, dice.below(6), 0, dice.between(1s, 5s)});
    if (kind >= 7 && dice.chance(0.5)) scenario.faults.push_back({settled, cut_sites, 0, 0, dice.between(1s, 12s)});

    s.liveness = kind == 3 || kind >= 8;
    const Time abandoned_at = dice.between(settled, std::max(end, settled + 1s));
    if (kind == 9) scenario.faults.push_back({abandoned_at, abandon_site, 0, 0, 0s});
    if (s.liveness)
        scenario.faults.push_back({abandoned_at, abandon, dice.chance(0.5) ? the_primary : dice.below(6), 0, 0s});

    std::ranges::stable_sort(scenario.faults, {}, &Fault::at);
    scenario.heals_at = std::max(end, scenario.faults.empty() ? end : scenario.faults.back().at) + 2s;
    return scenario;
}

}  // namespace pgcm::sim
