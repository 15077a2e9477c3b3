#include "failover/decide.hpp"

#include "failover/adoption.hpp"
#include "failover/conflict.hpp"
#include "failover/decision_context.hpp"
#include "failover/elect.hpp"
#include "failover/forgotten_promise.hpp"
#include "failover/manual_checks.hpp"
#include "failover/membership/members.hpp"
#include "failover/membership/recovery.hpp"
#include "failover/promises.hpp"
#include "failover/repair.hpp"
#include "failover/service.hpp"
#include "failover/sites.hpp"
#include "failover/sync_names.hpp"
#include "model/request_expiry.hpp"

namespace pgcm::failover {
namespace {

std::string list_of(const Reasons& reasons) {
    std::string names;
    for (const auto& reason : reasons) {
        names += (names.empty() ? "" : ", ") + std::string(name_of(reason.rule));
        if (reason.node) names += " " + reason.node->str();
    }
    return names;
}

bool is_copy(const DecisionContext& context) {
    return context.policy.find_copy(context.local.node) != nullptr;
}

// The command has found nothing against it, and what is seen here may be older than that.
bool may_be_outdated_by(const View& view, const SwitchoverRequest& asked) {
    const auto asked_at = view.at - (view.taken_at - asked.at);
    return std::ranges::any_of(view.nodes, [&](const Observation& node) { return node.asked_at < asked_at; });
}

void drop_waiting_actions(DecisionContext& context) {
    std::erase_if(context.decision.actions, [&](const Action& action) {
        return action.kind != ActionKind::fence && action.kind != ActionKind::switchover &&
               waits_after_failure(context, action.kind);
    });
}

// Applies a rule that goes before the usual ones. It displaces them only by an action that can begin now: a wait may
// last for minutes, and commits and the next failover depend on the usual rules.
bool preempts(void (*rule)(DecisionContext&), DecisionContext& context) {
    drop_waiting_actions(context);
    const auto earlier_actions = context.decision.actions.size();
    rule(context);
    drop_waiting_actions(context);
    return context.decision.actions.size() > earlier_actions;
}

// The local server, an accepting primary, is asked to hand over: begun, or answered.
void answer_switchover(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const auto& asked = local.switchover;
    if (serving.size() != 1 || !asked || !stands(*asked, view)) return;
    if (asked->from != local.node || asked->timeline != local.timeline) return;
    if (const auto& tried = state.tried; tried && tried->id == asked->id) {
        const std::string why = tried->why.empty() ? "it was interrupted" : tried->why;
        context.say(Rule::switchover_failed, asked->to, {{"message", why}});
        context.act(ActionKind::decline_switchover, asked->to, why);
        return;
    }
    context.say(Rule::switchover_asked, asked->to, {{"from", asked->from.str()}, {"by", asked->by}});
    auto against = against_switchover(view, state, policy, asked->to);
    // Without a look at its data directory the agent could not see that the server stopped, and where its WAL ends.
    const auto& host = view.host;
    if (!host || host->directory_role == DataDirectoryRole::empty || host->directory_role == DataDirectoryRole::unknown)
        against.push_back({Rule::local_unknown, local.node, {{"message", host ? host->message : ""}}});
    // One lost answer of the target is no reason to decline.
    const auto* target = view.find(asked->to);
    const bool is_late = target != nullptr && target->reach == Reach::silent && target->last_contact &&
                         view.at < *target->last_contact + 2 * (policy.scan_period + policy.probe_timeout);
    // The command has seen the copies of all logical slots; the last look here may be older. And this agent is about to
    // verify a new sync record. An agent that the command has seen may be reconnecting with a new membership.
    const bool is_recent = view.taken_at < asked->at + 2 * (policy.scan_period + policy.probe_timeout);
    const bool will_pass = std::ranges::all_of(against, [is_recent](const Reason& reason) {
        return reason.rule == Rule::slots_behind || reason.rule == Rule::sync_record_missing ||
               (reason.rule == Rule::agent_missing && is_recent);
    });
    if (!against.empty() && (is_late || will_pass || may_be_outdated_by(view, *asked))) {
        context.look_again(view.at + soon);
        for (auto& reason : against) context.decision.reasons.push_back(std::move(reason));
        return;
    }

    if (!against.empty()) {
        context.act(ActionKind::decline_switchover, asked->to, list_of(against));
        for (auto& reason : against) context.decision.reasons.push_back(std::move(reason));
    } else if (context.under_lease() && !has_lease(context)) {
        context.say(Rule::primary_without_lease, local.node);  // it may ripen before the request expires
    } else {
        context.act(ActionKind::switchover, asked->to, asked->id);
    }
}

// A person wants this standby to be copied anew, or this server to be restarted. The agent takes the request back.
void answer_rebuild(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (serving.size() != 1 || !policy.managed) return;
    const auto& asked = serving.front()->rebuild;
    if (!asked || asked->node != local.node || !stands(*asked, view)) return;
    const bool stopped = view.host && view.host->process == Process::stopped;
    // A damaged server may run and fail every login, or never end its start.
    const bool start_hangs = view.host && view.host->directory_role == DataDirectoryRole::standby &&
                             view.at >= context.down_since() + failed_start_timeout(policy);
    const bool is_damaged = (shows_damage(view) || start_hangs) && !state.serving_since;
    const bool fits =
        asked->restarts ? local.reach == Reach::accepting : accepts_as(Role::standby, local) || stopped || is_damaged;
    if (!fits) return;
    context.say(asked->restarts ? Rule::restart_asked : Rule::rebuild_asked, local.node, {{"by", asked->by}});
    // Only one at a time is asked for, so that nobody has to wait for a turn.
    if (local.role != Role::primary && !spares_vote(view, state, policy))
        context.say(Rule::vote_needed, local.node);
    else if (local.role == Role::primary && context.under_lease() && !has_lease(context))
        context.say(Rule::primary_without_lease, local.node);  // it could not start again as one
    else if (asked->restarts)
        context.act(ActionKind::restart, local.node);
    else
        context.act(ActionKind::rejoin, serving.front()->node, std::string(asked_anew));
}

void keep_sync_names(DecisionContext& context) {
    if (has_lost_membership(context.local, context.policy)) return;
    if (adapt_sync_names(context)) return;

    auto names = sync_names(context.local, context.view, context.state, context.policy);
    context.decision.reasons.push_back(std::move(names.reason));
    if (names.look_again_at) context.look_again(*names.look_again_at);
    if (names.change_to) context.act(ActionKind::set_sync_names, context.local.node, *names.change_to);
}

void decide_primary(DecisionContext& context) {
    if (resolve_conflict(context) == ConflictOutcome::step_down) return;
    if (context.serving.size() == 1) context.say(Rule::primary_healthy, context.local.node);
    if (preempts(give_way_if_sick, context)) return;
    provide_mark(context);
    const auto& pause = context.local.pause;
    if (pause && context.view.host && context.view.host->resumed == pause->since) {
        context.say(Rule::pause_ends, context.local.node, {{"by", pause->by}});
        context.act(ActionKind::end_pause, context.local.node);
    }
    if (preempts(answer_switchover, context)) return;
    keep_sync_names(context);
    keep_standby_slots(context);
}

// Nothing is started, stopped, promoted or pointed elsewhere; a lease in hand is renewed.
void decide_paused(DecisionContext& context, Reason pause) {
    context.decision.reasons.push_back(std::move(pause));
    if (is_copy(context)) return;
    if (context.local.reach != Reach::accepting) return keep_what_is_held(context);
    if (other_system(context.local, cluster_system(context.view, context.state.system_identifier))) return;
    if (context.local.role == Role::standby) {
        keep_standby_ready(context);
    } else if (!preempts(answer_switchover, context)) {
        keep_sync_names(context);
        keep_standby_slots(context);
    }
}

// The cluster was recovered without this node's knowledge. A lease or promises from other dropped hosts are void, so
// the node gives up its votes and does nothing until its agent has read the membership.
void yield_to_recovery(DecisionContext& context, Edition recovered) {
    context.say(Rule::members_changed, context.local.node, {{"members", to_string(recovered)}});
    context.decision.says.site_is_active = false;
    if (!context.state.serving_since || !context.policy.managed) return;

    context.act(ActionKind::fence, context.local.node);
    context.decision.fence_at = context.view.at;
}

// The rest of a site that was taken over must not elect a successor to the primary that is fenced here.
bool yields_to_recovery(DecisionContext& context) {
    const auto known = std::max(context.policy.members, context.local.members);
    const auto* survivor = recovery_after(known, context.view);
    const auto recovered =
        survivor != nullptr ? survivor->members : reported_takeover(known, context.view, context.policy);
    if (!recovered) return false;

    yield_to_recovery(context, *recovered);
    if (survivor != nullptr && context.policy.has_passive_members()) context.decision.says.above = recovered->term;
    return true;
}

}  // namespace

bool waits_after_failure(DecisionContext& context, ActionKind kind) {
    const std::string name{name_of(kind)};
    const auto at = context.state.not_before.find(name);
    if (at == context.state.not_before.end() || context.view.at >= at->second) return false;
    context.wait(Rule::retry_later, at->second, {{"action", name}});
    return true;
}

Decision decide(const View& view, const State& state, const Policy& policy) {
    const auto* local = view.local_node();
    if (local == nullptr) {
        Decision nothing;
        nothing.reasons.push_back({Rule::no_local_node, {}, {}});
        return nothing;
    }
    const auto system = cluster_system(view, state.system_identifier);
    DecisionContext context{view, state, policy, *local, leading(view, state, policy), {}};
    if (!is_copy(context)) {
        say_word(context);
        context.decision.says.site_is_active = knows_site_is_active(view, state, policy);
    } else if (policy.is_passive(local->node)) {
        // Beside a primary, the flag would keep the site's other nodes from their turn while this one's rejoin fails.
        context.decision.says.repairing =
            context.serving.empty() ? is_under_repair(view, state) : state.operation == name_of(ActionKind::rejoin);
    }
    if (yields_to_recovery(context)) return std::move(context.decision);
    if (fences(context)) return std::move(context.decision);
    if (state.operation) {
        context.say(Rule::operation_running, view.local, {{"operation", *state.operation}});
        wish_during(context, *state.operation);
        abandon_hopeless_rejoin(context);
        return std::move(context.decision);
    }
    // By the newer list others may make a majority. The agent is about to read it.
    if (const auto* newest = accepts_as(Role::standby, *local) ? newest_list(view, policy) : nullptr) {
        context.say(Rule::members_changed, view.local, {{"members", to_string(newest->members)}});
        keep_what_is_held(context);
        return std::move(context.decision);
    }
    if (const auto apart = accepts_as(Role::standby, *local) ? works_apart(view, policy) : std::nullopt) {
        context.say(Rule::members_differ, apart);
        keep_what_is_held(context);
        return std::move(context.decision);
    }
    if (auto pause = paused(view, state))
        decide_paused(context, std::move(*pause));
    else if (preempts(stop_stuck_server, context) || preempts(answer_rebuild, context) ||
             preempts(remedy_failing_primary, context) || preempts(repair_failing_standby, context))
        context.look_again(view.at + policy.scan_period);
    else if (local->reach != Reach::accepting)
        decide_down(context);
    else if (other_system(*local, system))
        context.say(Rule::system_differs, view.local, system_facts(*local->system_identifier, *system));
    else if (is_copy(context))
        (local->role == Role::primary ? decide_promoted_copy : decide_copy)(context);
    else
        (local->role == Role::primary ? decide_primary : decide_standby)(context);
    keep_lost_commits(context);
    keep_forgotten_promise(context);
    keep_tagged_promise(context);
    drop_waiting_actions(context);
    return std::move(context.decision);
}

}  // namespace pgcm::failover
