#include "failover/sites.hpp"

#include <algorithm>
#include <tuple>

#include "failover/decide.hpp"
#include "failover/decision_context.hpp"
#include "failover/manual_checks.hpp"
#include "failover/membership/recovery.hpp"
#include "failover/promises.hpp"
#include "failover/rules.hpp"
#include "failover/sync_names.hpp"
#include "model/agent_status.hpp"
#include "model/status_text.hpp"

namespace pgcm::failover {
namespace {

Term last_term_of(const Observation& node) {
    return node.mark.value_or(PromotionMark{}).term;
}

// A primary that somebody has started at the boot proves nothing without its votes.
bool sees_leader(const View& view, const Policy& policy) {
    if (view.lease && std::max(view.lease->valid_until, view.lease->withheld_until) > view.at) return true;

    const auto serving = primaries(view, cluster_system(view));
    if (serving.size() != 1) return false;
    return policy.quorum == Quorum::any || lease_holder(view, policy) == serving.front()->node;
}

// Its server is down until a primary repairs it, so waiting for its answer would never end.
bool awaits_repair(const Observation& node, const View& view) {
    const auto messages = status_messages(node.node, view);
    const auto tells = [](std::string_view message) { return read_word(word_in(message), {}).repairing; };
    return node.reach == Reach::refused && !messages.empty() && std::ranges::all_of(messages, tells);
}

// `pgcm recover` opens its session before it looks for those of the lost agents. So either that command sees the
// session of this probe, which outlasts the time for which the answer counts, or this probe shows the command.
bool shows_no_takeover(const Observation& node, const View& view, const Policy& policy) {
    const bool is_recent = view.at <= node.asked_at + 2 * (policy.scan_period + policy.probe_timeout);
    const auto knows_recovery = [&](std::string_view message) {
        return recovered_between(policy.members.term, members_in(message).term);
    };
    const bool is_free_standby = accepts_as(Role::standby, node) && !other_system(node, cluster_system(view)) &&
                                 !has_session(node, std::string{recovery_session});
    return is_recent && (is_free_standby || awaits_repair(node, view)) &&
           std::ranges::none_of(status_messages(node.node, view), knows_recovery);
}

bool has_seen_recover(const Observation& node, const View& view) {
    const auto tells = [](std::string_view message) { return read_word(word_in(message), {}).promoting; };
    return std::ranges::any_of(status_messages(node.node, view), tells);
}

// A majority has a node in common with each takeover by half of the site or more. But after a `pgcm recover` that was
// cut off, any node that does not answer may have been promoted.
bool rules_out_takeover(const std::string& site, const View& view, const Policy& policy) {
    int nodes = 0, answers = 0;
    bool needs_all = false;
    for (const auto* node : view.servers()) {
        const auto& member = *policy.find(node->node);
        if (member.site != site || member.delay > 0ms) continue;
        if (accepts_as(Role::primary, *node)) return false;
        nodes += 1;
        answers += shows_no_takeover(*node, view, policy) ? 1 : 0;
        needs_all = needs_all || has_seen_recover(*node, view);
    }
    return answers == nodes || (!needs_all && answers > nodes / 2);
}

bool is_left_behind(const Observation& node, const Observation& primary, const Policy& policy) {
    return accepts_as(Role::standby, node) && node.detached && !other_system(node, primary.system_identifier) &&
           predates_takeover(node, primary, policy);
}

// `later` has all WAL of `earlier`, and then a timeline whose marker has not reached it.
bool continues(const Observation& later, const Observation& earlier) {
    return term_of(earlier) && later.mark == earlier.mark && later.timeline > earlier.timeline &&
           position(later) >= position(earlier) && diverged(earlier, later) == false;
}

// Only detached standbys compare themselves. Their positions stay, so no two of them give way to each other. Nobody
// relies on an active node, which commits may need.
const Observation* holder_of_same_commits(const DecisionContext& context, const Observation& primary) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (!accepts_as(Role::standby, local) || !local.detached || !position(local)) return nullptr;

    for (const auto* other : view.servers()) {
        if (!policy.is_passive(other->node) || !position(*other) || !is_left_behind(*other, primary, policy)) continue;

        // A strict primary of a later term was elected with all commits that had been acknowledged.
        if (policy.sync_strict && last_term_of(*other) > last_term_of(local) && term_of(local)) return other;
        const bool has_same_history = other->timeline == local.timeline && other->mark == local.mark;
        const auto rank = [&](const Observation& node) {
            return std::tuple{position(node), context.policy.is_passive(node.node), node.node};
        };
        if (has_same_history && rank(*other) > rank(local)) return other;
        if (continues(*other, local)) return other;
    }
    return nullptr;
}

bool is_needed_for_commits(const DecisionContext& context, const Observation& primary) {
    const auto can_confirm = [&](const Observation& node) {
        return may_be_waited_for(node.node, primary.node, context.policy) && streams(node, primary, context.policy);
    };
    return context.policy.sync_strict && may_be_waited_for(context.local.node, primary.node, context.policy) &&
           std::ranges::count_if(context.view.nodes, can_confirm) < context.policy.synchronous_standbys();
}

}  // namespace

