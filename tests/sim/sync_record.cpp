// The sync record on the third voter of two nodes, and the standstills that it may cause.
#include <algorithm>

#include "agent.hpp"
#include "failover/sync_record.hpp"
#include "observe.hpp"

namespace pgcm::sim {

// A request may arrive long after its sender has given up.
void Agent::exchange_record(const failover::RecordRequest& request) {
    const auto shown = std::make_shared<std::string>();
    const auto exchange = [this, request, shown](Server& server) {
        const auto& host = world_.host(server.number);
        const bool writes = !request.replacement.empty() && server.sync_record == request.expected;
        if (!server.reads_records) return Came::rejected;
        if (writes && (host.disk_full || host.disk_stuck || !server.writes_records)) return Came::rejected;

        if (writes && request.replacement != request.expected) {
            server.sync_record = request.replacement;
            world_.was_in_sync = world_.was_in_sync || request.replacement.find(",in_sync,") != std::string::npos;
            world_.note(name_of_host(server.number) + " records " + request.replacement);
        }
        *shown = server.sync_record;
        return Came::answer;
    };
    call(number_of(request.keeper), exchange, [this, shown](Came came) {
        learn(failover::RecordReplied{came == Came::answer ? std::optional{*shown} : std::nullopt});
    });
}

// As server/synchronous_commit.cpp does.
void Agent::verify_sync(const Action& action, std::function<void(const Error*)> done) {
    static const Error failed{ErrorCode::timeout, "no commit waits", {}};
    step(100ms + world_.host(node_).disk_takes, [this, action, done] {
        auto& server = world_.server(node_);
        if (!server.writable() || !world_.admits(node_, node_)) return done(&failed);

        server.sync_names = action.value;
        world_.heed_names(node_);
        if (server.waits_by != action.value) return done(&failed);
        await_flush(number_of(*action.node), world_.test_commit(node_), now() + 1s, done);
    });
}

void Agent::await_flush(int standby, std::size_t upto, BootTime deadline, std::function<void(const Error*)> done) {
    static const Error failed{ErrorCode::timeout, "the standby has not caught up", {}};
    step(20ms, [=, this] {
        const auto& server = world_.server(node_);
        const auto at = static_cast<std::size_t>(standby);
        if (!server.writable() || now() >= deadline) return done(&failed);
        if (server.attached[at] && server.flushed[at] >= upto) return done(nullptr);
        await_flush(standby, upto, deadline, done);
    });
}

std::size_t World::test_commit(int node) {
    try_write(0, node);
    return server(node).wal.size();
}

std::optional<milliseconds> World::commit_wait(int node) const {
    const auto oldest = std::ranges::find_if(
        waits_, [&](const Wait& wait) { return wait.node == node && wait.life == server(node).life; });
    return oldest == waits_.end() ? std::nullopt : std::optional{to_ms(schedule.now() - oldest->since)};
}

// With sites, that of the active one; empty while it has more or fewer nodes, or no third voter.
static std::optional<std::pair<int, int>> adaptive_pair(const Setting& setting, const Policy& policy) {
    if (!setting.has_sites()) return std::pair{0, 1};
    if (policy.nodes.size() != 2 || policy.witnesses.empty()) return std::nullopt;
    return std::pair{policy.nodes[0].name.str()[0] - 'a', policy.nodes[1].name.str()[0] - 'a'};
}

std::optional<SyncRecord> World::sync_record() const {
    const auto pair = adaptive_pair(setting, policy_of(setting, 0, newest_members()));
    if (!pair) return std::nullopt;
    const int node = host(pair->first).lost || host(pair->first).abandoned ? pair->second : pair->first;
    const auto policy = policy_of(setting, node, newest_members());
    const auto& keeper = failover::keeper_of(agents[static_cast<std::size_t>(node)]->disk.state, policy);
    return parse_sync_record(server(keeper.str()[0] - 'a').sync_record, all_nodes(setting));
}

// One node is gone for good, and the other one is recorded as out of sync or cannot trust the record.
bool World::waits_for_lost_node() const {
    const auto is_gone = [&](int node) { return host(node).lost || host(node).abandoned; };
    if (!setting.adaptive) return false;
    const auto pair = adaptive_pair(setting, policy_of(setting, 0, newest_members()));
    if (!pair || is_gone(pair->first) == is_gone(pair->second)) return false;

    const int left = is_gone(pair->first) ? pair->second : pair->first;
    if (sync_record().value_or(SyncRecord{}).excludes(node_name(left))) return true;

    const auto& trusted = agents[static_cast<std::size_t>(left)]->disk.state.sync_record;
    const bool is_usable =
        trusted && sync_record() && sync_record()->continues(*trusted) && sync_record()->state != SyncState::unverified;
    const bool was_forgotten = std::ranges::any_of(scenario.faults, [](const Fault& fault) {
        return fault.kind == FaultKind::forget || fault.kind == FaultKind::restore_record;
    });
    // Or the first fault came before the cluster had any.
    return !is_usable && (was_forgotten || !was_in_sync);
}

// With all hosts up, the next failover must be possible again.
bool World::is_recorded_in_sync() const {
    // An interrupted change may have left one node with other rules, under which it takes no record. Its version
    // may have been lost with a rewound catalog, and be only on the agents' disks.
    const auto is_adaptive = [&](int node) {
        const auto& own = agents[static_cast<std::size_t>(node)]->disk.members;
        const auto stored = newest_members();
        return policy_of(setting, node, own.edition > stored.edition ? own : stored).sync_adaptive;
    };
    if (!is_adaptive(0) || !is_adaptive(1) || std::ranges::any_of(hosts, &Host::lost)) return true;
    return sync_record().value_or(SyncRecord{}).state == SyncState::in_sync;
}

}  // namespace pgcm::sim
