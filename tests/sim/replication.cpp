// How WAL comes from one server to another, and what is acknowledged by that.
#include <algorithm>
#include <utility>

#include "agent.hpp"
#include "world.hpp"

namespace pgcm::sim {

Waits waits_of(const std::string& names, int nodes) {
    Waits waits;
    if (names == "*") {
        waits.count = 1;
        for (int i = 0; i < nodes; ++i) waits.standbys.push_back(i);
        return waits;
    }
    const auto open = names.find('(');
    if (open == std::string::npos) return waits;
    waits.count = std::stoi(names.substr(names.find(' ') + 1));
    for (std::size_t i = open; i < names.size(); ++i)
        if (names[i] >= 'a' && names[i] <= 'h') waits.standbys.push_back(names[i] - 'a');
    return waits;
}

void World::settle_waits(int node) {
    const auto& s = server(node);
    const auto set = waits_of(s.waits_by, nodes());
    const bool anybody = s.waits_by == "*";
    for (std::size_t i = 0; i < waits_.size();) {
        const auto& wait = waits_[i];
        const bool ours = wait.node == node && wait.life == s.life && s.writable();
        const auto have = std::count_if(set.standbys.begin(), set.standbys.end(), [&](int standby) {
            const auto at = static_cast<std::size_t>(standby);
            const bool counts = anybody || server(standby).names_itself;
            return standby != node && counts && s.attached[at] && s.flushed[at] >= wait.upto;
        });
        if (!ours || have < set.count) {
            ++i;
            continue;
        }
        acknowledge(node, wait.row);
        waits_.erase(waits_.begin() + static_cast<std::ptrdiff_t>(i));
    }
}

void World::acknowledge(int node, Record row) {
    const auto& s = server(node);
    acknowledged_.push_back({row, s.term, s.lineage});
    if (schedule.now() - std::exchange(acknowledged_at_, schedule.now()) > 1s) committing_since_ = schedule.now();
    if (takeover_ && s.term < takeover_->term) return check_old_site(node, row);
    if (!setting.by_promises() || s.by_hand) return;
    if (!setting.strict && !writer_counts(node)) return;
    for (const auto& later : servers)
        if (later.writable() && !later.by_hand && later.term > s.term &&
            std::find(later.wal.begin(), later.wal.end(), row) == later.wal.end())
            violated(name_of_host(node) + " acknowledges row " + std::to_string(row) + ", which the later primary " +
                     name_of_host(later.number) + " does not have");
}

// The checkpointer may put the names into effect long after it has read them, but never after later ones.
void World::heed_names(int node) {
    if (server(node).waits_by.empty() && host(node).checkpointer_stalls)
        return later(node, 100ms, [this, node] { heed_names(node); });

    const auto heed = [this, node, life = server(node).life, names = server(node).sync_names,
                       reading = ++server(node).names_read] {
        auto& s = server(node);
        if (s.life != life || reading < s.names_heeded) return;
        s.names_heeded = reading;
        s.waits_by = names;
        settle_waits(node);
    };
    if (setting.late_names)
        later(node, dice.between(0ms, 1500ms), heed);
    else
        heed();
}

void World::ship(int from, int to) {
    const auto& source = server(from);
    send(from, to, [this, from, to, life = source.life, upto = source.wal.size(), timeline = source.timeline] {
        auto& standby = server(to);
        const auto& sender = server(from);
        if (standby.state != ServerState::up || standby.streams_from != from || sender.life != life) return;
        if (host(from).drops_wal || sender.senders_frozen) standby.stream_stalls = true;
        if (standby.stream_stalls || !may_connect(to, from)) return;
        standby.last_message = boot(to);
        for (auto i = standby.wal.size(); i < std::min(upto, sender.wal.size()); ++i)
            standby.wal.push_back(sender.wal[i]);
        if (setting.round_trip == 0ms || sender.timeline == timeline) take_timeline(standby, sender);
        const auto flushed = standby.wal.size();
        standby.received = flushed;
        const auto lag = host(to).replay_takes * 30;
        schedule.after(lag, [this, to, flushed, own = standby.life] {
            auto& s = server(to);
            if (s.life != own) return;
            s.replayed = std::max(s.replayed, std::min(flushed, s.garbled.value_or(flushed)));
            if (s.replayed < flushed) s.streams_from.reset();
        });
        // A former primary has ended its WAL with a shutdown checkpoint.
        if (standby.snapshot_overflowed && standby.awaits_snapshot && sender.wrote_last()) {
            standby.snapshot_overflowed = false;
            later(to, dice.between(0s, 3s), [this, to] { server(to).awaits_snapshot = false; });
        }
        for (int i = 0; i < nodes(); ++i)
            if (standby.attached[static_cast<std::size_t>(i)]) ship(to, i);
        send(to, from, [this, from, to, life, flushed] {
            auto& source_now = server(from);
            if (source_now.life != life) return;
            source_now.flushed[static_cast<std::size_t>(to)] = flushed;
            settle_waits(from);
        });
    });
}

// Of the WAL that it has: what lies before the end of an older timeline is sent as that one's.
void World::take_timeline(Server& standby, const Server& sender) {
    auto timeline = sender.timeline;
    for (auto step = sender.history.rbegin(); step != sender.history.rend(); ++step)
        if (lsn_of(standby.wal.size()) < step->end) timeline = step->timeline;
    if (standby.timeline == timeline) return;
    standby.timeline = timeline;
    standby.lineage = sender.lineage;
    standby.history = sender.history;
    std::erase_if(standby.history, [&](const TimelineSwitch& step) { return step.timeline >= timeline; });
    // Whoever streams from it in turn is told that the old timeline has come to its end.
    end_streams(standby.number);
}

void World::attach(int node) {
    const auto& s = server(node);
    if (s.witness || s.state != ServerState::up || s.primary || s.promoting || !s.upstream) return;
    if (!s.waits_for_wal()) return;
    if (s.streams_from) {
        const Time wal_receiver_timeout = s.stream_stalls ? Time{1h} : Time{3s};
        if (boot(node) - s.last_message > wal_receiver_timeout) server(node).streams_from.reset();
        return;
    }
    const int to = *s.upstream;
    if (!may_connect(node, to)) return;
    // Before it streams on a new timeline, the standby identifies the upstream and fetches the history file.
    const bool needs_history = setting.round_trip > 0ms && s.timeline != server(to).timeline;
    start_stream(node, to, needs_history ? 2 : 0);
}

void World::start_stream(int node, int to, int round_trips_before) {
    if (round_trips_before > 0) {
        const auto go_on = [=, this] { start_stream(node, to, round_trips_before - 1); };
        return send(node, to, [=, this] { send(to, node, go_on); });
    }
    if (server(node).state != ServerState::up) return;
    send(node, to, [this, node, to, life = server(node).life, timeline = server(to).timeline] {
        auto& source = server(to);
        if (!source.is_open() || source.witness || source.upgraded != server(node).upgraded) return;
        if (!source.slots[static_cast<std::size_t>(node)]) return;
        send(to, node, [this, node, to, life, timeline, source_life = source.life] {
            auto& standby = server(node);
            auto& sender = server(to);
            if (setting.round_trip > 0ms && sender.timeline != timeline) return;
            if (standby.life != life || sender.life != source_life || standby.upstream != to || standby.promoting)
                return;
            const auto n = standby.wal.size();
            if (n > sender.wal.size() || n < sender.oldest_kept || standby.timeline > sender.timeline) return;
            if (n > 0 && standby.wal[n - 1] != sender.wal[n - 1]) {
                if (standby.timeline == sender.timeline)
                    violated(name_of_host(node) + " streams from " + name_of_host(to) +
                             ", whose timeline of the same number has another history");
                return;
            }
            take_timeline(standby, sender);
            standby.streams_from = to;
            standby.stream_stalls = false;
            // Streaming begins with the segment, so that for a moment more was replayed than received.
            if (!standby.received) standby.received = n - n % records_a_segment;
            standby.last_message = boot(node);
            sender.attached[static_cast<std::size_t>(node)] = true;
            ship(to, node);
        });
    });
}

// A slot retains WAL from its creation on, up to max_slot_wal_keep_size.
void World::recycle_wal(int node) {
    auto& s = server(node);
    if (setting.wal_kept == 0 || s.state != ServerState::up) return;

    const auto behind = [&](int records) {
        return s.wal.size() - std::min(s.wal.size(), static_cast<std::size_t>(records));
    };
    // The agent of a standby that streams keeps copies of the primary's slots.
    const auto* primary = s.streams_from && server(*s.streams_from).primary ? &server(*s.streams_from) : nullptr;
    const bool copies_slots = primary != nullptr && agents[static_cast<std::size_t>(node)]->runs();

    auto needed = behind(setting.wal_kept);
    for (std::size_t i = 0; i < s.slots.size(); ++i) {
        if (!s.slots[i] || std::cmp_equal(i, node) || std::cmp_greater_equal(i, nodes()))
            s.slot_at[i] = s.wal.size();
        else if (s.attached[i])
            s.slot_at[i] = s.flushed[i];
        else if (copies_slots)
            s.slot_at[i] = std::max(s.slot_at[i], std::min(primary->slot_at[i], s.replayed));
        s.slots[i] = s.slots[i] || copies_slots;
        needed = std::min(needed, s.slot_at[i]);
    }
    s.oldest_kept = std::max({s.oldest_kept, needed, behind(3 * setting.wal_kept)});
}

void World::replication() {
    for (int i = 0; i < nodes(); ++i) {
        attach(i);
        recycle_wal(i);
        auto& s = server(i);
        for (int to = 0; to < nodes(); ++to) {
            const auto at = static_cast<std::size_t>(to);
            if (!s.attached[at]) continue;
            if (server(to).streams_from != i)
                s.attached[at] = false;
            else if (host(i).on && host(i).paused == 0)
                ship(i, to);  // what was lost is sent again; and a keepalive
        }
    }
    schedule.after(100ms, [this] { replication(); });
}

}  // namespace pgcm::sim
