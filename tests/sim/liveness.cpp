// While a majority is up, clients commit again without an operator, whatever became of the other hosts.
#include <algorithm>
#include <unordered_set>

#include "agent.hpp"
#include "world.hpp"

namespace pgcm::sim {

void World::abandon(int node, Abandoned how) {
    const auto abandoned = std::ranges::count_if(hosts, [](const Host& other) { return other.abandoned.has_value(); });
    if (count() - abandoned - 1 <= count() / 2) return;

    auto& there = host(node);
    there.abandoned = there.on ? how : Abandoned::dead;
    there.lost = there.abandoned == Abandoned::dead || there.abandoned == Abandoned::frozen;
    if (there.abandoned == Abandoned::dead) crash_host(node, 0ms);
    if (there.abandoned == Abandoned::frozen) ++there.paused;
    note(name_of_host(node) + " stays " + std::string(name_of(*there.abandoned)));

    // One of a site's two nodes may have taken over alone, which only the operator can rule out.
    const auto is_node = [this](int member) { return member < nodes(); };
    if (setting.has_sites() && is_node(node) && std::ranges::count_if(hosts_in(setting.site_of(node)), is_node) == 2)
        confirm_site();
}

// These faults do not end by themselves.
void World::jam_server(const Fault& fault, int node) {
    const auto kind = fault.kind;
    auto& s = server(node);
    if (kind == FaultKind::reject_logins && !s.etcd) s.rejected_agent = fault.other;
    if (kind == FaultKind::snapshot_record) s.snapshot_of_record = s.sync_record;
    if (kind == FaultKind::restore_record) s.sync_record = s.snapshot_of_record;
    if (kind == FaultKind::refuse_records) {
        s.writes_records = false;
        s.reads_records = fault.other % 2 == 0;
    }
    if (s.witness || s.state != ServerState::up || host(node).paused > 0) return;

    s.stream_stalls = s.stream_stalls || kind == FaultKind::stall_stream;
    s.damaged = s.damaged || kind == FaultKind::damage_data;
    s.logins_fail = s.logins_fail || s.damaged || kind == FaultKind::remove_shared_memory;
    s.refuses_answers = s.refuses_answers || kind == FaultKind::refuse_answers;
    s.has_other_libc = s.has_other_libc || kind == FaultKind::change_libc;
    s.promotions_fail = s.promotions_fail || kind == FaultKind::fail_promotions;
    if (kind == FaultKind::fail_promotions) s.promotions_hang = fault.lasts;
    s.snapshot_overflowed = s.snapshot_overflowed || (kind == FaultKind::overflow_snapshot && !s.primary);
    s.promotions_crash = s.promotions_crash || kind == FaultKind::crash_promotions;
    s.inspections_fail = s.inspections_fail || kind == FaultKind::fail_inspections;
    s.senders_frozen = s.senders_frozen || kind == FaultKind::freeze_senders;
    s.has_unfinished_rejoin = s.has_unfinished_rejoin || kind == FaultKind::leave_rejoin;
    if (kind == FaultKind::garble_wal && !s.primary) s.garbled = s.wal.size();
    if (kind == FaultKind::fail_unnamed) s.fails = static_cast<Unnamed>(fault.other);
    if (s.fails == Unnamed::replicates)
        for (auto& other : servers) other.fails = s.fails;
    if (kind == FaultKind::hang_shutdown) {
        s.state = ServerState::stopping;
        s.shut_down = true;
        s.end_sessions();
        closed_for_agents(node);
    }
    if (kind != FaultKind::crash_postmaster) return;
    kill_server(node);
    s.orphaned = true;
}

static bool has_current_marker(const World& world, const Server& server) {
    const auto marker = server.mark();
    return marker && world.marks[static_cast<std::size_t>(*marker)].timeline == server.timeline;
}

// Its newest WAL lacks the promotion marker, and none of the others has kept the WAL to compare it with.
static bool has_unknowable_term(const World& world, const Server& server, const std::vector<const Server*>& others) {
    if (has_current_marker(world, server)) return false;
    return std::ranges::all_of(
        others, [&](const Server* other) { return other == &server || other->oldest_kept > server.wal.size(); });
}

// The standstills that docs/failover.md lists.
bool World::could_lose_commit() const {
    if (waits_for_lost_node()) return true;

    const auto members = newest_members();
    std::vector<const Server*> intact;
    for (int i = 0; i < nodes(); ++i)
        if (!host(i).abandoned && !server(i).rewinding && is_voter(members, i)) intact.push_back(&server(i));

    // Only a writer can end the start of such a standby, which cannot be a candidate until then.
    const auto never_opens = [&](const Server* s) {
        const auto can_supply = [s](const Server* other) {
            return other->wrote_last() && other->timeline >= s->timeline;
        };
        return s->awaits_snapshot && s->snapshot_overflowed && std::ranges::none_of(intact, can_supply);
    };
    const auto blocks_election = [&](const Server* s) {
        const auto can_replace = [&](const Server* other) {
            return !other->awaits_snapshot && !Setting::has(setting.nofailover + setting.maintenance, other->number) &&
                   std::pair{other->timeline, other->wal.size()} >= std::pair{s->timeline, s->wal.size()};
        };
        // Nor can it show that a pause was lost with the primary.
        const bool is_paused = agents[static_cast<std::size_t>(s->number)]->failover().state().pause.has_value();
        return never_opens(s) && (is_paused || std::ranges::none_of(intact, can_replace));
    };
    if (std::ranges::any_of(intact, blocks_election)) return true;

    // No candidate can tell whether the WAL of such a standby is of a later promotion than its own.
    const auto is_source_without_marker = [&](const Server* s) {
        return Setting::has(setting.nofailover + setting.maintenance, s->number) && !has_current_marker(*this, *s);
    };
    if (std::ranges::any_of(intact, is_source_without_marker)) return true;

    // Without sync.strict a primary acknowledges alone, so the newest timeline may be on an abandoned host only.
    if (!setting.strict) {
        const auto newest = std::ranges::max(servers, {}, &Server::timeline).timeline;
        return std::ranges::none_of(intact, [&](const Server* s) { return s->timeline == newest; });
    }

    // Such a node may have acknowledged commits of a primary that the others have never seen.
    const auto knows_term = [&](const Server* s) {
        return agents[static_cast<std::size_t>(s->number)]
                       ->failover()
                       .state()
                       .follows.value_or(PromotionMark{})
                       .timeline == s->timeline ||
               !has_unknowable_term(*this, *s, intact);
    };
    const auto known = std::ranges::count_if(intact, knows_term);
    if (known < std::ssize(intact) && known <= std::ssize(policy_of(setting, 0, members).nodes) / 2) return true;

    // A repair has overwritten the last copy that the majority had.
    return std::ranges::none_of(intact, [&](const Server* s) {
        const std::unordered_set<Record> rows(s->wal.begin(), s->wal.end());
        return std::ranges::all_of(acknowledged_, [&](const Acknowledged& one) { return rows.contains(one.row); });
    });
}

Time World::longest_recovery() const {
    const Time election = 2 * setting.ttl + setting.failover_after + 4 * setting.scan_period;
    const Time repairs = (nodes() - 1) * Time{setting.repair_takes};  // one at a time, and the first may be in vain
    return election + repairs + setting.primary_start_timeout + 2 * Policy{}.follow_check_after;
}

// Commits must go on for longer than a lease that is not renewed would last.
void World::await_commits() {
    const Time bound = longest_recovery();
    const Time lasting = setting.ttl + 1s;

    const auto mended = [this] { return std::max(mended_at_, scenario.heals_at); };
    while (schedule.step(mended() + bound + lasting)) {
        if (!healed_ || acknowledged_at_ < std::max(committing_since_, mended()) + lasting) continue;
        for (int i = 0; i < nodes(); ++i)
            if (writer_counts(i)) check_lost(i);
        return;
    }
    if (!could_lose_commit()) violated("no client commits, though a majority is up");
}

}  // namespace pgcm::sim
