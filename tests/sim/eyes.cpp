// What an agent sees of the servers and of its own host, with the time that takes.
#include "agent.hpp"
#include "failover/agent_reports.hpp"
#include "failover/membership/change_checks.hpp"
#include "failover/starting_standby.hpp"
#include "failover/sync_record.hpp"
#include "observe.hpp"

namespace pgcm::sim {

// A question to a server and its way back. `handle` runs there, and tells what came of it if there is a server to
// answer at all. `done` runs here, once, by the deadline of a probe at the latest.
void Agent::call(int to, std::function<Came(Server&)> handle, std::function<void(Came)> done, milliseconds timeout) {
    const auto over = std::make_shared<bool>(false);
    const auto end = [over, done = std::move(done)](Came came) {
        if (!std::exchange(*over, true)) done(came);
    };
    after(timeout > 0ms ? timeout : world_.setting.probe_timeout, [end] { end(Came::nothing); });
    if (!world_.may_connect(node_, to)) return;
    world_.send(node_, to, [this, to, handle = std::move(handle), end, life = life_] {
        auto& server = world_.server(to);
        const auto& host = world_.host(to);
        Came came = Came::answer;
        if (host.forged || server.state == ServerState::down)
            came = Came::refused;
        else
            came = server.is_open() && (!server.damaged || server.logins_fail) ? handle(server) : Came::rejected;
        world_.send(to, node_, [this, life, end, came] {
            if (life == life_) run([end, came] { end(came); });
        });
    });
}

void Agent::look_at_all() {
    for (std::size_t i = 0; i < looks_.size(); ++i) probe(i);
}

void Agent::probe(std::size_t target) {
    if (!runs() || !members_.has(static_cast<int>(target))) return;
    auto& look = looks_[target];
    if (std::exchange(look.asking, true)) {
        look.again = true;
        return;
    }
    const auto asked = now();
    const int to = static_cast<int>(target);
    const auto seen = std::make_shared<Observation>();
    std::set<NodeName> rejecting;  // as monitor/login_check.cpp finds
    for (const int voter : voters_)
        if (voter != node_ && !world_.admits(voter, node_)) rejecting.insert(node_name(voter));
    auto remark = failover::with_failed_logins(failover::with_protocol_version(failover_->remark()), view_, rejecting);
    if (at_work_ && failover_->state().serving_since) remark = failover::with_busy_agent(remark);
    if (!failover_->failures().empty())
        remark = failover::with_host_alerts(remark, {{AlertCode::operation_failed, Severity::warning, {}, {}}}, view_);
    // A missing route has the same rules.
    const auto defect = node_ % 2 == 0 ? AlertCode::not_routed : AlertCode::libraries_differ;
    if (world_.server(node_).has_other_libc)
        remark = failover::with_host_alerts(remark, {{defect, Severity::warning, {}, {}}}, view_);
    call(
        to,
        [this, to, seen, remark](Server& server) {
            const auto self = static_cast<std::size_t>(node_);
            if (!server.looks[self] && !world_.admits(to, node_)) return Came::rejected;
            server.looks[self] = true;
            server.remarks[self] = remark;
            server.looked_at[self] = world_.schedule.now();
            *seen = observe(world_, server, to);
            if (to == node_ && server.logins_fail) seen->sqlstate = "58P01";  // as the agent's test login finds
            return Came::answer;
        },
        [this, target, asked, seen](Came came) {
            looked(target, asked, came, came == Came::answer ? std::move(*seen) : Observation{});
        },
        is_watched(target) ? limit() : 0ms);
}

bool Agent::watches_standby() const {
    return failover_->policy().sync_adaptive && failover_->state().serving_since;
}

bool Agent::is_watched(std::size_t target) const {
    if (target >= view_.nodes.size() || static_cast<int>(target) == node_) return false;
    if (!has_vote(world_.setting, members_, static_cast<int>(target))) return false;
    return view_.nodes[target].reach == Reach::accepting &&
           (view_.nodes[target].role == Role::primary || watches_standby());
}

// How long a primary may be silent; no timeout of its own where the lease decides.
milliseconds Agent::limit() const {
    if (!failover_->state().by_promises) return 0ms;
    return watches_standby() ? failover::standby_suspected_after(failover_->policy())
                             : failover_->policy().suspect_after;
}

// Between the looks the primary is asked for a sign of life.
void Agent::beat() {
    for (std::size_t target = 0; target < view_.nodes.size() && limit() > 0ms; ++target) {
        if (!is_watched(target) || looks_[target].asking) continue;
        const auto asked = now();
        call(
            static_cast<int>(target), [](Server&) { return Came::answer; },
            [this, target, asked](Came came) {
                if (came == Came::answer || !is_watched(target)) return;
                if (came == Came::nothing && !looks_[target].asking) return looked(target, asked, came, {});
                probe(target);
            },
            limit());
    }
    after(limit() > 0ms ? limit() / 4 : world_.setting.scan_period, [this] { beat(); });
}

// TCP also retransmits to a host that is off. That is modelled only while some link loses packets.
static bool shows_packet_loss(const World& world, int from, int to) {
    if (from == to || std::ranges::none_of(world.hosts, &Host::lossy_link)) return false;
    return world.host(from).lossy_link || world.host(to).lossy_link || !world.host(to).on;
}

void Agent::show(const Observation& seen) {
    for (auto* group : {&shown_.nodes, &shown_.witnesses, &shown_.copies, &shown_.passive_witnesses}) {
        const auto place = std::ranges::find(*group, seen.node, &Observation::node);
        if (place == group->end()) continue;
        const bool has_no_vote = place->no_vote;
        *place = seen;
        place->no_vote = has_no_vote;
        if (has_no_vote) place->vote.reset();
    }
}

void Agent::looked(std::size_t target, BootTime asked, Came came, Observation seen) {
    const auto nodes = view_.nodes.size();
    auto& before = target < nodes ? view_.nodes[target] : view_.witnesses[target - nodes];
    seen.node = node_name(static_cast<int>(target));
    seen.host = seen.node.str();
    seen.asked_at = asked;
    seen.last_contact = before.last_contact;
    switch (came) {
        case Came::answer:
            seen.reach = Reach::accepting;
            seen.last_contact = now();
            break;
        case Came::refused: seen.reach = Reach::refused; break;
        case Came::rejected:
            seen.reach = Reach::rejecting;
            seen.sqlstate = world_.server(static_cast<int>(target)).is_open() ? "53300" : "57P03";
            if (seen.sqlstate == "53300" && world_.server(static_cast<int>(target)).damaged) seen.sqlstate = "58P01";
            if (world_.server(static_cast<int>(target)).state == ServerState::stopping)
                seen.message = "the database system is shutting down";
            break;
        case Came::nothing: seen.reach = Reach::silent; break;
    }
    seen.lossy = shows_packet_loss(world_, node_, static_cast<int>(target)) ? 10 : 0;
    const bool changed = before.reach != seen.reach || before.role != seen.role || before.timeline != seen.timeline ||
                         before.synchronous_standby_names != seen.synchronous_standby_names ||
                         before.primary_conninfo != seen.primary_conninfo || before.replicas != seen.replicas ||
                         before.pause != seen.pause || before.switchover != seen.switchover ||
                         before.sessions != seen.sessions || before.rules != seen.rules ||
                         before.members != seen.members || before.rebuild != seen.rebuild;
    before = std::move(seen);
    if (std::ssize(voters_) != world_.count()) show(before);
    if (static_cast<int>(target) == node_ && before.reach != Reach::accepting) look_at_host();
    auto& look = looks_[target];
    look.asking = false;
    if (std::exchange(look.again, false)) probe(target);
    learn(failover::NodeSeen{changed});
}

// A look at the data directory takes a process, and a moment.
void Agent::look_at_host() {
    if (std::exchange(looking_at_host_, true)) return;
    const auto began = now();
    const bool reads_wal = failover::needs_wal_end(view_, failover_->state(), failover_->policy());
    after(reads_wal ? 200ms : 4ms, [this, began, reads_wal] {
        looking_at_host_ = false;
        const auto& server = world_.server(node_);
        const auto& host = world_.host(node_);
        auto& seen = view_.host.emplace();
        seen.looked_at = began;
        seen.process = server.state == ServerState::down && !server.orphaned ? Process::stopped : Process::running;
        seen.orphaned = server.orphaned;
        if (seen.process == Process::running) seen.postmaster_pid = static_cast<int>(server.life);
        seen.network = Network::up;
        if (server.inspections_fail) {
            seen.process = Process::unknown;
        } else if (host.disk_stuck) {
            seen.disk_stalled = true;
            if (seen.process == Process::stopped) seen.process = Process::unknown;
        } else {
            seen.directory_role = server.standby_signal ? DataDirectoryRole::standby : DataDirectoryRole::primary;
            seen.timeline = server.timeline;
            seen.system_identifier = system_of(server);
            if (server.shut_down && !server.standby_signal) seen.cluster_state = "shut down";
            // A short or a long crash recovery.
            seen.redo = server.shut_down || server.life % 3 == 0 ? lsn_of(0) : Lsn{};
            seen.rewinding = server.rewinding;
            if (server.rewinding) seen.acknowledged = server.acknowledged;
            if (reads_wal) seen.starting = {{server.timeline, lsn_of(server.wal.size())}, server.upstream.has_value()};
        }
        learn(failover::HostSeen{});
    });
}

}  // namespace pgcm::sim
