#include "failover/membership/members.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "failover/agent_reports.hpp"
#include "failover/manual_checks.hpp"
#include "failover/promises.hpp"
#include "failover/rules.hpp"

namespace pgcm::failover {
namespace {

// By whose list the agent of that node works, as a server shows it; empty: no server shows its agent.
std::optional<std::string> rules_told(const NodeName& node, const View& view) {
    const auto session = agent_session(node);
    for (const auto& server : view.nodes) {
        const auto told = server.rules.find(session);
        if (server.reach == Reach::accepting && told != server.rules.end()) return std::string{rules_in(told->second)};
    }
    return std::nullopt;
}

std::string works_by_another(const NodeName& node, const View& view, const Policy& policy) {
    const auto rules = rules_told(node, view);
    if (!rules || voters_in(*rules) == voters_in(rules_of(policy))) return {};
    // Its list was written by a primary that was lost before anybody else had it; the next one that is written is
    // newer.
    if (policy.members == Edition{} && members_in(*rules) != Edition{}) return {};
    return "the agent of " + node.str() + " uses another membership version";
}

// Of the one primary; 0: there is no lease.
Term term_of_lease(const View& view) {
    const auto serving = primaries(view, cluster_system(view));
    Term term = 0;
    for (const auto* voter : view.voters())
        if (serving.size() == 1 && voter->vote && voter->vote->holder == serving.front()->node)
            term = std::max(term, voter->vote->term);
    return term;
}

}  // namespace

const Observation* newest_list(const View& view, const Policy& policy) {
    const auto system = cluster_system(view);
    const Observation* newest = nullptr;
    for (const auto* node : view.servers()) {
        // A node that has missed a switch of sites may find the newer list only on those that it takes for passive.
        if (policy.find_copy(node->node) != nullptr && !policy.is_passive(node->node)) continue;
        if (node->reach != Reach::accepting || other_system(*node, system) || node->members <= policy.members) continue;
        if (newest == nullptr || node->members > newest->members) newest = node;
    }
    return newest;
}

bool must_be_written(const View& view, const Policy& policy) {
    const auto serving = primaries(view, cluster_system(view));
    return policy.members == Edition{} || policy.members.term < term_of_lease(view) ||
           (serving.size() == 1 && serving.front()->members != policy.members);
}

std::optional<NodeName> works_apart(const View& view, const Policy& policy) {
    if (policy.quorum != Quorum::majority || policy.members != Edition{}) return std::nullopt;
    for (const auto& node : policy.nodes) {
        const auto rules = node.name == view.local ? std::nullopt : rules_told(node.name, view);
        if (!rules || works_by_another(node.name, view, policy).empty()) continue;
        const auto theirs = std::atoi(voters_in(*rules).c_str());  // "3/0ddd8714"
        const auto ours = static_cast<int>(policy.voters());
        // With one more or one less the two lists are mostly those before and after a change.
        if (theirs != 0 && std::abs(theirs - ours) != 1) return node.name;
    }
    return std::nullopt;
}

std::string agent_behind(const View& view, const Policy& policy) {
    for (const auto& node : policy.nodes)
        if (auto why = works_by_another(node.name, view, policy); !why.empty()) return why;
    return {};
}

std::string against_writing(const View& view, const Policy& policy) {
    const auto serving = primaries(view, cluster_system(view));
    if (serving.size() != 1) return serving.empty() ? "there is no primary" : "there is more than one primary";
    const auto& primary = serving.front()->node;
    // A lease that is not in force yet would begin anew, and with it the term.
    const auto backs = [&](const Observation* voter) {
        return voter->vote && voter->vote->holder == primary && !voter->vote->ripens;
    };
    if (policy.quorum == Quorum::majority && std::ranges::count_if(view.voters(), backs) < majority_of(policy.voters()))
        return "the lease of " + primary.str() + " is not valid yet";
    // A version may need new sessions. If pgcm's role is locked, no primary would be left to unlock it.
    if (policy.quorum == Quorum::majority && reports_lockout(*serving.front(), view))
        return "the agent of " + primary.str() + " gets no new login, so it would lose the lease";
    // The first list is made of the files, which nobody has compared yet.
    return policy.members == Edition{} ? agent_behind(view, policy) : works_by_another(primary, view, policy);
}

bool are_commits_held(const Observation& primary) {
    return primary.commit_wait > Policy{}.sync_degrade_after;
}

std::string against_change(const View& view, const Policy& policy) {
    if (auto why = against_writing(view, policy); !why.empty()) return why;
    if (must_be_written(view, policy)) return "the primary has not stored the current membership";
    if (auto why = too_few_informed(view, policy); !why.empty()) return why;
    // One whose disk hangs never stores the list, and the next version may be what releases the commits.
    return are_commits_held(*primaries(view, cluster_system(view)).front()) ? "" : agent_behind(view, policy);
}

std::string too_few_informed(const View& view, const Policy& policy) {
    // Without a lease nobody asks the witnesses, so a lost one must not block its own removal.
    const bool uses_lease = policy.quorum == Quorum::majority;
    const auto required = majority_of(policy.voters() - (uses_lease ? 0 : policy.witnesses.size()));
    const auto informed = std::ranges::count_if(view.voters(), [&](const Observation* voter) {
        return voter->reach == Reach::accepting && voter->members == policy.members;
    });
    if (informed >= required) return {};
    return fmt::format("{} nodes have the current membership, {} are required", informed, required);
}

Edition next_edition(const View& view, const Policy& policy) {
    const auto term = std::max(term_of_lease(view), policy.members.term);
    return {term, term == policy.members.term ? policy.members.number + 1 : 1};
}

std::optional<LeaseRecord> initial_lease(const View& view, const State& state, const Policy& policy) {
    const auto serving = primaries(view, cluster_system(view));
    if (serving.size() != 1 || serving.front()->node != view.local || !view.host) return LeaseRecord{};

    auto probed_at = view.at;
    for (const auto& node : view.nodes) {
        if (node.reach != Reach::accepting || node.members > policy.members) return std::nullopt;
        probed_at = std::min(probed_at, node.asked_at);
    }

    LeaseRecord record;
    record.term = std::max(highest_term(view, state, policy), policy.members.term) + 1;
    record.postmaster_pid = view.host->postmaster_pid.value_or(0);
    for (const auto& voter : policy.voter_names()) record.votes.push_back({voter, probed_at + policy.lease_ttl});
    return record;
}

LeaseRecord by_new_list(LeaseRecord record, const Policy& before, const Policy& after) {
    // The initial lease assumes that all agents get their lock delay from a new membership version.
    const bool lock_delay_covers_it = after.members > before.members && after.lease_ttl >= before.lease_ttl;
    if (before.quorum == Quorum::any && !lock_delay_covers_it) return {};

    const auto voters = before.voter_names();
    auto added = after.voter_names();
    std::erase_if(added, [&](const NodeName& name) { return std::ranges::contains(voters, name); });
    // The next change of the cluster's list waits until that lease is over; files may change at any time.
    if (after.members <= before.members) return record;
    if (added.size() != 1 || after.voters() != voters.size() + 1) return record;
    LeaseRecord votes = record;
    votes.unripe.clear();
    if (const auto until = QuorumLease::end_of(votes, voters.size())) record.votes.push_back({added.front(), *until});
    return record;
}

nanoseconds changes_after(const Policy& policy) {
    return policy.quorum == Quorum::majority ? ripening(policy.lease_ttl) : nanoseconds{0};
}

}  // namespace pgcm::failover
