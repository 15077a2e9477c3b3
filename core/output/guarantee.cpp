#include "output/guarantee.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "failover/agent_reports.hpp"
#include "failover/hosts.hpp"
#include "failover/promises.hpp"
#include "failover/sync_names.hpp"
#include "model/agent_status.hpp"
#include "model/json_reader.hpp"
#include "model/sync_set.hpp"
#include "output/human.hpp"
#include "output/json.hpp"
#include "output/json_fields.hpp"
#include "output/summary.hpp"
#include "output/units.hpp"
#include "output/words.hpp"

namespace pgcm::output {
namespace {

using failover::LossOutlook;

constexpr int first_major_with_promises = 13;
constexpr std::string_view no_commit_lost = "no acknowledged commit is lost";

Guarantee single_node_guarantee() {
    return {0, false, {}, "none without a promotable standby: no failover, and commits can be lost with the node"};
}

std::string tolerance_clause(const Policy& policy, int tolerated) {
    if (tolerated == 0) return "writes can stop when one node fails";
    return fmt::format("any {} of {} {} may fail", tolerated, policy.voters(),
                       policy.voters() == policy.nodes.size() ? "nodes" : "voters");
}

std::string configured_loss_clause(const Policy& policy) {
    if (policy.sync_mode == SyncMode::off) return "your synchronous_standby_names decides which commits can be lost";
    if (failover::confirming_standbys(policy) == 0) return "the latest commits can be lost";
    if (!policy.sync_strict) return "commits can be lost if a standby fails too";
    if (policy.quorum == Quorum::any) return "every acknowledged commit is on a standby";
    return std::string{no_commit_lost};
}

// The primary's is the first in a change, which may be unfinished.
bool all_agents_are_strict(const View& view) {
    const auto is_strict = [](std::string_view message) { return status_value(message, "sync.strict") == "true"; };
    return std::ranges::all_of(view.nodes, [&](const Observation& node) {
        return std::ranges::all_of(status_messages(node.node, view), is_strict);
    });
}

std::string present_loss_clause(const Observation& primary, const View& view, const Policy& policy) {
    if (policy.sync_mode == SyncMode::off || failover::confirming_standbys(policy) == 0)
        return configured_loss_clause(policy);

    for (const auto& node : view.nodes) {
        const auto weak = failover::weak_durability_of(node, view);
        if (weak.empty()) continue;
        const auto& [setting, value, scope] = weak.front();
        return printable(fmt::format("commits can be lost, because {} is {} {}", setting, value,
                                     scope.empty() ? "on " + node.node.str() : "for " + scope));
    }

    // '*' also matches clients that cannot be promoted.
    const auto names = read_sync_names(primary.synchronous_standby_names.value_or(""));
    if (policy.sync_adaptive && !names) return "new commits are on the primary only";
    if (policy.sync_strict && (!names || names->all))
        return "commits can be lost until the primary's agent applies sync.strict";
    if (policy.sync_strict && !all_agents_are_strict(view))
        return "commits can be lost until all agents apply sync.strict";
    return names ? configured_loss_clause(policy) : "the latest commits can be lost";
}

bool fails_over_automatically(const Policy& policy) {
    const bool loses_majority = policy.quorum == Quorum::majority && policy.voters() < 3;
    const auto promotable = std::ranges::count(policy.nodes, false, &NodePolicy::nofailover);
    return policy.mode == FailoverMode::automatic && promotable >= 2 && !loses_majority;
}

milliseconds failover_delay(const Policy& policy, bool by_promises) {
    if (policy.quorum == Quorum::any) return policy.failover_after;
    return by_promises ? policy.suspect_after : std::max(policy.failover_after, policy.lease_ttl);
}

std::string failover_clause(const Policy& policy, std::optional<milliseconds> outage) {
    const auto text = outage ? "failover after about " + duration(*outage) : "a failover can take minutes";
    return policy.quorum == Quorum::any ? text + "; a network partition can leave two primaries" : text;
}

bool would_promote(const LossOutlook& of_primary) {
    const auto& obstacles = of_primary.reasons;
    return std::ranges::count(obstacles, Rule::commits_would_wait, &Reason::rule) == std::ssize(obstacles);
}

std::string critical_voters_clause(const std::vector<LossOutlook>& losses) {
    auto critical = losses;
    std::erase_if(critical, [](const LossOutlook& loss) { return loss.primary.has_value(); });
    const auto name = [](const LossOutlook& loss) { return printable(loss.lost.str()); };
    return "writes can stop if " + joined(critical, name, " or ") + " fails";
}

std::string present_tolerance_clause(const Guarantee& guarantee, const View& view, const Policy& policy) {
    if (guarantee.tolerated_failures == 0) return critical_voters_clause(guarantee.losses);
    if (!failover::has_shared_host(view)) return tolerance_clause(policy, guarantee.tolerated_failures);
    return fmt::format("any {} of {} hosts may fail", guarantee.tolerated_failures, failover::all_hosts(view).size());
}

std::string takeover_clause(const failover::SiteLag& lag) {
    const auto& [site, streams, bytes, time] = lag;
    return fmt::format("; a takeover by site {} would lose {}, from {}", printable(site),
                       bytes ? size(*bytes) + " of WAL" : "an unknown amount of WAL",
                       !time ? "an unknown time" : "the last " + duration(*time) + (*time > 0ms ? " at most" : ""));
}

// Without passive members, a witness need not have a site.
std::string site_clauses(const Guarantee& guarantee, const Policy& policy) {
    std::string text;
    if (policy.has_passive_members()) return text;
    for (const auto& [site, loss] : guarantee.sites)
        text += loss.primary ? fmt::format("; site {} may fail{}", site,
                                           policy.witnesses.empty() ? "" : " if it has no other voter")
                             : fmt::format("; writes can stop if site {} fails", site);
    return printable(text);
}

std::string delay_clause(const FailoverDelay& delay) {
    return fmt::format(
        ", of which {} because {}{}", duration(delay.added),
        delay.cause == DelayCause::stalls ? "the primary has stalled repeatedly" : "it has answered slowly",
        delay.until ? " (until " + format_time(*delay.until).substr(11, 8) + " UTC)" : "");
}

Json loss_json(const LossOutlook& loss) {
    return {{"lost", loss.lost.str()},
            {"primary", JsonFields::bare(loss.primary)},
            {"outage_ms", JsonFields::bare(loss.outage)},
            {"reasons", JsonFields::told(loss.reasons)}};
}

Guarantee present_guarantee(const Observation& primary, const View& view, const Policy& policy) {
    Guarantee guarantee;
    guarantee.losses = failover::all_outlooks(view, policy);
    guarantee.sites = failover::site_outlooks(view, policy);
    guarantee.tolerated_failures = failover::present_tolerance(guarantee.losses, view, policy);
    const auto loss = present_loss_clause(primary, view, policy);
    guarantee.lossless = loss == no_commit_lost;

    auto& text = guarantee.text;
    text = present_tolerance_clause(guarantee, view, policy) + site_clauses(guarantee, policy) + "; " + loss + "; ";

    const auto of_primary = failover::outlook_without(primary.node, view, policy);
    if (would_promote(of_primary)) {
        const auto status = failover::word_of(*of_primary.election->winner, view, policy);
        guarantee.failover_after = failover_delay(policy, status && status->promises);
        text += of_primary.primary ? failover_clause(policy, of_primary.outage) : "commits wait after a failover";
        guarantee.outage = of_primary.outage;
        guarantee.delays = of_primary.delays;
        for (const auto& delay : guarantee.delays) {
            *guarantee.failover_after += delay.added;
            if (guarantee.outage) text += delay_clause(delay);
        }
        if (failover::is_strict_without_promises(view, policy))
            text += "; without promises, a second fault can need the operator";
    } else if (!fails_over_automatically(policy)) {
        text += "no automatic failover";
    } else {
        const bool is_paused = std::ranges::contains(of_primary.reasons, Rule::paused, &Reason::rule);
        text += is_paused ? "no failover until pgcm resume" : "no failover to rely on";
    }

    const auto voters = view.voters();
    const auto failed = std::ssize(voters) - std::ranges::count(voters, Reach::accepting, &Observation::reach);
    if (failed > 0) text += "; unreachable already: " + std::to_string(failed);
    return guarantee;
}

}  // namespace

Guarantee guarantee_of(const Policy& policy, int major_version) {
    if (policy.nodes.size() < 2) return single_node_guarantee();

    Guarantee guarantee;
    guarantee.tolerated_failures = failover::configured_tolerance(policy);
    // Its members may be on the nodes' hosts, which only a probe shows.
    if (std::ranges::contains(policy.witnesses, first_etcd_voter, &NodeName::str))
        guarantee.tolerated_failures =
            std::min(guarantee.tolerated_failures, std::max((static_cast<int>(policy.nodes.size()) - 1) / 2, 1));
    const auto loss = configured_loss_clause(policy);
    guarantee.lossless = loss == no_commit_lost;
    guarantee.text = tolerance_clause(policy, guarantee.tolerated_failures) + "; " + loss + "; ";
    if (!fails_over_automatically(policy)) {
        guarantee.text += "no automatic failover";
        return guarantee;
    }

    const bool by_promises = guarantee.lossless && major_version >= first_major_with_promises;
    guarantee.failover_after = failover_delay(policy, by_promises);
    guarantee.text += failover_clause(policy, failover::expected_failover(policy, by_promises, 0ms));
    return guarantee;
}

Guarantee guarantee_of(const Policy& policy, const View& view) {
    const auto serving = primaries_of(view);
    if (serving.empty() && is_shut_out(view, Verdict::no_primary))
        return {0, false, {}, "unknown, because a login failed"};
    if (serving.size() != 1)
        return {
            0, false, {}, serving.empty() ? "none while there is no primary" : "none while there are two primaries"};
    auto guarantee =
        policy.nodes.size() < 2 ? single_node_guarantee() : present_guarantee(*serving.front(), view, policy);
    guarantee.passive_sites = failover::site_lags(view, policy);
    for (const auto& lag : guarantee.passive_sites) guarantee.text += takeover_clause(lag);
    return guarantee;
}

std::string guarantee_text(const Guarantee& guarantee, const Style& style) {
    return labelled("guarantee", Paint::dim, guarantee.text, style, "", 10);
}

std::string with_guarantee(std::string_view document, const Guarantee& guarantee, Layout layout) {
    auto json = read_ordered_json(document);
    json["guarantee"] = {{"tolerated_failures", guarantee.tolerated_failures},
                         {"lossless", guarantee.lossless},
                         {"failover_after_ms", JsonFields::bare(guarantee.failover_after)},
                         {"text", guarantee.text}};
    for (const auto& loss : guarantee.losses) json["guarantee"]["losses"].push_back(loss_json(loss));
    for (const auto& [site, loss] : guarantee.sites) {
        Json entry{{"site", site}};
        entry.update(loss_json(loss));
        entry.erase("lost");
        json["guarantee"]["sites"].push_back(std::move(entry));
    }
    for (const auto& [site, streams, bytes, time] : guarantee.passive_sites)
        json["guarantee"]["passive_sites"].push_back({{"site", site},
                                                      {"streaming", streams},
                                                      {"lag_bytes", JsonFields::bare(bytes)},
                                                      {"lag_ms", JsonFields::bare(time)}});
    for (const auto& [cause, added, until] : guarantee.delays)
        json["guarantee"]["delays"].push_back(
            {{"cause", name_of(cause)}, {"added_ms", added.count()}, {"until", JsonFields::bare(until)}});
    return print(json, layout);
}

std::string outlook_text(const LossOutlook& outlook, const Style& style) {
    std::string outcome = "writes may not resume without the operator";
    if (outlook.primary) {
        outcome = printable(outlook.primary->str()) + (outlook.election ? " takes over" : " stays the primary");
        if (!outlook.outage)
            outcome += "; writes can stop for minutes";
        else if (*outlook.outage > 0ms)
            outcome += "; writes stop for about " + duration(*outlook.outage);
        else
            outcome += "; writes continue";
    }

    auto text = labelled("without", outlook.primary ? Paint::good : Paint::bad,
                         printable(outlook.lost.str()) + ": " + outcome, style);
    for (const auto& reason : outlook.reasons)
        text += labelled(&reason == &outlook.reasons.front() ? "because" : "", Paint::dim, words(reason), style);
    return outlook.election ? text + "\n" + candidates_table(*outlook.election, style) : text;
}

std::string outlook_json(const LossOutlook& outlook, Layout layout) {
    auto election = outlook.election.value_or(Election{outlook.primary, {}, {}, {}});
    if (!outlook.primary) election.winner.reset();

    auto json = read_ordered_json(election_json(election, Layout::line));
    json["loss"] = loss_json(outlook);
    return print(json, layout);
}

}  // namespace pgcm::output
