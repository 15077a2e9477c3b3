#include "output/guarantee.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "failover/sync_names.hpp"
#include "model/sync_set.hpp"
#include "output/json_fields.hpp"
#include "output/units.hpp"

namespace pgcm::output {
namespace {

constexpr int first_major_with_promises = 13;

// What the servers show, beyond the configuration.
struct ServerConditions {
    bool allow_promises = true;
    bool commits_wait = true;
    bool paused = false;
};

// The standbys that can confirm a commit, under the least favourable primary.
int confirming_standbys(const Policy& policy) {
    auto fewest = std::ssize(policy.nodes);
    for (const auto& primary : policy.nodes)
        fewest = std::min(fewest, std::ranges::count_if(policy.nodes, [&](const NodePolicy& standby) {
                              return failover::may_be_waited_for(standby.name, primary.name, policy);
                          }));
    return static_cast<int>(fewest);
}

int promotable_nodes(const Policy& policy) {
    return static_cast<int>(std::ranges::count(policy.nodes, false, &NodePolicy::nofailover));
}

int tolerated_failures(const Policy& policy) {
    int most = promotable_nodes(policy) - 1;
    if (policy.quorum == Quorum::majority)
        most = std::min(most, static_cast<int>(policy.voters()) - majority_of(policy.voters()));

    // An election needs all nodes but `count`, and the new primary needs `count` standbys for its commits.
    const int count = policy.synchronous_standbys();
    if (failover::counts_nodes(policy)) most = std::min({most, count, confirming_standbys(policy) - count});
    return std::max(most, 0);
}

std::string failures_clause(const Policy& policy, int tolerated) {
    if (tolerated == 0) return "writes can stop when one node fails";
    return fmt::format("any {} of {} {} may fail", tolerated, policy.voters(),
                       policy.voters() == policy.nodes.size() ? "nodes" : "voters");
}

std::string loss_clause(const Policy& policy, const ServerConditions& servers) {
    if (policy.sync_mode == SyncMode::off) return "your synchronous_standby_names decides which commits can be lost";
    if (confirming_standbys(policy) == 0) return "the latest commits can be lost";
    if (!policy.sync_strict) return "commits can be lost if a standby fails too";
    if (!servers.commits_wait) return "commits can be lost until the primary's agent applies sync.strict";
    if (policy.quorum == Quorum::any) return "every acknowledged commit is on a standby";
    return "no acknowledged commit is lost";
}

milliseconds failover_delay(const Policy& policy, const ServerConditions& servers) {
    if (policy.quorum == Quorum::any) return policy.failover_after;
    if (failover::counts_nodes(policy) && servers.allow_promises) return policy.suspect_after;
    return std::max(policy.failover_after, policy.lease_ttl);
}

Guarantee guarantee_under(const Policy& policy, const ServerConditions& servers) {
    if (policy.nodes.size() < 2)
        return {0, false, {}, "none without a promotable standby: no failover, and commits can be lost with the node"};

    Guarantee guarantee;
    guarantee.tolerated_failures = tolerated_failures(policy);
    guarantee.lossless = failover::counts_nodes(policy) && policy.quorum == Quorum::majority &&
                         confirming_standbys(policy) > 0 && servers.commits_wait;

    auto& text = guarantee.text;
    text = failures_clause(policy, guarantee.tolerated_failures) + "; " + loss_clause(policy, servers) + "; ";
    const bool loses_majority = policy.quorum == Quorum::majority && policy.voters() < 3;
    if (policy.mode == FailoverMode::manual || promotable_nodes(policy) < 2 || loses_majority) {
        text += "no automatic failover";
    } else if (servers.paused) {
        text += "no failover until pgcm resume";
    } else {
        guarantee.failover_after = failover_delay(policy, servers);
        text += "failover after about " + duration(*guarantee.failover_after);
        if (policy.quorum == Quorum::any) text += "; a network partition can leave two primaries";
    }
    return guarantee;
}

}  // namespace

Guarantee guarantee_of(const Policy& policy, int major_version) {
    return guarantee_under(policy, {.allow_promises = major_version >= first_major_with_promises});
}

Guarantee guarantee_of(const Policy& policy, const View& view) {
    ServerConditions servers;
    servers.allow_promises = std::ranges::none_of(view.nodes, [](const Observation& node) {
        return node.hides_agent_status ||
               (node.server_version && *node.server_version / 10000 < first_major_with_promises);
    });

    // '*' also matches clients that cannot be promoted.
    servers.commits_wait = std::ranges::all_of(primaries(view, cluster_system(view)), [](const Observation* primary) {
        const auto names = read_sync_names(primary->synchronous_standby_names.value_or(""));
        return names && !names->all;
    });

    const auto pause = pause_of(view);
    servers.paused = pause && holds(*pause, view);
    auto guarantee = guarantee_under(policy, servers);

    const auto voters = view.voters();
    const auto failed = std::ssize(voters) - std::ranges::count(voters, Reach::accepting, &Observation::reach);
    if (failed > 0) guarantee.text += "; unreachable already: " + std::to_string(failed);
    return guarantee;
}

std::string guarantee_text(const Guarantee& guarantee, const Style& style) {
    return labelled("guarantee", Paint::dim, guarantee.text, style, "", 10);
}

std::string with_guarantee(std::string_view document, const Guarantee& guarantee, Layout layout) {
    auto json = Json::parse(document);
    json["guarantee"] = {{"tolerated_failures", guarantee.tolerated_failures},
                         {"lossless", guarantee.lossless},
                         {"failover_after_ms", JsonFields::bare(guarantee.failover_after)},
                         {"text", guarantee.text}};
    return print(json, layout);
}

}  // namespace pgcm::output