void track_sites(State& state, const View& view, const Policy& policy) {
    if (!policy.has_passive_members()) {
        state.leader_seen_at.reset();
        state.predates_recovery = state.has_lost_commits = false;
        return;
    }

    if (view.lease && view.lease->slept)
        state.leader_seen_at.reset();
    else if (sees_leader(view, policy))
        state.leader_seen_at = view.at;

    if (const auto* local = view.local_node(); local != nullptr && local->reach == Reach::accepting)
        state.predates_recovery = recovered_between(last_term_of(*local), policy.members.term);
    if (!state.predates_recovery) state.has_lost_commits = false;
}

std::optional<std::string> site_in_doubt(const View& view, const Policy& policy) {
    const auto* local = view.local ? policy.find(*view.local) : nullptr;
    for (const auto& member : policy.site_members) {
        const bool is_other_site = local != nullptr && member.site != local->site;
        if (member.is_passive && is_other_site && !rules_out_takeover(member.site, view, policy)) return member.site;
    }
    return std::nullopt;
}

bool knows_site_is_active(const View& view, const State& state, const Policy& policy) {
    if (!policy.has_passive_members()) return false;

    const auto known_at = std::max(state.leader_seen_at, view.host ? view.host->site_confirmed_at : std::nullopt);
    // An election must fit into this time, or an ordinary failover would wait for the other site.
    const auto validity = std::max(policy.primary_start_timeout, policy.failover_after + 3 * policy.lease_ttl);
    return (known_at && view.at < *known_at + validity) || !site_in_doubt(view, policy);
}

std::optional<std::string> awaited_site(const View& view, const State& state, const Policy& policy) {
    if (!policy.awaits_passive_site || knows_site_is_active(view, state, policy)) return std::nullopt;

    auto site = site_in_doubt(view, policy);
    const auto vouches = [&](const NodePolicy& node) {
        return node.name != view.local && word_of(node.name, view, policy).value_or(Word{}).site_is_active;
    };
    return site && std::ranges::none_of(policy.nodes, vouches) ? site : std::nullopt;
}

bool waits_for_other_site(DecisionContext& context) {
    const auto site = awaited_site(context.view, context.state, context.policy);
    if (site) context.say(Rule::site_awaited, context.local.node, {{"site", *site}});
    return site.has_value();
}

std::optional<Edition> reported_takeover(Edition known, const View& view, const Policy& policy) {
    if (!policy.has_passive_members()) return std::nullopt;

    const auto own_session = agent_session(*view.local);
    const auto system = cluster_system(view);
    for (const auto& server : view.nodes) {
        if (server.reach != Reach::accepting || other_system(server, system)) continue;
        for (const auto& [session, message] : server.rules) {
            if (session == own_session) continue;
            const auto above = status_text::read_number<Term>(status_value(message, "above")).value_or(0);
            const auto term = std::max(members_in(message).term, above);
            if (recovered_between(known.term, term)) return Edition{term, 1};
        }
    }
    return std::nullopt;
}

bool predates_takeover(const Observation& node, const Observation& primary, const Policy& policy) {
    return policy.has_passive_members() && recovered_between(last_term_of(node), last_term_of(primary));
}

bool may_keep_lost_commits(const Observation& node, const View& view, const Policy& policy) {
    const auto serving = primaries(view, cluster_system(view));
    return serving.size() == 1 && is_left_behind(node, *serving.front(), policy) &&
           diverged(node, *serving.front()).value_or(true);
}

bool leaves_lost_site(const DecisionContext& context, const Observation& primary) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const auto* upstream = upstream_of(local, policy);
    if (!state.predates_recovery || upstream == nullptr || !policy.is_passive(upstream->name)) return false;

    const auto holder = local.vote.value_or(Vote{}).holder;
    return term_of(primary) == policy.members.term && (!holder || holder == primary.node);
}

void keep_lost_commits(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    auto& actions = context.decision.actions;
    const auto rejoin = std::ranges::find(actions, ActionKind::rejoin, &Action::kind);
    if (!state.predates_recovery || rejoin == actions.end()) return;
    if (view.host && view.host->rewinding) return;  // the data is gone already

    if (!state.has_lost_commits) {
        rejoin->value = unless_it_has_commits;
        return;
    }
    const auto& primary = *view.find(*rejoin->node);
    const auto* holder = holder_of_same_commits(context, primary);
    if (holder != nullptr || is_needed_for_commits(context, primary)) {
        if (holder != nullptr) context.say(Rule::commits_kept, holder->node);
        rejoin->value = lost_conflict;
        return;
    }

    // As a standby without an upstream it shows its position, and the operator can read the rows.
    actions.erase(rejoin);
    context.decision.says.repairing = false;
    context.say(Rule::commits_kept, local.node);
    if (local.upstream)
        context.act(ActionKind::detach, local.node);
    else if (local.reach != Reach::accepting && view.host && view.host->process == Process::stopped)
        context.act(ActionKind::start_as_standby, local.node);
}

}  // namespace pgcm::failover
