// Two sites: runs a switch as the worker does and a takeover as pgcm recover does, and judges what comes of them.
#include <algorithm>
#include <unordered_set>

#include "agent.hpp"
#include "failover/membership/site_switch.hpp"
#include "failover/site_lag.hpp"
#include "failover/sync_names.hpp"
#include "observe.hpp"

namespace pgcm::sim {
namespace {

constexpr Time worker_period = 300ms;

int host_named(const NodeName& name) {
    return name.str()[0] - 'a';
}

bool has_rows(const Server& server, const std::vector<Record>& rows) {
    const std::unordered_set<Record> kept(server.wal.begin(), server.wal.end());
    return !server.rewinding && std::ranges::all_of(rows, [&](Record row) { return kept.contains(row); });
}

}  // namespace

std::vector<int> World::hosts_in(const std::string& site) const {
    std::vector<int> found;
    for (int i = 0; i < count(); ++i)
        if (setting.site_of(i) == site) found.push_back(i);
    return found;
}

bool World::strike_site(const Fault& fault, int node) {
    const auto own = setting.site_of(node);
    const std::string other = own == "A" ? "B" : "A";
    switch (fault.kind) {
        case FaultKind::cut_sites:
            for (const int near : hosts_in(own))
                for (const int far : hosts_in(other)) cut(near, far, fault.lasts), cut(far, near, fault.lasts);
            break;
        case FaultKind::crash_site:
            for (const int member : hosts_in(own)) crash_host(member, fault.lasts);
            break;
        case FaultKind::abandon_site:
            for (const int member : hosts_in("B")) {
                host(member).abandoned = Abandoned::dead;
                host(member).lost = true;
                crash_host(member, 0ms);
            }
            confirm_site();
            break;
        case FaultKind::switch_site:
            if (!switch_ && server(node).writable()) {
                const auto& members = agents[static_cast<std::size_t>(node)]->members();
                const auto view = look_around(*this, node, members);
                if (!failover::against_site_switch(other, view, policy_of(setting, node, members), false).empty())
                    break;
                switch_ = {other};
                has_begun_switch_ = true;
                continue_switch();
            }
            break;
        case FaultKind::cancel_switch:
            if (switch_) switch_->is_given_up = true;
            break;
        case FaultKind::take_over: try_takeover(other, schedule.now() + fault.lasts); break;
        default: return false;
    }
    mended_at_ = std::max(mended_at_, schedule.now() + fault.lasts);
    return true;
}

// Each primary's agent runs the worker, also one that is cut off.
void World::continue_switch() {
    if (!switch_) return;
    schedule.after(worker_period, [this] { continue_switch(); });
    for (int node = 0; node < nodes() && switch_ && schedule.now() >= switch_->busy_until; ++node) {
        const auto change = turns_.find(node);
        const auto& agent = *agents[static_cast<std::size_t>(node)];
        const bool is_free = change == turns_.end() || change->second.expired();
        if (is_free && server(node).writable() && agent.runs() && host(node).paused == 0 &&
            agent.members().edition >= members_at(server(node)).edition)
            take_switch_step(node);
    }
}

void World::take_switch_step(int primary) {
    const auto& members = agents[static_cast<std::size_t>(primary)]->members();
    const auto view = look_around(*this, primary, members);
    const auto policy = policy_of(setting, primary, members);
    if (const auto asked = std::exchange(switch_->asked_to_lead, std::nullopt); asked && *asked != primary)
        switch_->is_given_up = true;

    const auto site = switch_->is_given_up ? setting.site_of(primary) : switch_->site;
    const auto steps = failover::plan_site_switch(site, node_name(primary), view, policy);
    if (!steps) {
        switch_->is_given_up = true;
        return;
    }
    if (steps->empty() && !members.transition) {
        if (!failover::against_active_site(site, view, policy).empty()) return;
        note("the switch ends in site " + site);
        return switch_.reset();
    }

    auto target = members;
    if (!steps->empty()) {
        const auto& [kind, member] = steps->front();
        if (kind == failover::SiteStep::Kind::switchover) {
            switch_->asked_to_lead = host_named(member);
            switch_->busy_until = schedule.now() + 5s;
            strike_order({schedule.now(), FaultKind::switchover, primary, host_named(member), 4s}, primary);
            return;
        }
        if (kind == failover::SiteStep::Kind::activate && !failover::returning_standby(view, policy).empty()) {
            auto& until = switch_->awaits_standby_until;
            until = until.value_or(schedule.now() + setting.primary_start_timeout);
            if (schedule.now() < *until) return;
        }
        switch_->awaits_standby_until.reset();
        std::erase(target.passive, member.str()[0]);
        if (kind == failover::SiteStep::Kind::passivate) target.passive += member.str();
        std::ranges::sort(target.passive);
    }
    start_change({schedule.now(), FaultKind::switch_site, primary, 0, 0s}, primary, target);
}

// The operator tries each node, and goes on only where the whole site becomes active.
void World::try_takeover(const std::string& site, Time until) {
    if (takeover_ || healed_ || schedule.now() >= until) return;
    const auto plan_on = [this](int node) {
        const auto& agent = *agents[static_cast<std::size_t>(node)];
        return failover::plan_recovery(look_around(*this, node, agent.disk.members), agent.disk.state,
                                       policy_of(setting, node, agent.disk.members));
    };
    const auto try_again = [=, this] { try_takeover(site, until); };

    for (const int node : hosts_in(site)) {
        if (node >= nodes() || !host(node).on || host(node).paused > 0) continue;
        const auto plan = plan_on(node);
        if (!plan || plan->active.size() != hosts_in(site).size()) continue;

        for (const auto& survivor : plan->survivors) server(host_named(survivor)).is_locked_by_recovery = true;
        return schedule.after(dice.between(1ms, 300ms), [=, this] {
            const bool is_same = host(node).on && host(node).paused == 0 && plan_on(node) == plan;
            if (is_same && !agents[static_cast<std::size_t>(node)]->at_work()) return take_over(node, *plan);
            for (auto& locked : servers) locked.is_locked_by_recovery = false;
            schedule.after(500ms, try_again);
        });
    }
    schedule.after(500ms, try_again);
}

void World::take_over(int node, const failover::RecoveryPlan& plan) {
    note(name_of_host(node) + " takes over");
    const auto is_old_primary = [&](const Server& s) { return s.writable() || s.promoting; };
    const auto was_rebooted = [&](const NodeName& name) {
        const auto& agent = *agents[static_cast<std::size_t>(host_named(name))];
        const auto& there = host(host_named(name));
        return setting.site_of(host_named(name)) == setting.site_of(node) || !there.on ||
               (there.boots > 1 && agent.lives() && !agent.failover().state().leader_seen_at &&
                agent.started_at() + 5s < schedule.now());
    };
    const bool was_down = std::ranges::none_of(servers, is_old_primary) && std::ranges::all_of(plan.lost, was_rebooted);

    auto& agent = *agents[static_cast<std::size_t>(node)];
    agent.kill();
    host(node).held = true;
    arm_guard(node, std::nullopt, std::nullopt);
    auto& own = server(node);
    own.sync_names = own.waits_by = "ANY 1 ()";
    own.term = plan.version.term;
    switch_.reset();
    takeover_ = {plan.version.term, was_down};

    // What the plan states: all after the WAL of this node may be lost, and nothing that a survivor has.
    std::erase_if(acknowledged_, [&](const Acknowledged& one) {
        if (std::ranges::count(own.wal, one.row) > 0) return false;
        for (const auto& survivor : plan.survivors)
            if (const auto& s = server(host_named(survivor));
                std::ranges::count(s.wal.begin(), s.wal.begin() + static_cast<std::ptrdiff_t>(s.visible()), one.row) >
                0)
                violated("the takeover loses a row that " + survivor.str() + " has");
        left_behind_.push_back(one.row);
        return true;
    });
    promote_server(node);

    const auto end = [this, node, &agent] {
        for (auto& locked : servers) locked.is_locked_by_recovery = false;
        host(node).held = false;
        if (host(node).on) on_host(node, [&agent] { agent.start(); });
    };
    schedule.after(dice.between(100ms, 1s), [=, this] { store_takeover(node, plan, end); });
}

void World::store_takeover(int node, const failover::RecoveryPlan& plan, const std::function<void()>& end) {
    auto& own = server(node);
    if (own.promoting || host(node).paused > 0)
        return schedule.after(100ms, [=, this] { store_takeover(node, plan, end); });
    if (!own.writable()) {
        // The old cluster goes on, and owes its clients all commits again.
        note("the takeover is interrupted");
        for (const auto row : std::exchange(left_behind_, {})) acknowledged_.push_back({row, 0, own.lineage});
        own.term = 0;
        takeover_.reset();
        return end();
    }

    auto& agent = *agents[static_cast<std::size_t>(node)];
    auto members = first_list;
    members.edition = plan.version;
    members.passive.clear();
    for (int i = 0; i < count(); ++i) {
        const bool is_active = std::ranges::count(plan.active, node_name(i)) > 0;
        if (!is_active) members.passive += name_of_host(i);
        if (is_active && i >= nodes() && is_voter(agent.disk.members, i)) witness_records[i] = plan.version;
    }

    const auto number = static_cast<Record>(marks.size());
    marks.push_back({"m" + std::to_string(number), own.timeline, plan.version.term});
    own.wal.push_back(-number - 1);
    own.slots.assign(own.slots.size(), true);
    keep(node, {FaultKind::change_members, {}, {}, members});
    own.sync_names = failover::sync_names_when_primary(node_name(node), {}, policy_of(setting, node, members)).value();
    heed_names(node);

    host(node).site_confirmed_at = boot(node);
    agent.disk = {failover::state_after_recovery(agent.disk.state, plan.version), members, {}};
    mended_at_ = std::max(mended_at_, schedule.now() + 1s);
    end();
}

// pgcm resume --force, whenever status asks for it.
void World::confirm_site() {
    schedule.after(2s, [this] { confirm_site(); });
    for (int node = 0; node < nodes(); ++node) {
        if (!agents[static_cast<std::size_t>(node)]->runs() || host(node).paused > 0) continue;
        const auto& members = agents[static_cast<std::size_t>(node)]->members();
        if (!failover::awaited_site_alert(look_around(*this, node, members), policy_of(setting, node, members)))
            continue;
        note("by hand " + name_of_host(node) + " goes on without the other site");
        host(node).site_confirmed_at = boot(node);
        mended_at_ = std::max(mended_at_, schedule.now());
        return;
    }
}

// A primary from before the takeover has acknowledged that row.
void World::check_old_site(int node, Record row) {
    acknowledged_.pop_back();
    left_behind_.push_back(row);
    if (takeover_->old_site_was_down)
        violated(name_of_host(node) + " acknowledges a row, though its site was down at the takeover");

    const auto& agent = *agents[static_cast<std::size_t>(node)];
    const auto is_told_by_agent = [&](const std::unique_ptr<Agent>& other) {
        if (!other->runs()) return false;
        const int from = host_named(*other->failover().policy().local);
        return host(from).paused == 0 && other->members().edition.term >= takeover_->term && reaches(from, node) &&
               admits(node, from) && !host(from).slow_link;
    };
    const auto tells = [&](const Server& s) {
        return !s.witness && s.state == ServerState::up && reaches(node, s.number) && admits(s.number, node) &&
               !host(s.number).slow_link && members_at(s).edition.term >= takeover_->term;
    };
    auto& since = takeover_->contact_since;
    const bool has_contact = agent.runs() && !host(node).slow_link &&
                             (std::ranges::any_of(servers, tells) || std::ranges::any_of(agents, is_told_by_agent));
    since = has_contact ? since.value_or(schedule.now()) : std::optional<Time>{};
    if (since && schedule.now() > *since + 2 * (setting.scan_period + setting.probe_timeout) + setting.fence_margin)
        violated(name_of_host(node) + " acknowledges a row long after its first contact with the new site");
}

// Each node streams, one in each other site from the primary; but one may keep the rows that a takeover has lost.
std::string World::obstacle_to_standbys(int primary, const Members& members) {
    int on_the_link = 0, kept = 0;
    for (int i = 0; i < nodes(); ++i) {
        if (i == primary || host(i).lost) continue;
        const auto& agent = *agents[static_cast<std::size_t>(i)];
        const auto source = server(i).streams_from;
        if (!agent.lives() || agent.members().edition != members.edition) return "an agent lacks the membership";
        if (!source && agent.failover().state().has_lost_commits && server(i).state == ServerState::up) {
            kept += 1;
            continue;
        }
        if (!source || server(i).timeline != server(primary).timeline) return "some node does not stream";
        if (Setting::has(setting.cascaded, i) && source == primary)
            return "a cascading standby streams from the primary";
        on_the_link += setting.site_of(*source) != setting.site_of(i) && !is_voter(members, i) ? 1 : 0;
    }
    if (on_the_link > 1) return "WAL crosses the link more than once";
    return kept > 1 ? "several nodes keep the lost commits" : "";
}

std::string World::obstacle_to_sites() {
    const Time lasting = setting.ttl + 1s;
    if (acknowledged_at_ < std::max(committing_since_, mended_at_) + lasting || acknowledged_at_ < schedule.now() - 1s)
        return "no client commits";
    if (std::ranges::count_if(servers, &Server::writable) != 1) return "there is not exactly one primary";

    // One of two nodes is dead, so a node of the other site stays the synchronous standby, and the switch is abandoned.
    const int primary = primary_now();
    const auto is_standby_here = [&](int i) { return i != primary && i < nodes() && !host(i).lost; };
    const auto members = members_at(server(primary));
    if (has_begun_switch_ && std::ranges::none_of(hosts_in(setting.site_of(primary)), is_standby_here))
        return obstacle_to_standbys(primary, members);
    if (switch_) return "the switch does not end";

    for (int i = 0; i < count() && setting.has_sites(); ++i)
        if (is_voter(members, i) != (setting.site_of(i) == setting.site_of(primary))) return "both sites have votes";
    return obstacle_to_standbys(primary, members);
}

void World::await_sites() {
    const auto deadline = [this] { return std::max(mended_at_, scenario.heals_at) + longest_recovery() + 30s; };
    const Time last = scenario.heals_at + 10min;
    std::string obstacle = "nothing was mended";
    while (!obstacle.empty() && schedule.now() < std::min(deadline(), last)) {
        for (const Time next = schedule.now() + 200ms; schedule.step(next);) continue;
        if (healed_) obstacle = obstacle_to_sites();
    }
    well_ = true;

    if (!left_behind_.empty() &&
        std::ranges::none_of(servers, [&](const Server& s) { return has_rows(s, left_behind_); }))
        violated("no node has kept all rows that the takeover left behind");
    if (obstacle.empty()) return check_lost(primary_now());
    if (!setting.liveness || obstacle != "no client commits" || !could_lose_commit())
        violated(obstacle + ", long after all was mended");
}

}  // namespace pgcm::sim
