// What must be true when a server is to become primary, is started as one, or is taken away to be rebuilt.
#include <algorithm>
#include <unordered_set>
#include <utility>

#include "agent.hpp"
#include "world.hpp"

namespace pgcm::sim {

void World::check_lost(int node) {
    if (!setting.strict) return;
    const auto& wal = server(node).wal;
    const std::unordered_set<Record> kept(wal.begin(), wal.end());
    // What a later primary acknowledged is no matter of one that comes late: it can acknowledge nothing.
    const auto concerns = [&](const Acknowledged& one) {
        return one.lineage == server(node).lineage && (!setting.by_promises() || one.term <= server(node).term);
    };
    for (const auto& one : acknowledged_)
        if (!kept.contains(one.row) && concerns(one))
            violated(name_of_host(node) + " became primary without row " + std::to_string(one.row) +
                     ", which was acknowledged");
}

// Nobody promotes without a reason that holds: judged by what is true, not by what was seen.
void World::promotion_asked(int node, Time decided) {
    note(name_of_host(node) + " asks for its promotion");
    const auto& own = server(node);
    if (own.rewinding) violated(name_of_host(node) + " promotes a half-made data directory");
    const auto& known = agents[static_cast<std::size_t>(node)]->disk.state;
    const bool followed = std::any_of(servers.begin(), servers.end(), [&](const Server& other) {
        const bool is_member = agents[static_cast<std::size_t>(node)]->members().has(other.number);
        return is_member && node_name(other.number) != known.last_primary && other.timeline > own.timeline;
    });
    if (!setting.strict && known.last_timeline && own.timeline < *known.last_timeline && followed)
        violated(name_of_host(node) + " promotes itself from a state older than what it had seen");
    if (!needs_lease(node)) return;
    if (!clock_untold(node) && backing(node, (setting.ttl - setting.fence_margin) * 101 / 100) < majority(node))
        violated(name_of_host(node) + " promotes itself with a lease that no majority backs for long enough");
    check_told(node);
    if (setting.by_promises()) return;  // the others tell what they have
    if (setting.strict && !was_told(node) && !clock_untold(node)) check_nodes_seen(node, decided);
    for (const int giver : majority_that_gave(node, decided)) {
        const auto& voter = server(giver);
        const auto& granted = voter.granted[static_cast<std::size_t>(node)];
        const bool died = voter.stopped_at > granted.at;  // nobody could look into it
        // To a role that may not read what it waits for, a restarted standby never shows where its WAL ends.
        const bool hidden = Setting::has(setting.unreadable, giver) && !voter.received;
        if (voter.witness || voter.primary || died || hidden || giver == node) continue;
        const bool newer = granted.timeline > own.timeline;
        const bool further = granted.timeline == own.timeline && granted.position > own.position() &&
                             voter.position() >= own.position() &&
                             std::equal(own.wal.begin(), own.wal.end(), voter.wal.begin());
        const bool answers = linked(node, giver) && linked(giver, node) && host(giver).on && host(giver).paused == 0;
        const bool waited = schedule.now() - granted.at >= setting.ttl_of(node);
        if (voter.looked_at[static_cast<std::size_t>(node)] < granted.at && answers && !waited)
            violated(name_of_host(node) + " promotes itself without a look at " + name_of_host(giver) +
                     " after its vote was given");
        const auto& agent = *agents[static_cast<std::size_t>(giver)];
        // Who has no agent is not waited for; nor who has one that was stopped before it could look at anything, or
        // that began, or woke, after the last look.
        const Time look = setting.scan_period + setting.probe_timeout;
        const bool watched = voter.looks[static_cast<std::size_t>(giver)] && agent.woke_at() + look < decided;
        const bool given_up = !watched && schedule.now() - agent.died_at() > setting.failover_after;
        if ((newer || further) && !given_up)
            violated(name_of_host(node) + " promotes itself, though " + name_of_host(giver) +
                     ", which gave its vote, has more");
    }
}

// Under strict a commit is on the primary and one standby, so that all nodes but one together surely have it. They were
// looked at when it was decided; from then on the lease stands for them.
void World::check_nodes_seen(int node, Time decided) const {
    const Time recent = 2 * setting.scan_period + 3 * setting.probe_timeout;
    int seen = 1;
    for (int i = 0; i < nodes(); ++i)
        if (i != node && decided - server(i).looked_at[static_cast<std::size_t>(node)] < recent) ++seen;
    const int asked = setting.two_syncs.empty() && !first_list.rules ? 1 : 2;
    const auto& members = agents[static_cast<std::size_t>(node)]->members();
    if (seen < static_cast<int>(members.counted.size()) - asked)
        violated(name_of_host(node) + " promotes itself with " + std::to_string(seen) + " nodes in view, under strict");
}

// The voters that made the majority, in the order of their locks; those that came to it later were not waited for.
// Whose votes the agent counts is judged elsewhere (check_vote).
std::vector<int> World::majority_that_gave(int node, Time decided) const {
    std::vector<int> givers;
    const auto seen = agents[static_cast<std::size_t>(node)]->lease()->seen(boot(node));
    for (const auto& vote : seen.votes)
        if (vote.valid_until > boot(node)) givers.push_back(vote.voter.str()[0] - 'a');
    const auto order = [&](int voter) {
        const auto& granted = server(voter).granted[static_cast<std::size_t>(node)];
        return std::pair{granted.taken > decided, granted.at};
    };
    std::sort(givers.begin(), givers.end(), [&](int a, int b) { return order(a) < order(b); });
    givers.resize(std::min(givers.size(), static_cast<std::size_t>(majority(node))));
    return givers;
}

// A server that was primary is started as one with a lease that was renewed since it died.
void World::start_asked(int node) {
    if (!needs_lease(node)) return;
    if (clock_untold(node) || just_awake(node, awakening)) return;
    const auto dead_for = schedule.now() - server(node).stopped_at + 2 * setting.probe_timeout;
    const auto within = std::min<Time>(setting.ttl * 101 / 100, dead_for);
    if (backing(node, within) < majority(node))
        violated(name_of_host(node) + " is started as primary with a lease that was not renewed since it died");
}

// A standby's server is stopped only where the primary's other votes are a majority, or where the primary's agent
// counts a proxy vote in its place.
void World::rebuild_asked(int node, int primary) {
    if (!needs_lease(node)) return;
    const auto& remark = server(primary).remarks[static_cast<std::size_t>(primary)];
    if (read_word(word_in(remark), {}).proxy_request) return;
    const auto within = setting.ttl * 101 / 100;
    const bool its_own = server(node).backed_at[static_cast<std::size_t>(primary)] > schedule.now() - within;
    if (backing(primary, within) - (its_own ? 1 : 0) < majority(primary))
        violated(name_of_host(node) + " takes its server away, though its vote is needed");
}

}  // namespace pgcm::sim
