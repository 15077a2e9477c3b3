#include "world.hpp"

#include <algorithm>
#include <cstdio>

#include "agent.hpp"

namespace pgcm::sim {
std::string name_of_host(int host) {
    return std::string(1, static_cast<char>('a' + host));
}

World::World(const Scenario& what)
    : dice(what.seed ^ 0xC0FFEE),
      scenario(what),
      setting(scenario.setting),
      first_list(first_members(scenario.setting)) {
    const auto n = static_cast<std::size_t>(count());
    cuts.assign(n, std::vector<int>(n, 0));
    for (int i = 0; i < count(); ++i) {
        auto& host = hosts.emplace_back();
        host.number = i;
        host.clock.rate = 1 + setting.drift / 2 * (2 * dice.unit() - 1);
        host.clock.offset = 1h + dice.between(0ms, 1h);
        host.clock.wall = dice.between(-100ms, 100ms);
        auto& server = servers.emplace_back();
        server.number = i;
        server.witness = i >= setting.nodes;
        if (server.witness && setting.etcd) server.etcd.emplace();
        server.flushed.assign(n, 0);
        server.attached.assign(n, false);
        server.slots.assign(n, i == 0);
        server.slot_at.assign(n, 0);
        server.looks.assign(n, false);
        server.remarks.resize(n);
        server.backed_at.assign(static_cast<std::size_t>(setting.nodes), -1h);
        server.proxy_vote_at = server.backed_at;
        server.granted.resize(static_cast<std::size_t>(setting.nodes));
        server.looked_at.assign(static_cast<std::size_t>(setting.nodes), -1h);
    }
    known_pauses_.resize(static_cast<std::size_t>(setting.nodes));
    for (auto* processes : {&agents, &commands})
        for (int i = 0; i < setting.nodes; ++i) processes->push_back(std::make_unique<Agent>(*this, i));
}

World::~World() = default;

void World::note(std::string what) {
    char at[32];
    std::snprintf(at, sizeof at, "%8.3fs  ", static_cast<double>(schedule.now().count()) / 1e9);
    story_.push_back(at + std::move(what));
}

void World::violated(const std::string& what) const {
    throw Violation{what};
}

// --- hosts and links

bool World::linked(int from, int to) const {
    if (broken_links_.contains({from, to})) return false;
    return from == to || cuts[static_cast<std::size_t>(from)][static_cast<std::size_t>(to)] <= 0;
}

bool World::may_connect(int from, int to) const {
    return from == to || (host(from).abandoned != Abandoned::no_connections_out &&
                          host(to).abandoned != Abandoned::no_connections_in);
}

bool World::reaches(int from, int to) const {
    return may_connect(from, to) && linked(from, to) && linked(to, from) && host(to).on && host(to).paused == 0;
}

void World::on_host(int number, std::function<void()> what) {
    auto& there = host(number);
    if (!there.on) return;
    if (there.paused > 0)
        there.deferred.push_back(std::move(what));
    else
        what();
}

void World::send(int from, int to, std::function<void()> what) {
    if (!linked(from, to) || !host(from).on) return;
    Time delay = from == to ? Time{dice.between(20us, 200us)} : Time{dice.between(100us, 2ms)};
    const bool slow = from != to && (host(from).slow_link || host(to).slow_link);
    if (slow && dice.chance(0.2)) return;
    if (slow) delay = dice.between(1ms, 300ms);
    const bool lossy = from != to && (host(from).lossy_link || host(to).lossy_link);
    for (Time timeout = 200ms; lossy && dice.chance(0.1); timeout *= 2) delay += timeout;
    const bool is_far = setting.has_sites() ? setting.site_of(from) != setting.site_of(to) : from != to;
    if (is_far) delay += Time{setting.round_trip} / 2;
    if (from != to) sent_.push_back(schedule.now());
    if (const auto fate = scenario.messages.find(sent_.size()); from != to && fate != scenario.messages.end()) {
        if (fate->second == Fate::lost) return;
        delay = delay_of(fate->second);
    }
    schedule.after(delay, [this, from, to, boots = host(to).boots, what = std::move(what)]() mutable {
        if (!linked(from, to) || host(to).boots != boots) return;
        on_host(to, std::move(what));
    });
}

std::uint64_t World::messages_before(Time moment) const {
    return static_cast<std::uint64_t>(std::lower_bound(sent_.begin(), sent_.end(), moment) - sent_.begin());
}

void World::at(int number, BootTime when, std::function<void()> what) {
    auto& there = host(number);
    if (there.clock.stands_since) {  // its timers stand too
        there.deferred.push_back(
            [this, number, when, what = std::move(what)]() mutable { at(number, when, std::move(what)); });
        return;
    }
    schedule.at(there.clock.when(when), [this, number, when, boots = there.boots, what = std::move(what)]() mutable {
        if (host(number).boots != boots) return;
        if (boot(number) < when) return at(number, when, std::move(what));
        on_host(number, std::move(what));
    });
}

// --- servers

void World::kill_server(int node) {
    auto& s = server(node);
    s.orphaned = s.logins_fail = s.awaits_snapshot = false;
    if (s.fails < Unnamed::errors_until_clone) s.fails.reset();
    s.senders_frozen = false;
    s.garbled.reset();
    if (s.state == ServerState::down) return;
    s.state = ServerState::down;
    s.stopped_at = schedule.now();
    s.shut_down = false;
    s.received.reset();
    ++s.life;
    s.promoting = false;
    s.led_last = s.primary;
    s.primary = false;
    s.by_hand = false;
    s.end_sessions();
    s.streams_from.reset();
    std::fill(s.attached.begin(), s.attached.end(), false);
    std::erase_if(waits_, [&](const Wait& wait) { return wait.node == node; });
    closed_for_agents(node);
}

// Whoever had a session there sees it end, if the word gets through.
void World::closed_for_agents(int node) {
    for (int i = 0; i < nodes(); ++i) {
        send(node, i, [this, i, node] {
            auto& standby = server(i);
            if (standby.streams_from == node) standby.streams_from.reset();
            agents[static_cast<std::size_t>(i)]->probe(static_cast<std::size_t>(node));
        });
    }
}

void World::stop_server(int node, bool immediately, std::function<void()> stopped) {
    auto& s = server(node);
    s.orphaned = false;
    if (s.state == ServerState::down) return schedule.after(0ms, std::move(stopped));
    const auto takes = immediately ? std::min(host(node).stop_takes, Time{100ms}) : host(node).stop_takes;
    // A session that waits for a standby, or one that is stuck, holds a fast stop up; others may commit meanwhile.
    schedule.after(takes,
                   [this, node, life = s.life, boots = host(node).boots, immediately, stopped = std::move(stopped)] {
                       if (host(node).boots != boots) return;
                       on_host(node, [this, node, life, immediately, stopped] {
                           if (server(node).life == life) {
                               kill_server(node);
                               server(node).shut_down = !immediately;
                           }
                           stopped();
                       });
                   });
}

bool World::start_server(int node) {
    auto& s = server(node);
    if (s.state != ServerState::down || !host(node).on || s.rewinding || s.orphaned) return false;
    s.state = ServerState::starting;
    const auto life = ++s.life;
    schedule.after(host(node).start_takes + dice.between(0ms, 60ms), [this, node, life] {
        on_host(node, [this, node, life] {
            auto& started = server(node);
            if (started.life != life || started.state != ServerState::starting) return;
            started.state = ServerState::up;
            started.up_since = schedule.now();
            if (started.etcd) started.etcd->elect_leader(boot(node));
            started.waits_by = started.sync_names;
            started.primary = started.witness ? false : !started.standby_signal;
            // A primary that crashed lets nobody in before all is replayed. A standby begins at its last restart point,
            // and lets sessions in while it replays what it had received.
            constexpr std::size_t since_restart_point = 20;
            const bool all = started.primary || started.led_last;
            started.replayed = all ? started.wal.size()
                                   : std::min(started.replayed,
                                              started.wal.size() - std::min(started.wal.size(), since_restart_point));
            started.awaits_snapshot = started.snapshot_overflowed && !all;
            if (!all) replay_own(node);
            note(name_of_host(node) + " is up" + (started.primary ? " as primary" : ""));
            check();
        });
    });
    return true;
}

void World::replay_own(int node) {
    auto& s = server(node);
    if (s.waits_for_wal()) return;
    schedule.after(host(node).replay_takes, [this, node, life = s.life] {
        on_host(node, [this, node, life] {
            auto& standby = server(node);
            if (standby.life != life || standby.primary || standby.promoting) return;
            ++standby.replayed;
            replay_own(node);
        });
    });
}

// By a changed primary_conninfo. The startup process heeds it when it comes to ask for more WAL: as long as it replays,
// its walreceiver goes on, and acknowledges.
void World::point_at(int node, std::optional<int> upstream, std::function<void(bool)> done) {
    server(node).upstream = upstream;
    server(node).promise_tag.clear();
    server(node).names_itself = true;
    end_receiver(node, server(node).life, schedule.now() + 10s, std::move(done));
}

void World::end_receiver(int node, unsigned life, Time give_up_at, std::function<void(bool)> done) {
    auto& s = server(node);
    if (s.life != life || s.state != ServerState::up || s.primary) return done(false);
    if (s.waits_for_wal() || s.garbled == s.replayed) {
        if (s.streams_from != s.upstream) s.streams_from.reset();
        return done(true);
    }
    if (schedule.now() >= give_up_at) return done(false);
    schedule.after(5ms, [this, node, life, give_up_at, done = std::move(done)]() mutable {
        on_host(node, [this, node, life, give_up_at, done = std::move(done)]() mutable {
            end_receiver(node, life, give_up_at, std::move(done));
        });
    });
}

// What was received is replayed to its end first, and that may take long.
void World::promote_server(int node) {
    auto& s = server(node);
    if (s.promoting) return;
    s.promoting = true;
    s.streams_from.reset();
    const auto left = s.wal.size() - std::min(s.replayed, s.wal.size());
    const Time takes = host(node).replay_takes * static_cast<std::int64_t>(left) + dice.between(5ms, 40ms);
    schedule.after(takes, [this, node, life = s.life] {
        on_host(node, [this, node, life] {
            auto& promoted = server(node);
            if (promoted.life != life || !promoted.promoting) return;
            promoted.promoting = false;
            promoted.primary = true;
            promoted.standby_signal = false;
            promoted.upstream.reset();
            if (promoted.garbled) promoted.wal.resize(*std::exchange(promoted.garbled, std::nullopt));
            promoted.replayed = promoted.wal.size();
            promoted.history.push_back({promoted.timeline, lsn_of(promoted.wal.size())});
            ++promoted.timeline.value;
            ++promotions_;
            contested_terms_.clear();
            if (setting.most_promotions && promotions_ > *setting.most_promotions) violated("too many promotions");
            end_streams(node);
            note(name_of_host(node) + " is primary on timeline " + std::to_string(promoted.timeline.value));
            // One whose host was frozen amid it may come out of it late, before anybody can stop it.
            if (writer_counts(node)) check_lost(node);
            check();
        });
    });
}

// The old timeline has come to its end: whoever streams from here asks for the new one.
void World::end_streams(int node) {
    auto& s = server(node);
    for (int i = 0; i < nodes(); ++i) {
        if (!s.attached[static_cast<std::size_t>(i)]) continue;
        s.attached[static_cast<std::size_t>(i)] = false;
        send(node, i, [this, node, i] {
            if (server(i).streams_from != node) return;
            server(i).streams_from.reset();
            attach(i);
        });
    }
}

// --- the guard

void World::arm_guard(int node, std::optional<BootTime> immediate_at, std::optional<BootTime> kill_at) {
    auto& guard = host(node).guard;
    const bool moved_on = guard.immediate_at && (!immediate_at || *immediate_at > *guard.immediate_at);
    if (moved_on && agents[static_cast<std::size_t>(node)]->fencing() && server(node).writable())
        violated("a fence moves the guard of " + name_of_host(node) + " on");
    const bool earlier = immediate_at && (!guard.immediate_at || *immediate_at < *guard.immediate_at);
    const bool spared = guard.acts && moved_on && immediate_at;  // what it has begun to stop
    guard.immediate_at = immediate_at;
    guard.kill_at = kill_at;
    if (!(earlier || spared) || !guard.lives) return;
    guard.acts = false;
    const auto round = ++guard.round;
    at(node, *immediate_at, [this, node, round] { guard_looks(node, round); });
}

// A deadline that passed while the host stood still is heeded at once.
void World::guard_wakes(int node) {
    const auto& guard = host(node).guard;
    if (guard.immediate_at && boot(node) >= *guard.immediate_at && !guard.acts) guard_looks(node, guard.round);
}

// It wakes at the deadline it knew of; by then it may have been moved on.
void World::guard_looks(int node, unsigned round) {
    auto& guard = host(node).guard;
    if (!guard.lives || guard.round != round || !guard.immediate_at) return;
    if (boot(node) < *guard.immediate_at)
        return at(node, *guard.immediate_at, [this, node, round] { guard_looks(node, round); });
    note("the guard of " + name_of_host(node) + " stops the server");
    guard_had_to(node);
    stop_server(node, true, [] {});
    guard.acts = true;
    at(node, *guard.kill_at, [this, node, round] {
        auto& there = host(node).guard;
        if (!there.lives || there.round != round || !there.kill_at || boot(node) < *there.kill_at) return;
        kill_server(node);
        there.immediate_at.reset();
        there.kill_at.reset();
        there.acts = false;
        if (!agents[static_cast<std::size_t>(node)]->lives()) there.lives = false;
    });
}

// --- clients

void World::client(int number) {
    const int first = dice.below(nodes());
    for (int i = 0; i < nodes(); ++i) {
        const int node = (first + i) % nodes();
        const auto& there = host(node);
        if (!there.on || there.paused > 0 || !server(node).writable()) continue;
        schedule.after(dice.between(100us, 1ms), [this, number, node] { try_write(number, node); });
        break;
    }
    schedule.after(dice.between(20ms, 80ms), [this, number] { client(number); });
}

void World::try_write(int, int node) {
    auto& s = server(node);
    if (!s.writable() || s.logins_fail || !s.serves() || host(node).paused > 0 || !host(node).on) return;
    const auto row = next_row_++;
    s.wal.push_back(row);
    const auto set = waits_of(s.waits_by, nodes());
    if (set.count == 0)
        acknowledge(node, row);
    else
        waits_.push_back({row, node, s.life, s.wal.size(), schedule.now()});
    ship_to_all(node);
}

void World::ship_to_all(int from) {
    for (int i = 0; i < nodes(); ++i)
        if (server(from).attached[static_cast<std::size_t>(i)]) ship(from, i);
}

}  // namespace pgcm::sim
