#include "scenario.hpp"

#include <algorithm>

namespace pgcm::sim {
namespace {

template <class T>
const T& pick(Dice& dice, const std::vector<T>& from) {
    return from[static_cast<std::size_t>(dice.below(static_cast<int>(from.size())))];
}

Setting draw_setting(Dice& dice, bool forging) {
    Setting s;
    s.nodes = pick(dice, std::vector{2, 3, 3, 3, 3, 4, 5});
    s.witnesses = s.nodes == 2 ? pick(dice, std::vector{0, 1, 1, 1, 2, 3}) : pick(dice, std::vector{0, 0, 0, 1, 2});
    if (dice.chance(0.4)) {
        s.ttl = 3000ms;
        s.fence_margin = 1000ms;
    }
    s.scan_period = pick(dice, std::vector{200ms, 250ms, 400ms});
    s.probe_timeout = pick(dice, std::vector{250ms, 400ms});
    s.failover_after = pick(dice, std::vector{0ms, 0ms, 500ms});
    s.on_crash = dice.chance(0.5) ? OnCrash::failover : OnCrash::restart;
    if (dice.chance(0.6)) {
        s.sync = SyncMode::quorum;
        s.strict = true;
    }
    s.trust_refused = forging || dice.chance(0.3);
    return s;
}

constexpr Time longest_fault = 8s;

Fault draw_fault(Dice& dice, const Setting& s, Time until, bool forging) {
    using K = FaultKind;
    static const std::vector<K> bag{
        K::crash_server,
        K::crash_server,
        K::crash_agent,
        K::restart_agent,
        K::crash_host,
        K::crash_host,
        K::pause_agent,
        K::pause_host,
        K::pause_host,
        K::suspend_host,
        K::cut,
        K::cut,
        K::cut_both,
        K::cut_both,
        K::isolate,
        K::isolate,
        K::slow,
        K::jump_clock,
        K::crowd,
        K::disk_full,
        K::disk_stuck,
        K::slow_stop,
        K::slow_start,
        K::slow_replay,
        K::operator_restart,
        K::operator_stop,
        K::operator_start,
        K::slow_disk,
        K::kill_all_sessions,
        K::kill_sessions,
    };
    const int hosts = s.nodes + s.witnesses;
    Fault fault;
    fault.at = dice.between(2500ms, until);
    fault.kind = forging && dice.chance(0.3) ? K::forge_refusals : pick(dice, bag);
    fault.node = dice.chance(0.3) ? 0 : dice.chance(0.4) ? the_primary : dice.below(hosts);
    fault.other = dice.below(hosts);
    if (fault.other == fault.node) fault.other = (fault.node + 1) % hosts;
    fault.lasts = dice.chance(0.5) ? dice.between(100ms, 1500ms) : dice.between(1s, 6s);
    // A server without its agent is what the guard is for.
    if (fault.kind == K::crash_agent && dice.chance(0.5)) fault.lasts = dice.between(3s, longest_fault);
    return fault;
}

// What chance brings together too seldom: one after the other, each so long after the one before.
enum class Whom { it, another, leader };
struct Blow {
    FaultKind kind;
    Time after_least{0}, after_most{0};
    Whom whom = Whom::it;
};
const std::vector<std::vector<Blow>>& plots() {
    using K = FaultKind;
    static const std::vector<std::vector<Blow>> known{
        // A primary that nobody voted for yet, and that nobody can vote for any more.
        {{K::operator_restart}, {K::isolate, 10ms, 2500ms}},
        // The lease file tells of old votes only; the new agent's have no time to ripen.
        {{K::disk_full}, {K::restart_agent, 2s, 4s}, {K::isolate, 300ms, 2500ms}},
        // Its own vote is lost, and cannot be taken again.
        {{K::crowd}, {K::kill_sessions, 10ms, 1s}},
        // It is about to change a setting when it is cut off, and the disk does not answer.
        {{K::disk_stuck}, {K::isolate, 10ms, 1s}},
        // Died for sure, while the locks change hands.
        {{K::crash_agent}, {K::crash_server, 0ms, 50ms}, {K::slow, 0ms, 300ms}},
        // A server that died with its agent is started by a person.
        {{K::crash_agent}, {K::crash_server, 0ms, 50ms}, {K::operator_start, 100ms, 4s}},
        // The new primary dies as the old one comes back, whose WAL is longer.
        {{K::isolate, 0ms, 0ms, Whom::leader}, {K::crash_host, 2500ms, 5s, Whom::leader}},
        // The best standby received more than it replayed, the next one received less.
        {{K::slow_replay}, {K::slow, 0ms, 300ms, Whom::another}, {K::crash_server, 500ms, 2s, Whom::leader}},
    };
    return known;
}

void draw_plot(Scenario& scenario, Dice& dice, Time until) {
    auto at = dice.between(2500ms, until);
    const int node = dice.chance(0.6) ? the_primary : dice.below(scenario.setting.nodes);
    const int another = (std::max(node, 0) + 1) % scenario.setting.nodes;
    for (const auto& blow : pick(dice, plots())) {
        auto fault = draw_fault(dice, scenario.setting, until, false);
        at += dice.between(blow.after_least, blow.after_most);
        fault.at = at;
        fault.kind = blow.kind;
        fault.node = blow.whom == Whom::it ? node : blow.whom == Whom::leader ? the_primary : another;
        fault.lasts = dice.between(1s, 6s);
        scenario.faults.push_back(fault);
    }
}

// What a person asks for at a bad moment, and what strikes those who are about to do it. Its own dice: the worlds
// without it stay what they are.
void draw_orders(Scenario& scenario, Time until) {
    Dice dice{scenario.seed ^ 0x0BDEB5};
    if (!dice.chance(0.4)) return;
    const auto& setting = scenario.setting;
    for (int orders = dice.chance(0.3) ? 2 : 1; orders > 0; --orders) {
        Fault order;
        order.at = dice.between(2500ms, until);
        order.kind = dice.chance(0.7) ? FaultKind::switchover : FaultKind::pause_cluster;
        order.node = the_primary;
        order.other = dice.below(setting.nodes);
        order.lasts = order.kind == FaultKind::switchover ? dice.between(1s, 10s) : dice.between(500ms, 6s);
        scenario.faults.push_back(order);
        for (int more = dice.below(3); more > 0; --more) {
            auto fault = draw_fault(dice, setting, until, false);
            fault.at = order.at + (dice.chance(0.7) ? dice.between(0ms, 400ms) : dice.between(0ms, 3s));
            if (dice.chance(0.4)) fault.node = dice.chance(0.5) ? the_primary : order.other;
            scenario.faults.push_back(fault);
        }
    }
}

// What does not come back: a host, an agent, or what an agent had seen. With dice of its own, too.
void draw_losses(Scenario& scenario, Time until) {
    Dice dice{scenario.seed ^ 0x1057};
    if (!dice.chance(0.3)) return;
    using K = FaultKind;
    for (int losses = 1 + dice.below(2); losses > 0; --losses) {
        Fault loss;
        loss.at = dice.between(2500ms, until);
        loss.kind = pick(dice, std::vector{K::forget, K::forget, K::lose_host, K::lose_agent});
        loss.node = dice.chance(0.4) ? the_primary : dice.below(scenario.setting.nodes);
        loss.other = dice.below(scenario.setting.nodes);
        scenario.faults.push_back(loss);
    }
}

// Commands that a person runs on a node, while the agents see to the same.
void draw_commands(Scenario& scenario, Time until) {
    Dice dice{scenario.seed ^ 0xC033A4D};
    if (!dice.chance(0.25)) return;
    using K = FaultKind;
    for (int commands = 1 + dice.below(2); commands > 0; --commands) {
        const auto kind = pick(dice, std::vector{K::pgcm_promote, K::pgcm_demote, K::pgcm_demote, K::pgcm_follow});
        scenario.faults.push_back(
            {dice.between(2500ms, until), kind, dice.below(scenario.setting.nodes), dice.below(2), 2s});
    }
}

// A shorter lease.ttl is rolled out, and has reached some hosts. Its own dice, as above.
void draw_ttl(Scenario& scenario) {
    Dice dice{scenario.seed ^ 0x77EA5E};
    auto& setting = scenario.setting;
    if (setting.ttl < 3000ms || !dice.chance(0.3)) return;
    for (int node = 0; node < setting.nodes; ++node)
        if (dice.chance(0.5)) setting.shorter_ttl[node] = 2000ms;
}

Setting draw_new_cluster(Dice& dice) {
    auto s = draw_setting(dice, false);
    s.nodes = pick(dice, std::vector{3, 3, 3, 3, 4, 5});
    s.witnesses = 0;
    s.sync = SyncMode::quorum;
    s.strict = true;
    s.two_syncs = s.nodes == 5 ? "abcde" : "";
    s.on_crash = OnCrash::automatic;
    s.trust_refused = false;
    if (dice.chance(0.5)) return s;  // short timings put more elections between the same faults

    const Policy defaults;
    s.ttl = s.failover_after = defaults.lease_ttl;
    s.fence_margin = defaults.fence_margin;
    s.scan_period = defaults.scan_period;
    s.probe_timeout = defaults.probe_timeout;
    return s;
}

// Clusters as people make them, before pgcm comes.
void draw_adopted(Scenario& scenario) {
    Dice dice{scenario.seed ^ 0xAD0B7};
    auto& setting = scenario.setting;
    const auto some = [&](double chance) {
        std::string nodes;
        for (int node = 0; node < setting.nodes; ++node)
            if (dice.chance(chance)) nodes += static_cast<char>('a' + node);
        return nodes;
    };
    if (setting.strict && setting.nodes > 2 && dice.chance(0.5)) setting.two_syncs = some(0.5);
    if (dice.chance(0.5)) setting.misnamed = some(0.6);
    if (dice.chance(0.3)) setting.unreadable = some(0.4);
    setting.late_names = dice.chance(0.5);
}

void draw_unpromotable(Scenario& scenario) {
    Dice dice{scenario.seed ^ 0x9A05ED};
    auto& setting = scenario.setting;
    auto& nodes = dice.chance(0.5) ? setting.maintenance : setting.nofailover;
    nodes = static_cast<char>('b' + dice.below(setting.nodes - 1));
}

// One thing after the other, the next when the cluster is whole again: without votes nobody can tell apart what two
// faults at once leave behind, and the manual promises nothing then.
Scenario draw_without_lease(std::uint64_t seed) {
    using K = FaultKind;
    static const std::vector<K> bag{K::crash_server,  K::crash_server,     K::crash_agent,   K::restart_agent,
                                    K::crash_host,    K::crash_host,       K::slow_stop,     K::slow_start,
                                    K::slow_replay,   K::operator_restart, K::operator_stop, K::slow_disk,
                                    K::pause_cluster, K::switchover,       K::switchover};
    Dice dice{seed ^ 0x7173E5};
    Scenario scenario;
    scenario.seed = seed;
    auto& s = scenario.setting;
    s.quorum = Quorum::any;
    s.nodes = pick(dice, std::vector{2, 2, 3, 3, 4});
    s.failover_after = pick(dice, std::vector{2000ms, 3000ms, 5000ms});
    s.on_crash = dice.chance(0.5) ? OnCrash::failover : OnCrash::restart;
    Time next = 2500ms;
    for (int faults = 1 + dice.below(4); faults > 0; --faults) {
        auto fault = draw_fault(dice, s, 5s, false);
        fault.kind = pick(dice, bag);
        fault.at = next + dice.between(0s, 1s);
        if (fault.kind == K::switchover) fault.lasts = std::max<Time>(fault.lasts, 1s);
        next = fault.at + fault.lasts + s.failover_after + 2 * s.primary_start_timeout;
        scenario.faults.push_back(fault);
        // Somebody does not wait for the agents.
        if (fault.kind != K::crash_host || !dice.chance(0.5)) continue;
        fault = {fault.at + dice.between(100ms, 3s), K::pgcm_promote, dice.below(s.nodes), 0, 1s};
        scenario.faults.push_back(fault);
    }
    scenario.heals_at = scenario.faults.back().at + 8s;
    return scenario;
}

// Nodes come and go while things break: more nodes than at first are members, and a command is often begun before the
// last one is done.
Scenario draw_growing(std::uint64_t seed) {
    Dice dice{seed ^ 0x6E0D35};
    Scenario scenario;
    scenario.seed = seed;
    auto& s = scenario.setting;
    s = draw_setting(dice, false);
    s.nodes = pick(dice, std::vector{4, 4, 5, 5, 6});
    s.witnesses = pick(dice, std::vector{0, 0, 0, 1, 2});
    for (int node = 3 + dice.below(s.nodes - 3); node < s.nodes; ++node) s.outside += static_cast<char>('a' + node);
    const Time until = 2500ms + Time{dice.between(8s, 25s)};
    for (int changes = 1 + dice.below(5); changes > 0; --changes)
        scenario.faults.push_back({dice.between(2500ms, until), FaultKind::change_members, dice.below(s.nodes),
                                   dice.chance(0.6) ? s.outside[0] - 'a' : dice.below(s.nodes), 0s});
    for (int faults = dice.below(9); faults > 0; --faults) scenario.faults.push_back(draw_fault(dice, s, until, false));
    // Somebody comes back who has missed several changes, at a bad moment.
    if (dice.chance(0.5)) {
        const Fault away{dice.between(2500ms, 5s), FaultKind::isolate, dice.below(3), 0, dice.between(5s, until)};
        auto then = draw_fault(dice, s, until, false);
        then.at = away.at + away.lasts + dice.between(-500ms, 500ms);
        scenario.faults.push_back(away);
        scenario.faults.push_back(then);
    }
    std::sort(scenario.faults.begin(), scenario.faults.end(),
              [](const Fault& a, const Fault& b) { return a.at < b.at; });
    scenario.heals_at = until + 2s;
    return scenario;
}

// The lease is introduced and abolished, under the faults that a cluster without one tolerates.
Scenario draw_quorum_changes(std::uint64_t seed, Dice& dice) {
    auto scenario = draw_without_lease(seed);
    scenario.setting.nodes = std::max(scenario.setting.nodes, 3);
    scenario.setting.reconfigured = Reconfigured::rules;
    for (const auto& fault : std::vector{scenario.faults})
        if (fault.kind != FaultKind::switchover)
            scenario.faults.push_back({fault.at - dice.between(0s, 2400ms), FaultKind::change_rules, dice.below(3),
                                       static_cast<int>(RuleChange::quorum), 0s});
    std::ranges::stable_sort(scenario.faults, {}, &Fault::at);
    return scenario;
}

void draw_faults_of_change(Scenario& scenario, Dice& dice, Time began) {
    for (int faults = dice.below(4); faults > 0; --faults) {
        auto fault = draw_fault(dice, scenario.setting, 5s, false);
        fault.at = began + (dice.chance(0.5) ? dice.between(-300ms, 1s) : dice.between(1s, 6s));
        if (dice.chance(0.15)) fault.kind = FaultKind::kill_command;
        scenario.faults.push_back(fault);
    }
}

// Most faults strike while a change is in progress.
Scenario draw_reconfigured(std::uint64_t seed) {
    using R = RuleChange;
    Dice dice{seed ^ 0xC0F16};
    if (dice.chance(0.1)) return draw_quorum_changes(seed, dice);

    Scenario scenario;
    scenario.seed = seed;
    auto& s = scenario.setting = draw_setting(dice, false);
    s.reconfigured = pick(dice, std::vector{Reconfigured::rules, Reconfigured::strict, Reconfigured::durability});
    s.ttl = 3000ms;
    s.fence_margin = 1000ms;
    if (s.reconfigured == Reconfigured::durability) {
        s.nodes = 4;
        s.witnesses = 1;
        s.outside = s.strict ? "d" : "cd";
    }
    for (int node = 0; node < s.nodes; ++node) s.shorter_ttl[node] = 2000ms;
    std::vector rules{R::count, R::count, R::mode, R::elsewhere, R::ttl, R::ttl};
    if (s.reconfigured == Reconfigured::strict) rules.resize(15, R::strict);

    Time at = 2500ms;
    for (int changes = 1 + dice.below(4); changes > 0; --changes) {
        if (s.outside.empty())
            scenario.faults.push_back(
                {at, FaultKind::change_rules, dice.below(s.nodes), static_cast<int>(pick(dice, rules)), 0s});
        else
            scenario.faults.push_back({at, FaultKind::change_members, dice.below(2), 1 + dice.below(3), 0s});
        draw_faults_of_change(scenario, dice, at);
        at += dice.between(4s, 10s);
    }
    if (Dice own{seed ^ 0xC4EC}; s.strict_varies() && !s.strict && own.chance(0.2))
        scenario.faults.push_back({0s, FaultKind::stall_checkpointer, 0, 0, own.between(3s, at)});
    std::ranges::stable_sort(scenario.faults, {}, &Fault::at);
    scenario.heals_at = at + 2s;
    return scenario;
}

// The witness of two nodes introduces the lease, and its removal abolishes it.
Scenario draw_third_voter(std::uint64_t seed, Dice& dice) {
    auto scenario = draw_quorum_changes(seed, dice);
    auto& s = scenario.setting;
    s.nodes = 2;
    s.witnesses = 1;
    s.outside = "c";
    for (auto& fault : scenario.faults) {
        if (fault.node != the_primary) fault.node %= s.nodes;
        fault.other %= s.nodes;
        if (fault.kind == FaultKind::change_rules)
            fault = {fault.at, FaultKind::change_members, fault.node, s.nodes, 0s};
    }
    return scenario;
}

// Most faults strike while a witness is added or removed.
Scenario draw_witnessed(std::uint64_t seed) {
    Dice dice{seed ^ 0x3177E55};
    if (dice.chance(0.2)) return draw_third_voter(seed, dice);

    Scenario scenario;
    scenario.seed = seed;
    auto& s = scenario.setting = draw_setting(dice, false);
    s.nodes = pick(dice, std::vector{2, 2, 3, 4});
    s.witnesses = 3;
    s.outside = static_cast<char>('a' + s.nodes + s.witnesses - 1);

    Time at = 2500ms;
    for (int changes = 1 + dice.below(4); changes > 0; --changes) {
        const int witness = s.nodes + dice.below(s.witnesses);
        scenario.faults.push_back({at, FaultKind::change_members, dice.below(s.nodes), witness, 0s});
        draw_faults_of_change(scenario, dice, at);
        at += dice.between(4s, 10s);
    }
    std::ranges::stable_sort(scenario.faults, {}, &Fault::at);
    scenario.heals_at = at + 2s;
    return scenario;
}

// One vote less than there are nodes.
void move_lease_to_etcd(Setting& s, Dice& dice) {
    s.nodes = pick(dice, std::vector{2, 2, 2, 3, 3, 4});
    s.witnesses = s.nodes - 1;
    s.etcd = true;
}

// Outages, elections, leases that end early, and lost data. Each strikes all of etcd's votes.
void draw_etcd_faults(Scenario& scenario, Time until) {
    using K = FaultKind;
    Dice dice{scenario.seed ^ 0xE7CD};
    const auto& s = scenario.setting;
    for (int faults = dice.below(4); faults > 0; --faults) {
        const auto kind = pick(dice, std::vector{K::crash_server, K::crash_server, K::pause_host, K::isolate, K::slow,
                                                 K::kill_sessions, K::forget});
        const Time at = dice.between(2500ms, until);
        const Time lasts = dice.chance(0.5) ? dice.between(100ms, 800ms) : dice.between(1s, 6s);
        for (int vote = s.nodes; vote < s.nodes + s.witnesses; ++vote)
            scenario.faults.push_back({at, kind, vote, 0, lasts});
    }
}

// Nodes come and go, and etcd's votes with them. Most faults strike during such a command, or kill it.
Scenario draw_etcd_votes(std::uint64_t seed) {
    Dice dice{seed ^ 0xE7CD07E5};
    Scenario scenario;
    scenario.seed = seed;
    auto& s = scenario.setting = draw_setting(dice, false);
    s.nodes = pick(dice, std::vector{3, 4, 4});
    s.witnesses = s.nodes - 1;
    s.etcd = true;
    s.outside = {static_cast<char>('a' + s.nodes - 1), static_cast<char>('a' + s.nodes + s.witnesses - 1)};

    Time at = 2500ms;
    for (int changes = 1 + dice.below(3); changes > 0; --changes) {
        const int node = dice.chance(0.7) ? s.nodes - 1 : dice.below(s.nodes);
        scenario.faults.push_back({at, FaultKind::change_members, dice.below(s.nodes), node, 0s});
        draw_faults_of_change(scenario, dice, at);
        if (dice.chance(0.5))
            scenario.faults.push_back({at + dice.between(0s, 4 * s.ttl), FaultKind::kill_command, 0, 0, 500ms});
        at += dice.between(8s, 20s);
    }
    draw_etcd_faults(scenario, at);
    std::ranges::stable_sort(scenario.faults, {}, &Fault::at);
    scenario.heals_at = at + 2s;
    return scenario;
}

void make_adaptive(Setting& s, Dice& dice) {
    s.nodes = 2;
    s.witnesses = 1;
    s.etcd = dice.chance(0.5);
    s.sync = SyncMode::quorum;
    s.strict = s.adaptive = true;
    s.two_syncs.clear();
}

Setting draw_liveness_setting(Dice& dice, bool adaptive) {
    auto s = draw_new_cluster(dice);
    s.liveness = true;
    s.repair_takes = pick(dice, std::vector{milliseconds{500}, s.ttl, 3 * s.ttl});
    s.wal_kept = pick(dice, std::vector{0, 100, 100});
    if (const Policy defaults; s.ttl == defaults.lease_ttl) {
        s.suspect_after = defaults.suspect_after;
        s.round_trip = pick(dice, std::vector{0ms, 30ms, 80ms, 150ms});
    }
    if (adaptive) make_adaptive(s, dice);
    if (adaptive || dice.chance(0.8)) return s;

    s.strict = false;
    s.sync = SyncMode::automatic;
    s.two_syncs.clear();
    s.nodes = pick(dice, std::vector{2, 3});
    s.witnesses = 3 - s.nodes;
    return s;
}

// Random faults, and then a random minority is abandoned: mostly while the cluster still deals with the last fault.
Scenario draw_liveness(std::uint64_t seed, bool adaptive = false) {
    using K = FaultKind;
    Dice dice{seed ^ 0x11FE};
    Scenario scenario;
    scenario.seed = seed;
    const auto& s = scenario.setting = draw_liveness_setting(dice, adaptive);
    const int hosts = s.nodes + s.witnesses;

    const Time settled = 2500ms + s.ttl;  // every vote counts
    const Time until = settled + Time{dice.between(1s, 6s)};
    for (int faults = dice.below(5); faults > 0; --faults) {
        auto fault = draw_fault(dice, s, until, false);
        if (dice.chance(0.15))
            fault.kind = pick(dice, std::vector{K::stall_stream, K::crash_postmaster, K::remove_shared_memory});
        scenario.faults.push_back(fault);
    }
    draw_orders(scenario, until);

    // It leaves a node behind that needs a repair.
    const Fault outage{until, pick(dice, std::vector{K::crash_host, K::crash_host, K::isolate, K::pause_host}),
                       dice.chance(0.7) ? the_primary : dice.below(s.nodes), 0, dice.between(500ms, 8s)};
    scenario.faults.push_back(outage);

    Time at = outage.at + dice.between(0s, outage.lasts + s.repair_takes + 1s);
    for (int minority = (hosts - 1) / 2; minority > 0; --minority) {
        const int how = dice.chance(0.5) ? static_cast<int>(Abandoned::dead) : 1 + dice.below(3);
        scenario.faults.push_back({at, K::abandon, dice.chance(0.6) ? the_primary : dice.below(hosts), how, 0s});
        at += dice.between(0s, 3s);
    }
    std::ranges::stable_sort(scenario.faults, {}, &Fault::at);
    scenario.heals_at = scenario.faults.back().at + 1s;
    if (s.nodes > 2 && dice.chance(0.25)) draw_unpromotable(scenario);
    if (dice.chance(0.15)) scenario.faults.push_back({1s, K::change_libc, dice.below(s.nodes), 0, 0s});
    if (dice.chance(0.15))
        scenario.faults.push_back({dice.between(settled, until), K::fail_unnamed, the_primary, dice.below(2), 0s});
    for (int node = dice.chance(0.2) ? 0 : s.nodes; node < s.nodes; ++node)
        scenario.faults.push_back({2s, K::overflow_snapshot, node, 0, 0s});
    if (dice.chance(0.2)) {
        const Time asked_at = dice.between(settled, scenario.heals_at - 1s);
        scenario.faults.push_back({asked_at, K::restart_node, the_primary, dice.below(s.nodes), 0s});
        if (dice.chance(0.5)) scenario.faults.push_back({asked_at, K::refuse_answers, the_primary, 0, 0s});
    }
    std::ranges::stable_sort(scenario.faults, {}, &Fault::at);
    return scenario;
}

// Three nodes that cannot use promises: some agents are not strict, or one server is too old. The primary is abandoned,
// often while a standby lags.
Scenario draw_mixed(std::uint64_t seed) {
    Dice dice{seed ^ 0x313ED};
    Scenario scenario;
    scenario.seed = seed;
    auto& s = scenario.setting = draw_liveness_setting(dice, false);
    s.nodes = 3;
    s.witnesses = 0;
    s.two_syncs.clear();
    s.strict = s.strict && dice.chance(0.3);
    if (s.strict)
        s.older = static_cast<char>('a' + dice.below(s.nodes));
    else
        s.strict_files = pick(dice, std::vector<std::string>{"a", "b", "c", "ab", "bc"});

    const Time lost_at = 4s + s.ttl + Time{dice.between(0s, 2s)};
    for (int standby = 1; standby < s.nodes; ++standby)
        if (dice.chance(0.5))
            scenario.faults.push_back({lost_at - dice.between(0s, 1s), FaultKind::cut, 0, standby, 2s});
    const int how = dice.below(4);
    scenario.faults.push_back({lost_at, FaultKind::abandon, 0, how, 0s});
    std::ranges::stable_sort(scenario.faults, {}, &Fault::at);
    scenario.heals_at = lost_at + 2s;
    // A relaxed candidate streams from such a standby only with the lease, which that primary keeps (docs/failover.md).
    const bool keeps_lease = !s.strict && how == static_cast<int>(Abandoned::no_connections_in);
    if (!keeps_lease && dice.chance(0.25)) draw_unpromotable(scenario);
    return scenario;
}

// Up to two defects that stay, and that have had the time to show. The repair after a failover may be in progress.
// What no probe shows: a voter that admits no new session or stores no record, a shared host, an operation under way.
void draw_hidden_risks(Scenario& scenario, Time settled) {
    Dice dice{scenario.seed ^ 0x41DD};
    auto& s = scenario.setting;
    const int voter = dice.below(s.nodes + s.witnesses), node = dice.below(s.nodes);
    if (dice.chance(0.2) && voter != node) scenario.faults.push_back({settled, FaultKind::reject_logins, voter, node});
    if (dice.chance(0.1)) scenario.faults.push_back({settled, FaultKind::crowd, voter, 0, 1h});
    if (dice.chance(0.3) && s.adaptive) scenario.faults.push_back({settled, FaultKind::refuse_records, s.nodes, node});
    if (dice.chance(0.2) && s.witnesses > 0) s.hosts_witness = static_cast<char>('a' + node);
    if (dice.chance(0.2))
        scenario.faults.push_back(
            {scenario.heals_at - dice.between(0s, 1s), FaultKind::switchover, the_primary, node, 10s});
}

Scenario draw_guaranteed(std::uint64_t seed, bool adaptive = false) {
    using K = FaultKind;
    Dice dice{seed ^ 0x6A4A};
    Scenario scenario;
    scenario.seed = seed;
    auto& s = scenario.setting = draw_liveness_setting(dice, adaptive);
    const int hosts = s.nodes + s.witnesses;
    s.loses = dice.chance(0.7) ? the_primary : dice.below(hosts);
    if (s.nodes > 2 && dice.chance(0.2)) draw_unpromotable(scenario);

    const Time settled = 2500ms + s.ttl;
    for (int defects = dice.below(3); defects > 0; --defects) {
        const auto kind = pick(dice, std::vector{K::abandon, K::lose_agent, K::cut_both, K::cut_both, K::stall_stream});
        const int other = dice.below(kind == K::abandon ? 4 : hosts);
        scenario.faults.push_back({settled + Time{dice.between(0s, 1s)}, kind, dice.below(hosts), other, 1h});
    }
    scenario.heals_at = settled + 15s;
    if (dice.chance(0.3)) {
        const Fault outage{scenario.heals_at, K::crash_host, dice.chance(0.7) ? the_primary : dice.below(s.nodes), 0,
                           dice.between(500ms, 8s)};
        scenario.faults.push_back(outage);
        const Time first_report = 200ms + s.probe_timeout + 2 * s.scan_period;  // of the agent after the boot
        scenario.heals_at += outage.lasts + first_report + dice.between(0s, s.repair_takes + 2 * s.ttl);
    }
    draw_hidden_risks(scenario, settled);
    std::ranges::stable_sort(scenario.faults, {}, &Fault::at);
    return scenario;
}

// The durability changes by its key, or with a third node; or the record moves to another witness.
Scenario draw_adaptive_changes(std::uint64_t seed) {
    Dice dice{seed ^ 0xADA9C4};
    Scenario scenario;
    scenario.seed = seed;
    auto& s = scenario.setting = draw_setting(dice, false);
    make_adaptive(s, dice);
    s.reconfigured = Reconfigured::rules;

    std::vector<Fault> changes{{0s, FaultKind::change_rules, 0, static_cast<int>(RuleChange::adaptive), 0s}};
    switch (dice.below(4)) {
        case 0:
            s.reconfigured = Reconfigured::strict;
            changes.push_back({0s, FaultKind::change_rules, 0, static_cast<int>(RuleChange::strict), 0s});
            break;
        case 1:
            s.etcd = false;
            s.nodes = 3;
            s.outside = "c";
            changes = {{0s, FaultKind::change_members, 0, 2, 0s}};
            break;
        case 2:
            s.etcd = false;
            s.witnesses = 2;
            s.outside = "d";
            changes = {{0s, FaultKind::change_members, 0, 2, 0s}, {0s, FaultKind::change_members, 0, 3, 0s}};
            break;
        default: break;
    }

    // The third node replaces a standby that is away.
    if (s.nodes == 3 && dice.chance(0.6))
        scenario.faults.push_back({dice.between(1500ms, 2600ms), FaultKind::crash_host, 1, 0, dice.between(1s, 8s)});

    Time at = 2500ms;
    for (int count = 1 + dice.below(4); count > 0; --count) {
        auto change = pick(dice, changes);
        change.at = at;
        change.node = dice.below(2);
        scenario.faults.push_back(change);
        draw_faults_of_change(scenario, dice, at);
        at += dice.between(4s, 12s);
    }
    std::ranges::stable_sort(scenario.faults, {}, &Fault::at);
    scenario.heals_at = at + 2s;
    return scenario;
}

// The standby is lost, the primary writes alone and is lost too, and the standby returns first. The third voter may
// lose its data at any point.
void draw_losses_in_turn(Scenario& scenario, Time until) {
    using K = FaultKind;
    Dice dice{scenario.seed ^ 0xADA97};
    const std::vector kinds{K::crash_host, K::crash_host, K::isolate, K::pause_host, K::suspend_host};
    const int first = dice.below(2);
    const Time at = dice.between(2500ms, until), absence = dice.between(300ms, 4s);
    if (dice.chance(0.6)) {
        scenario.faults.push_back({at, pick(dice, kinds), first, 0, absence});
        scenario.faults.push_back(
            {at + dice.between(0s, absence + 1s), pick(dice, kinds), 1 - first, 0, dice.between(1s, 8s)});
    }
    if (dice.chance(0.3)) scenario.faults.push_back({at + dice.between(-1s, 5s), K::forget, 2, 0, 0s});
}

Scenario draw_election(std::uint64_t seed) {
    Dice dice{seed};
    auto setting = draw_new_cluster(dice);
    if (dice.chance(0.2)) make_adaptive(setting, dice);
    return disturbed_election(seed, std::move(setting));
}

Scenario draw_calm(std::uint64_t seed) {
    using K = FaultKind;
    static const std::vector<K> bag{K::pause_host,    K::pause_agent, K::crash_agent, K::restart_agent, K::cut_both,
                                    K::kill_sessions, K::slow,        K::slow_disk,   K::slow_replay,   K::jump_clock};
    const Policy defaults;
    Dice dice{seed ^ 0xCA13};
    Scenario scenario;
    scenario.seed = seed;
    auto& s = scenario.setting;
    s.calm = true;
    s.ttl = s.failover_after = defaults.lease_ttl;
    s.fence_margin = defaults.fence_margin;
    s.scan_period = defaults.scan_period;
    s.probe_timeout = defaults.probe_timeout;
    s.primary_start_timeout = defaults.primary_start_timeout;
    for (Time at = 10s; at < 1h; at += dice.between(5s, 30s)) {
        Fault fault;
        fault.at = at;
        fault.kind = pick(dice, bag);
        fault.node = dice.chance(0.5) ? the_primary : dice.below(s.nodes);
        fault.other = (std::max(fault.node, 0) + 1 + dice.below(s.nodes - 1)) % s.nodes;
        fault.lasts = dice.between(100ms, 2s);
        scenario.faults.push_back(fault);
        // Somebody sets the clocks of all hosts at once.
        if (fault.kind != K::jump_clock || dice.chance(0.3)) continue;
        scenario.faults.back().lasts = dice.between(5ms, 20ms);
        for (int i = 1; i < s.nodes; ++i) {
            scenario.faults.push_back(scenario.faults.back());
            scenario.faults.back().node = (std::max(fault.node, 0) + i) % s.nodes;
        }
    }
    scenario.heals_at = 1h;
    return scenario;
}

}  // namespace

Scenario draw(std::uint64_t seed, Worlds worlds) {
    if (worlds == Worlds::sites) return with_sites(draw(seed, Worlds::defaults));
    if (worlds == Worlds::elections) return draw_election(seed);
    if (worlds == Worlds::timers) return draw_without_lease(seed);
    if (worlds == Worlds::liveness) return draw_liveness(seed);
    if (worlds == Worlds::mixed) return draw_mixed(seed);
    if (worlds == Worlds::guaranteed) return draw_guaranteed(seed);
    if (worlds == Worlds::calm) return draw_calm(seed);
    const bool adaptive = worlds == Worlds::adaptive;
    if (adaptive && seed % 10 < 3) return draw_liveness(seed, true);
    if (adaptive && seed % 10 == 3) return draw_guaranteed(seed, true);
    if (adaptive && seed % 10 < 6) return draw_adaptive_changes(seed);
    if (worlds == Worlds::growing) return draw_growing(seed);
    if (worlds == Worlds::witnessed) return draw_witnessed(seed);
    if (worlds == Worlds::reconfigured) return draw_reconfigured(seed);
    if (worlds == Worlds::etcd && seed % 5 == 1) return draw_etcd_votes(seed);
    if (worlds == Worlds::etcd && seed % 5 == 0) {
        auto scenario = draw_witnessed(seed);
        scenario.setting.etcd = true;
        return scenario;
    }
    const bool forging = worlds == Worlds::forging;
    Dice dice{seed};
    Scenario scenario;
    scenario.seed = seed;
    const bool is_new = worlds == Worlds::defaults || worlds == Worlds::maintained || adaptive;
    scenario.setting = is_new ? draw_new_cluster(dice) : draw_setting(dice, forging);
    if (worlds == Worlds::etcd) move_lease_to_etcd(scenario.setting, dice);
    if (adaptive) make_adaptive(scenario.setting, dice);
    scenario.setting.late_names = adaptive && dice.chance(0.3);
    if (!is_new) draw_ttl(scenario);
    if (worlds == Worlds::adopted) draw_adopted(scenario);
    if (worlds == Worlds::maintained) draw_unpromotable(scenario);
    if (Dice other{seed ^ 0x12}; !is_new && scenario.setting.strict && other.chance(0.3))
        scenario.setting.older = static_cast<char>('a' + other.below(scenario.setting.nodes));
    const Time until = 2500ms + Time{dice.between(2s, 9s)};
    const int count = 1 + dice.below(7);
    for (int i = 0; i < count; ++i) {
        auto fault = draw_fault(dice, scenario.setting, until, forging);
        // One comes seldom alone: while the first is still dealt with, the same node is struck again, or another.
        if (i > 0 && dice.chance(0.35)) {
            const auto& before = scenario.faults.back();
            fault.at = std::min<Time>(before.at + dice.between(10ms, 2500ms), until);
            if (dice.chance(0.4)) fault.node = before.node;
        }
        scenario.faults.push_back(fault);
    }
    if (dice.chance(0.4)) draw_plot(scenario, dice, until);
    if (scenario.setting.etcd) draw_etcd_faults(scenario, until);
    if (adaptive) draw_losses_in_turn(scenario, until);
    if (!forging) draw_orders(scenario, until);
    if (!forging) draw_losses(scenario, until);
    if (!forging) draw_commands(scenario, until);
    std::sort(scenario.faults.begin(), scenario.faults.end(),
              [](const Fault& a, const Fault& b) { return a.at < b.at; });
    scenario.heals_at = std::max(until, scenario.faults.back().at) + 2s;
    return scenario;
}

}  // namespace pgcm::sim
