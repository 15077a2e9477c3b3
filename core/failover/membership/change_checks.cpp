#include "failover/membership/change_checks.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>
#include <boost/algorithm/string/predicate.hpp>

#include "failover/membership/members.hpp"
#include "failover/rules.hpp"
#include "model/agent_status.hpp"
#include "model/promise.hpp"
#include "model/status_text.hpp"
#include "model/sync_set.hpp"

namespace pgcm::failover {
namespace {

constexpr int first_version_with_promises = 130000;

std::ptrdiff_t required_standbys(const Policy& policy, const NodeName& primary) {
    return std::min<std::ptrdiff_t>(policy.synchronous_standbys(), std::ssize(synchronous_candidates(policy, primary)));
}

// The primary would lose its lease. A new voter is not in the view; the caller has just connected to it.
std::string too_few_voters(const Policy& target, const View& view) {
    const auto reachable = std::ranges::count_if(target.voter_names(), [&](const NodeName& name) {
        const auto* voter = view.find_voter(name);
        return voter == nullptr || voter->reach == Reach::accepting;
    });
    if (target.quorum != Quorum::majority || reachable >= majority_of(target.voters())) return {};
    return fmt::format("only {} of {} voters would be reachable, and the primary needs a majority", reachable,
                       target.voters());
}

// The first version of this change overrides the files, and the second needs a majority that has replayed the first.
// Stuck in between, the cluster would leave the operator no way to unblock commits.
std::string against_ending_strict(const ChangeRequest& request, const View& view) {
    const auto& current = request.current;
    if (current.quorum != Quorum::majority || !current.sync_strict || request.target.sync_strict) return {};

    const auto receiving = std::ranges::count_if(
        view.servers(), [&](const Observation* node) { return streams(*node, *view.find(request.primary), current); });
    const auto witnesses = std::ranges::count(view.witnesses, Reach::accepting, &Observation::reach);
    if (1 + receiving + witnesses >= majority_of(current.voters())) return {};
    return "too few standbys stream to receive it; set sync.strict = false in each pgcm.toml instead";
}

// A standby that streams under a name of the site's choice may be any replica that is not named like a node.
bool may_be_replica(const Observation& standby, const Replica& replica, const Observation& primary,
                    const Policy& policy) {
    if (is_named(standby, primary)) return replica.application_name == application_name(standby.node);
    return streams(standby, primary, policy) && !is_of_a_node(replica, policy);
}

// With sync.mode = "off" no agent takes a removed node out of synchronous_standby_names.
std::string against_own_sync_names(const ChangeRequest& request, const View& view) {
    const auto& primary = *view.find(request.primary);
    const auto text = primary.synchronous_standby_names.value_or("");
    const auto set = read_sync_names(text);
    if (request.target.sync_mode != SyncMode::off || !set) return {};

    auto awaited = primary.replicas.value_or(std::vector<Replica>{});
    std::erase_if(awaited, [&](const Replica& replica) {
        const auto name = boost::to_lower_copy(replica.application_name, std::locale::classic());
        return replica.state != "streaming" || is_own_session(replica, request.current) ||
               (!set->all && !std::ranges::contains(set->names, name));
    });
    if (std::ssize(awaited) != set->count) return {};  // one is spare, or commits wait already

    for (const auto* node : view.servers()) {
        const auto is_it = [&](const Replica& replica) {
            return may_be_replica(*node, replica, primary, request.current);
        };
        if (request.target.find(node->node) == nullptr && std::ranges::any_of(awaited, is_it))
            return fmt::format(
                "commits would wait for {} for ever; first change synchronous_standby_names, which is '{}'",
                node->node.str(), text);
    }
    return {};
}

std::string against_adaptive(const ChangeRequest& request, const View& view) {
    const auto version = view.find(request.primary)->server_version.value_or(first_version_with_promises);
    if (request.target.sync_adaptive && version < first_version_with_promises)
        return "adaptive durability needs PostgreSQL 13 or later";
    return {};
}

std::string absent_agent(const Observation& primary, const std::vector<NodePolicy>& nodes) {
    for (const auto& node : nodes)
        if (!primary.rules.contains(agent_session(node.name)))
            return "the agent of " + node.name.str() + " is not connected to the primary";
    return {};
}

}  // namespace

std::string against_request(const ChangeRequest& request, const View& view) {
    const auto& primary = *view.find(request.primary);
    const auto& target = request.target;

    std::vector<std::string> obstacles{too_few_voters(target, view), against_ending_strict(request, view),
                                       against_adaptive(request, view), against_own_sync_names(request, view)};
    if (tightens_commits(request)) {
        auto& why = obstacles.emplace_back(against_replication(primary, target, Lsn{}, view));
        if (!why.empty() && request.current.sync_mode == SyncMode::off)
            why += "; to give standbys their node names, first run `pgcm config set sync.mode=quorum`";
    }
    if (request.needs_upgraded_agents) {
        obstacles.push_back(outdated_agent(view, request.least_protocol));
        obstacles.push_back(absent_agent(primary, {*target.find(request.primary)}));
    }
    if (needs_login_test(request)) obstacles.push_back(absent_agent(primary, target.nodes));

    std::erase(obstacles, "");
    return obstacles.empty() ? "" : obstacles.front();
}

std::string outdated_agent(const View& view, int least_protocol) {
    for (const auto* node : view.servers()) {
        for (const auto& server : view.nodes) {
            const auto message = server.rules.find(agent_session(node->node));
            if (message == server.rules.end()) continue;
            if (status_text::read_number<int>(status_value(message->second, "protocol")) < least_protocol)
                return "the agent of " + node->node.str() + " must be upgraded to this release of pgcm first";
        }
    }
    return {};
}

std::string with_protocol_version(std::string message) {
    if (word_in(message).empty()) message += " |";
    return message + fmt::format(" protocol={}", protocol_with_sites);
}

std::string busy_agent(const Observation& primary, const Policy& policy) {
    // Its operation may wait for the commits that this change would release.
    if (policy.quorum != Quorum::majority || are_commits_held(primary)) return {};
    const auto session = agent_session(primary.node);
    if (!primary.rules.contains(session) || status_value(primary.rules.at(session), "busy").empty()) return {};
    return "the agent of " + primary.node.str() + " is busy with an operation or a hook";
}

std::string with_busy_agent(std::string message) {
    return with_status_value(std::move(message), "busy", "1");
}

std::string against_primary_rules(const Observation& primary, Edition edition) {
    const auto message = primary.rules.find(agent_session(primary.node));
    if (message != primary.rules.end() && members_in(message->second) == edition) return {};
    return "the agent of " + primary.node.str() + " does not use the new membership yet";
}

std::string against_sync_names(const Observation& primary, const Policy& policy) {
    const auto text = primary.synchronous_standby_names.value_or("");
    const auto set = read_sync_names(text).value_or(SyncSet{0, false, {}});
    const auto is_candidate = [&](const std::string& name) {
        return std::ranges::any_of(synchronous_candidates(policy, primary.node), [&](const NodeName& candidate) {
            return boost::iequals(application_name(candidate), name, std::locale::classic());
        });
    };
    const bool names_only_candidates = !set.all && std::ranges::all_of(set.names, is_candidate);
    if (names_only_candidates && set.count >= required_standbys(policy, primary.node)) return {};
    return fmt::format("synchronous_standby_names on {} is still '{}'", primary.node.str(), text);
}

std::string against_replication(const Observation& primary, const Policy& policy, Lsn position, const View& view) {
    const auto replicas = primary.replicas.value_or(std::vector<Replica>{});
    const auto ready = std::ranges::count_if(synchronous_candidates(policy, primary.node), [&](const NodeName& name) {
        // The primary lists a lost standby until wal_sender_timeout. One that joins is not in the view.
        if (const auto* standby = view.find(name); standby != nullptr && standby->reach != Reach::accepting)
            return false;
        return std::ranges::any_of(replicas, [&](const Replica& replica) {
            return replica.application_name == application_name(name) && replica.state == "streaming" &&
                   replica.flushed >= position;
        });
    });
    const auto required = required_standbys(policy, primary.node);
    if (ready >= required) return {};
    return fmt::format("only {} of the {} required synchronous standbys have caught up with {}", ready, required,
                       primary.node.str());
}

}  // namespace pgcm::failover
