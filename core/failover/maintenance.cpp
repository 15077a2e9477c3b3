#include "failover/maintenance.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "failover/sync_names.hpp"

namespace pgcm::failover {

std::string against_maintenance(const View& view, const Policy& policy, const NodeName& node) {
    const auto stays = [&](const NodeName& name) {
        const auto* member = policy.find(name);  // null for a witness
        const bool in_maintenance = name == node || (member != nullptr && !member->maintenance.empty());
        return !in_maintenance && view.find_voter(name)->reach == Reach::accepting;
    };
    const auto voters = std::ranges::count_if(policy.voter_names(), stays);
    if (policy.quorum == Quorum::majority && voters < majority_of(policy.voters()))
        return fmt::format("only {} of {} voters would be left, and the primary needs a majority", voters,
                           policy.voters());

    const auto stays_to_lead = [&](const NodePolicy& other) { return stays(other.name) && !other.nofailover; };
    if (std::ranges::none_of(policy.nodes, stays_to_lead)) return "no other node can be the primary";

    const auto serving = primaries(view, cluster_system(view));
    const bool primary_stays = serving.size() == 1 && stays(serving.front()->node);
    const auto could_commit = [&](const NodePolicy& leader) {
        const auto synchronous = std::ranges::count_if(policy.nodes, [&](const NodePolicy& other) {
            return stays(other.name) && may_be_waited_for(other.name, leader.name, policy);
        });
        const bool would_lead = primary_stays ? leader.name == serving.front()->node : stays_to_lead(leader);
        return would_lead && synchronous >= policy.synchronous_standbys();
    };
    if (counts_nodes(policy) && !policy.sync_adaptive && std::ranges::none_of(policy.nodes, could_commit))
        return "too few synchronous standbys would be left, and commits would block (sync.strict)";
    return {};
}

std::string unsettled(const View& view, const Policy& policy) {
    const auto serving = primaries(view, cluster_system(view));
    if (serving.size() != 1) return "there is not exactly one primary";
    const auto& primary = *serving.front();

    for (const auto* server : view.servers()) {
        const auto session = agent_session(server->node);
        if (has_session(*server, session) && !has_session(primary, session))
            return "the agent of " + server->node.str() + " is not connected to the primary yet";
    }
    if (policy.quorum != Quorum::majority) return {};

    for (const auto* voter : view.voters()) {
        const auto vote = voter->vote.value_or(Vote{});
        if (vote.holder != primary.node || vote.ripens)
            return "the vote of " + voter->node.str() + " does not count yet";
    }
    return {};
}

}  // namespace pgcm::failover
