#include "observe.hpp"

namespace pgcm::sim {

// An agent whose session has been silent for this long counts as absent.
static constexpr Time agent_expiry = 10s;

WallTime wall_of(const World& world, int host) {
    const auto& clock = world.hosts[static_cast<std::size_t>(host)].clock;
    return WallTime{std::chrono::duration_cast<std::chrono::microseconds>(
        clock.boot(world.schedule.now()).time_since_epoch() + clock.wall)};
}

WallTime date_of(const World& world, int host) {
    const auto off = world.hosts[static_cast<std::size_t>(host)].clock.wall;
    return WallTime{std::chrono::duration_cast<std::chrono::microseconds>(1h + world.schedule.now() + off)};
}

std::vector<NodeName> all_nodes(const Setting& setting) {
    std::vector<NodeName> names;
    names.reserve(static_cast<std::size_t>(setting.nodes));
    for (int node = 0; node < setting.nodes; ++node) names.push_back(node_name(node));
    return names;
}

Observation observe(World& world, Server& server, int number) {
    Observation seen;
    seen.reach = Reach::accepting;
    seen.server_version = Setting::has(world.setting.older, number) ? 120000 : server.upgraded ? 170000 : 150000;
    server.expire(world.boot(number), idle_limit_of(world.setting));
    seen.vote.emplace();
    if (const auto* holder = server.holder()) {
        seen.vote->holder = node_name(holder->agent);
        seen.vote->term = holder->promised;
        seen.vote->ttl = holder->ttl;
        seen.vote->ripens = holder->ripens;
    }
    if (server.etcd) seen.vote = failover::vote_in(server.etcd->read(world.boot(number)), all_nodes(world.setting));
    if (server.witness) {
        seen.role = Role::primary;
        return seen;
    }
    seen.system_identifier = system_of(server);
    seen.server_time = date_of(world, number);
    seen.members = world.members_at(server).edition;
    seen.timeline = server.timeline;
    seen.synchronous_standby_names = server.sync_names;
    if (const auto mark = server.mark()) seen.mark = world.marks[static_cast<std::size_t>(*mark)];
    if (const auto* order = world.order_at(server, FaultKind::pause_cluster)) seen.pause = order->pause;
    if (const auto* order = world.order_at(server, FaultKind::switchover)) seen.switchover = order->switchover;
    if (const auto* order = world.order_at(server, FaultKind::restart_node)) seen.rebuild = order->restart;
    seen.sessions.emplace();
    for (int i = 0; i < world.nodes(); ++i)
        if (server.looks[static_cast<std::size_t>(i)] &&
            world.schedule.now() - server.looked_at[static_cast<std::size_t>(i)] < agent_expiry) {
            const auto session = agent_session(node_name(i));
            seen.sessions->push_back(session);
            seen.rules[session] = server.remarks[static_cast<std::size_t>(i)];
        }
    for (const auto& word : server.words) seen.sessions->push_back(handover_session(word.request));
    if (server.is_locked_by_recovery) seen.sessions->emplace_back(recovery_session);
    const bool reads_stats = !Setting::has(world.setting.unreadable, number);
    seen.replicas.emplace();
    for (int i = 0; i < world.nodes(); ++i) {
        if (i == number || !server.attached[static_cast<std::size_t>(i)]) continue;
        Replica replica;
        replica.application_name = world.server(i).names_itself ? node_name(i).str() : "walreceiver";
        if (reads_stats) replica.state = "streaming";
        // Only where it matters: a position that moves would be news to every agent at every probe.
        if (reads_stats && world.server(i).stream_stalls)
            replica.sent =
                lsn_of(server.flushed[static_cast<std::size_t>(i)] + (server.senders_frozen ? 0 : records_a_segment));
        if (reads_stats && world.server(i).awaits_snapshot)
            replica.replayed = lsn_of(std::min(world.server(i).replayed, server.flushed[static_cast<std::size_t>(i)]));
        seen.replicas->push_back(std::move(replica));
    }
    for (const auto& reader : world.servers) {
        if (reader.compared_with != number || world.schedule.now() >= reader.compared_until) continue;
        auto& session = seen.replicas->emplace_back();
        session.application_name = "pgcm/" + node_name(reader.number).str();
        if (reads_stats) session.state = "streaming";
    }
    if (!reads_stats) {
        seen.missing.push_back({"primary_conninfo", "pg_monitor"});
        if (!seen.replicas->empty()) seen.missing.push_back({"replicas", "pg_monitor"});
    }
    if (server.primary) {
        seen.role = Role::primary;
        seen.written = lsn_of(server.position());
        constexpr std::uint64_t uncommitted_load = 40'000'000;  // piles up behind a black hole
        if (world.host(number).drops_wal) seen.written->value += uncommitted_load;
        seen.history = server.history;
        if (world.setting.adaptive || server.senders_frozen) seen.commit_wait = world.commit_wait(number);
        return seen;
    }
    seen.role = Role::standby;
    if (server.received) seen.received = lsn_of(*server.received);
    seen.replayed = lsn_of(server.replayed);
    seen.replays_own_wal = !server.received && !server.waits_for_wal();
    seen.detached = !server.upstream && !server.streams_from;
    if (!reads_stats) {  // as monitor/status_query reads the rows of such a role
        seen.detached = false;
        seen.replays_own_wal = !server.received;
        if (server.streams_from) {
            seen.wal_receiver = WalReceiver{};
            seen.missing.push_back({"wal_receiver", "pg_monitor"});
        }
        return seen;
    }
    if (seen.detached && world.setting.has_sites()) seen.history = server.history;
    seen.waits_for_wal = server.waits_for_wal() || server.garbled == server.replayed;
    if (server.upstream) {
        seen.upstream = Address{node_name(*server.upstream).str(), 5432};
        seen.primary_conninfo = "host=" + node_name(*server.upstream).str();
        if (!server.promise_tag.empty()) *seen.primary_conninfo += " fallback_application_name=" + server.promise_tag;
    } else {
        seen.primary_conninfo = "";
    }
    if (server.streams_from) {
        WalReceiver receiver;
        receiver.status = "streaming";
        receiver.timeline = server.timeline;
        receiver.sender_host = node_name(*server.streams_from).str();
        receiver.sender_port = 5432;
        receiver.message_age = to_ms(world.boot(number) - server.last_message);
        seen.wal_receiver = receiver;
    }
    return seen;
}

void set_non_voters_apart(View& view, const Setting& setting, const Members& members) {
    const auto move = [&](std::vector<Observation>& from, std::vector<Observation>& to) {
        const auto votes = [&](const Observation& one) { return has_vote(setting, members, one.node.str()[0] - 'a'); };
        for (auto& seen : std::ranges::stable_partition(from, votes)) {
            seen.vote.reset();
            seen.no_vote = true;
            to.push_back(std::move(seen));
        }
        from.resize(from.size() - to.size());
    };
    move(view.nodes, view.copies);
    move(view.witnesses, view.passive_witnesses);
}

View look_around(World& world, int node, const Members& members) {
    View view;
    view.cluster = "sim";
    view.local = node_name(node);
    view.at = world.boot(node);
    view.taken_at = date_of(world, node);
    view.host.emplace().network = Network::up;
    view.host->resumed = world.host(node).resumed;
    if (const auto& host = world.setting.hosts_witness; !host.empty())
        view.placement.hosts[node_name(world.nodes()).str()] = host;
    for (int i = 0; i < world.count(); ++i) {
        if (!members.has(i)) continue;
        auto& server = world.server(i);
        const auto& there = world.host(i);
        Observation seen;
        if (!world.reaches(node, i))
            seen.reach = Reach::silent;
        else if (server.state == ServerState::down)
            seen.reach = Reach::refused;
        else if (!server.is_open() || there.crowded)
            seen.reach = Reach::rejecting;
        else
            seen = observe(world, server, i);
        if (seen.replicas)
            for (auto& replica : *seen.replicas)
                if (replica.state && replica.application_name != "walreceiver")
                    replica.flushed =
                        lsn_of(server.flushed[static_cast<std::size_t>(replica.application_name[0] - 'a')]);
        if (seen.replicas && world.setting.has_sites())
            for (auto& replica : *seen.replicas)
                if (server.sync_names.find(replica.application_name) != std::string::npos)
                    replica.sync_state = "quorum";
        seen.node = node_name(i);
        seen.host = seen.node.str();
        seen.asked_at = view.at;
        if (i != node) seen.round_trip = world.setting.round_trip;
        (i < world.nodes() ? view.nodes : view.witnesses).push_back(std::move(seen));
    }
    set_non_voters_apart(view, world.setting, members);
    return view;
}

}  // namespace pgcm::sim
