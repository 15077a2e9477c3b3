// What must never happen, in terms of the world alone.
#include <algorithm>
#include <utility>

#include "agent.hpp"
#include "world.hpp"

namespace pgcm::sim {

// A clock that stood is beyond what is promised, until the voters' clocks can have told the agent of it. A second or
// less they cannot tell from a slow network.
bool World::clock_untold(int node) const {
    const auto at = static_cast<std::size_t>(node);
    if (schedule.now() - hosts[at].unnoticed_until < 2 * setting.ttl) return true;
    if (hosts[at].clock_stood_until < 0ns) return false;
    const Time since = std::max({hosts[at].clock_stood_until, hosts[at].thawed_at, agents[at]->woke_at()});
    if (!hosts[at].told_at) return schedule.now() - since < longest_vote();
    const Time told = 2 * (setting.scan_period + setting.probe_timeout);  // from its answer on
    return schedule.now() - std::max(since, *hosts[at].told_at) < told;
}

// A writer is the protocol's business while its agent or its guard runs on a host that runs.
bool World::writer_counts(int node) const {
    const auto at = static_cast<std::size_t>(node);
    const auto& there = hosts[at];
    const auto& s = servers[at];
    if (!s.writable() || s.by_hand || !there.on || there.paused > 0) return false;
    if (schedule.now() - there.thawed_at < awakening + ending) return false;
    if (clock_untold(node)) return false;
    return agents[at]->runs() || there.guard.lives;
}

// A process that was stopped, or has just begun, has had the processor for less than that.
bool World::just_awake(int node, Time within) const {
    const auto at = static_cast<std::size_t>(node);
    return schedule.now() - std::max(agents[at]->woke_at(), hosts[at].thawed_at) < within;
}

// A story may abolish the lease for a while, by change_rules.
bool World::needs_lease(int node) const {
    const auto& rules = agents[static_cast<std::size_t>(node)]->members().rules;
    return setting.quorum == Quorum::majority && (!rules || rules->quorum == Quorum::majority);
}

int World::majority(int node) const {
    return voters(agents[static_cast<std::size_t>(node)]->members()) / 2 + 1;
}

// How many voters' locks were the node's within that time, by what the voters know. A stopped server's own lock is
// nobody's, so that it counts as its node's.
int World::backing(int node, Time within) const {
    const auto since = schedule.now() - within;
    const auto& members = agents[static_cast<std::size_t>(node)]->members();
    const auto backs = [&](const Server& voter) {
        if (!is_voter(members, voter.number)) return false;
        const bool own = voter.number == node && (voter.state != ServerState::up || voter.up_since > since);
        return own || voter.backed_at[static_cast<std::size_t>(node)] > since;
    };
    return static_cast<int>(std::count_if(servers.begin(), servers.end(), backs));
}

Time World::longest_vote() const {
    return setting.ttl * 1006 / 1000 + 1ms;
}

// A lock that the leader got of a voter that was away is its vote before it is ripe, once so many ripe ones were found
// its own after that that all others together are no majority: another may count that one vote still, but in vain.
bool World::is_lent(int voter, int node) const {
    const auto& granted = server(voter).granted[static_cast<std::size_t>(node)];
    const auto& members = agents[static_cast<std::size_t>(node)]->members();
    const auto backs = [&](const Server& other) {
        const auto at = static_cast<std::size_t>(node);
        return is_voter(members, other.number) && other.backed_at[at] >= granted.from &&
               other.granted[at].ripe_at <= schedule.now();
    };
    return schedule.now() < granted.ripe_at &&
           voters(members) - std::count_if(servers.begin(), servers.end(), backs) < majority(node);
}

// A vote is worth a ttl from when the voter was asked, by a clock that may be slow; `until` in true time.
void World::check_vote(int node, int voter, Time until) const {
    const auto& there = server(voter);
    const auto& agent = *agents[static_cast<std::size_t>(node)];
    auto given = there.backed_at[static_cast<std::size_t>(node)];
    if (voter == node) given = std::max(given, there.state == ServerState::up ? there.up_since : schedule.now());
    if (until > given + longest_vote())
        violated("the vote of " + name_of_host(voter) + " counts for " + name_of_host(node) +
                 " longer than it was given");
    if (setting.by_promises()) return;
    if (schedule.now() < there.granted[static_cast<std::size_t>(node)].ripe_at && !is_lent(voter, node))
        violated("the vote of " + name_of_host(voter) + " counts for " + name_of_host(node) +
                 ", though another may believe in it still");
    const bool told = setting.trust_refused || agent.started_at() - handed_over_at_ < setting.ttl;
    const bool given_anew = there.proxy_vote_at[static_cast<std::size_t>(node)] > agent.started_at();
    if (agent.starts_afresh() && !told && !given_anew && schedule.now() - agent.started_at() < setting.ttl_of(node))
        violated("the vote of " + name_of_host(voter) + " counts for " + name_of_host(node) +
                 ", though the server is dead that it was given for");
}

void World::check_leader(int node, std::vector<int>& leaders, std::vector<int>& owners) const {
    const auto& there = hosts[static_cast<std::size_t>(node)];
    const auto& agent = *agents[static_cast<std::size_t>(node)];
    if (!agent.runs() || !there.on || there.paused > 0 || clock_untold(node) || agent.lease() == nullptr) return;
    const auto now = boot(node);
    const auto seen = agent.lease()->seen(now);
    if (seen.slept) return;
    for (const auto& vote : seen.votes) {
        if (!vote.valid_until || now >= *vote.valid_until) continue;
        const int voter = vote.voter.str()[0] - 'a';
        auto& owner = owners[static_cast<std::size_t>(voter)];
        if (!setting.by_promises() && owner >= 0 && !is_lent(voter, owner) && !is_lent(voter, node))
            violated("the vote of " + name_of_host(voter) + " counts twice: for " + name_of_host(owner) + " and " +
                     name_of_host(node));
        owner = node;
        check_vote(node, voter, there.clock.when(*vote.valid_until));
    }
    if (!seen.valid_until || now >= *seen.valid_until) return;
    leaders.push_back(node);
    if (backing(node, setting.ttl * 101 / 100) < majority(node))
        violated(name_of_host(node) + " believes in a lease that no majority gave");
}

// For so long a primary may write that an agent finds without knowing of any vote: it is seen, the voters are asked
// once, and it is stopped.
Time World::unleased_for() const {
    return 2 * setting.probe_timeout + 4 * setting.scan_period + setting.fence_margin;
}

// A writer is backed by a majority, or has just been found by an agent that knows nothing of its votes.
void World::check_backed(int node) {
    if (!needs_lease(node)) return;
    if (just_awake(node, unleased_for())) return;
    // A paused primary goes on without a lease where the others are too few to elect anybody, or have no agent that
    // would. One that has just begun, and whose memory is lost, hears of the pause with its first looks.
    int paused = 0, electors = 0;
    for (int i = 0; i < nodes(); ++i) {
        const auto& agent = *agents[static_cast<std::size_t>(i)];
        const bool heeds = agent.lives() && agent.failover().state().pause;
        paused += static_cast<int>(heeds);
        electors += static_cast<int>(agent.lives() && !heeds && !just_awake(i, 2 * setting.probe_timeout + awakening));
    }
    const bool knows = known_pauses_[static_cast<std::size_t>(node)].pause.has_value();
    const int voters_there = voters(agents[static_cast<std::size_t>(node)]->members());
    if (voters_there - paused < majority(node) || (knows && (electors == 0 || voters_there - 1 < majority(node)))) {
        paused_until_ = schedule.now();
        return;
    }
    // Who cannot hear that the pause has ended is stopped by its guard; the others need a ttl from then on to lead.
    const bool hears = agents[static_cast<std::size_t>(node)]->runs();
    if (!hears && schedule.now() - paused_until_ < setting.ttl) return;
    // It is stopped as soon as the pause has ended for the others.
    const bool was_paused = std::any_of(scenario.faults.begin(), scenario.faults.end(),
                                        [](const Fault& fault) { return fault.kind == FaultKind::pause_cluster; });
    if (was_paused && agents[static_cast<std::size_t>(node)]->fencing()) return;
    if (backing(node, setting.ttl * 101 / 100) < majority(node))
        violated(name_of_host(node) + " accepts writes, though no majority backs it");
}

void World::check() {
    std::vector<int> leaders;
    std::vector<int> writers;
    std::vector<int> owners(servers.size(), -1);
    for (int i = 0; i < nodes(); ++i) {
        if (writer_counts(i)) {
            writers.push_back(i);
            check_backed(i);
        }
        check_leader(i, leaders, owners);
    }
    check_words();
    if (setting.by_promises()) return;  // acknowledge() judges what two primaries may do
    if (leaders.size() > 1)
        violated("two valid leases: " + name_of_host(leaders[0]) + " and " + name_of_host(leaders[1]));
    if (writers.size() > 1)
        violated("two servers accept writes: " + name_of_host(writers[0]) + " and " + name_of_host(writers[1]));
}

// The guard is there for agents that are dead or stuck; one that runs has fenced before, but for one that just began.
void World::guard_had_to(int node) {
    const auto& agent = *agents[static_cast<std::size_t>(node)];
    const Time beginning = 2 * setting.probe_timeout + awakening;  // a new one looks at its host and all nodes first
    // With a disk that hangs it cannot see that a person starts what was just stopped.
    const bool unseen = host(node).disk_stuck && server(node).state == ServerState::starting;
    if (server(node).state == ServerState::down || server(node).by_hand || !agent.runs() || agent.fencing() || unseen ||
        just_awake(node, beginning))
        return;
    violated("the guard had to stop " + name_of_host(node) + ", whose agent runs");
}

// A voter's lock is the node's: found so by a question of its agent, or left so.
void World::voted(int voter, int agent, Term promised, bool newly, Time asked) {
    auto& there = server(voter);
    const auto at = static_cast<std::size_t>(agent);
    auto last = std::exchange(there.backed_at[at], schedule.now());
    const bool alone = last >= 0ms && std::none_of(there.backed_at.begin(), there.backed_at.end(),
                                                   [&](Time other) { return other > last && other != schedule.now(); });
    if (newly) {
        // While it was down, or stood, its lock was nobody else's.
        if (voter == agent) last = std::max(last, there.up_since);
        const auto& place = host(voter);
        const bool stood = last < place.froze_at && place.froze_at < last + longest_vote();
        if (stood) last += std::max<Time>(place.thawed_at - place.froze_at, 0ms);
        const bool was_its_own = there.granted[at].ripe_at <= schedule.now() || is_lent(voter, agent);
        const bool still_its_own = was_its_own && schedule.now() < last + longest_vote();
        const bool given =
            there.was_given || std::any_of(there.sessions.begin(), there.sessions.end(),
                                           [&](const Session& session) { return session.favours == agent; });
        // A lock that comes back while its vote still counts was never anybody else's: the vote was given before.
        auto longest = setting.ttl_of(agent);
        for (int other = 0; other < nodes(); ++other) {
            const auto found = there.backed_at[static_cast<std::size_t>(other)];
            const bool counted =
                there.granted[static_cast<std::size_t>(other)].ripe_at <= found || is_lent(voter, other);
            if (counted && schedule.now() - found < setting.ttl_of(other))
                longest = std::max(longest, setting.ttl_of(other));
        }
        // Of a voter that has just become one nobody else can have a vote.
        const bool untouched =
            (!setting.outside.empty() || setting.quorum == Quorum::any) &&
            std::none_of(there.backed_at.begin(), there.backed_at.end(), [&](const Time& other) {
                return &other != &there.backed_at[at] && schedule.now() < other + longest * 101 / 100;
            });
        const Time ripe_at = schedule.now() + (given || untouched ? 0ms : longest * 101 / 100);
        // Where it was nobody else's since, nobody more may count the vote than before.
        const auto before = there.granted[at];
        Server::Granted now{schedule.now(), there.timeline, there.visible(), ripe_at, schedule.now()};
        if (alone) now.ripe_at = std::min(ripe_at, before.ripe_at), now.from = before.from;
        if (still_its_own)
            there.granted[at].ripe_at = std::min(before.ripe_at, now.ripe_at);  // it may be given on top of that
        else
            there.granted[at] = now;
        there.granted[at].taken = schedule.now();
    }
    // A promise makes a leader give way. One that lay in the queue of a host that stood is an old one.
    const bool fresh = schedule.now() - asked < setting.probe_timeout && !setting.by_promises();
    // The agent needs the majority when it sends the promise, and a vote may expire while that is on its way.
    const Time since_sent = schedule.now() - asked;
    if (promised != 0 && fresh && !just_awake(agent, setting.ttl) && !clock_untold(agent) &&
        backing(agent, setting.ttl * 101 / 100 + since_sent) < majority(agent))
        violated(name_of_host(agent) + " promises a term without a majority of locks");
}

// A proxy vote has no lock delay to check; check_leader() finds one that counts for two agents.
void World::voted_by_proxy(int voter, int agent) {
    auto& there = server(voter);
    const auto at = static_cast<std::size_t>(agent);
    there.backed_at[at] = there.proxy_vote_at[at] = schedule.now();
    there.granted[at].ripe_at = std::min(there.granted[at].ripe_at, schedule.now());
}

// Proof of death: what was taken before the refusal counts from now on.
void World::proven_dead(int taker, Time refused) {
    for (auto& voter : servers) {
        auto& granted = voter.granted[static_cast<std::size_t>(taker)];
        if (granted.at <= refused) granted.ripe_at = std::min(granted.ripe_at, schedule.now());
    }
}

// The next agent of the node reads the record, and must not find votes in it that were let go. Those that were renewed
// after that was asked are its own: a host that slept gets to the question late.
void World::handed_over(int agent, Time asked) {
    handed_over_at_ = schedule.now();
    const auto renewed = boot(agent) - (schedule.now() - asked);
    for (const auto& vote : agents[static_cast<std::size_t>(agent)]->disk.record.votes)
        if (vote.valid_until > boot(agent) && vote.valid_until < renewed + setting.ttl_of(agent))
            violated(name_of_host(agent) + " hands its votes over while its disk still tells of them");
}

// A primary that a majority backs is not stopped for want of votes, while hosts are rebooted and nothing else happens.
void World::check_in_vain(int node, const Decision& decision) const {
    const auto other = [](const Fault& fault) { return fault.kind != FaultKind::crash_host; };
    const auto expires = [](const Reason& reason) { return reason.rule == Rule::lease_expires; };
    if (std::any_of(scenario.faults.begin(), scenario.faults.end(), other) || just_awake(node, setting.ttl) ||
        std::none_of(decision.reasons.begin(), decision.reasons.end(), expires))
        return;
    // As far as the agent can know: that nobody else had a lock in between only the voter knows.
    const auto at = static_cast<std::size_t>(node);
    // Nor does it know of a question that reached the voter just before that died.
    const auto since = [&](const Server& voter) { return std::max(voter.granted[at].at, voter.up_since); };
    const auto ripe = [&](const Server& voter) { return since(voter) + setting.ttl * 102 / 100 <= schedule.now(); };
    const auto backs = [&](const Server& voter) {
        const auto confirms = [&](const Server& third) {
            return third.number != voter.number && ripe(third) && third.backed_at[at] >= since(voter);
        };
        const bool found = schedule.now() - voter.backed_at[at] < setting.scan_period + setting.probe_timeout;
        return found && (ripe(voter) || std::count_if(servers.begin(), servers.end(), confirms) >= majority(node));
    };
    if (std::count_if(servers.begin(), servers.end(), backs) >= majority(node))
        violated(name_of_host(node) + " stops its server, though a majority backs it");
}

// A leader that sees a promise above its own gives way in the very turn.
void World::judged(int node, const View& seen, const Decision& decision) {
    keep_in_mind(node, seen);
    if (decision.promises) contested_terms_.insert(decision.promises->term);
    if (std::ssize(contested_terms_) > 2L * nodes()) violated("candidates keep outbidding each other");

    const auto& agent = *agents[static_cast<std::size_t>(node)];
    const auto* local = seen.find(node_name(node));
    if (local == nullptr || !accepts_as(Role::primary, *local) || !server(node).writable()) return;
    if (agent.lease() == nullptr) return;
    if (!clock_untold(node) && !agent.fencing()) check_in_vain(node, decision);
    const auto term = agent.lease()->seen(seen.at).term;
    if (term == 0 || agent.fencing()) return;
    const auto outdoes = [&](const Observation& voter) {
        return voter.vote && voter.vote->holder && voter.vote->holder != local->node && voter.vote->term > term;
    };
    const bool outdone = std::any_of(seen.nodes.begin(), seen.nodes.end(), outdoes) ||
                         std::any_of(seen.witnesses.begin(), seen.witnesses.end(), outdoes);
    const bool fences = !decision.actions.empty() && decision.actions.front().kind == ActionKind::fence;
    if (outdone && !fences) violated(name_of_host(node) + " saw a higher term promised, and goes on");
}

}  // namespace pgcm::sim
