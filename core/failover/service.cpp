#include "failover/service.hpp"

#include <algorithm>
#include <array>
#include "failover/decide.hpp"
#include "failover/decision_context.hpp"
#include "failover/elect.hpp"
#include "failover/manual_checks.hpp"
#include "failover/promises.hpp"
#include "failover/sickness.hpp"
#include "failover/sync_names.hpp"

namespace pgcm::failover {
namespace {

constexpr milliseconds error_timeout = 10s;
// A fault may replicate, and would then bring down one node after the other.
constexpr auto remedy_period = 1h;

constexpr auto excepted_sqlstates = std::to_array<std::string_view>({
    "53300",  // a connection storm
    "55",     // a lock queue, or a database that is closed on purpose
    "40",     // a deadlock, or a conflict with recovery
    "54000",  // the transaction ID limit
    "25006",  // default_transaction_read_only
    "57",     // a start, a shutdown or a cancellation
    "28",     // pgcm's own login
});
// Errors of the agent's side, which have no SQLSTATE.
constexpr auto excepted_messages =
    std::to_array<std::string_view>({"password", "authentication", "SSL", "certificate", "key file", "GSS", "pooler",
                                     "create socket", "Permission denied", "parse"});

// Only this failover is both fast and without loss.
bool prefers_failover(const DecisionContext& context) {
    return context.state.by_promises && context.policy.on_crash != OnCrash::restart;
}

BootTime overdue_at(const DecisionContext& context, const ServiceFault& fault) {
    const auto& [view, state, policy, local, serving, decision] = context;
    auto timeout = !fault.is_silent && policy.has_default_sick_after ? error_timeout : policy.sick_after;
    if (local.reach != Reach::accepting && !policy.has_default_start_timeout)
        timeout = std::max(timeout, policy.primary_start_timeout);

    // An error that survives a restart gets no new time.
    const auto started_at = fault.is_silent ? state.local_started_at : std::nullopt;
    return *std::max({state.failing_since, state.committed_at, started_at}) + timeout;
}

// Without promises, one that does not stream may lack many commits.
bool is_working_standby(const Observation& node, const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    return accepts_as(Role::standby, node) && word_of(node.node, view, policy) &&
           !reports_fault(node.node, view, policy) &&
           (state.by_promises || receives_from(node, *policy.find(local.node)));
}

// The standby that would be elected, if enough of them work for that and for its commits.
std::optional<NodeName> working_successor(const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (context.under_lease() && voters_in_reach_beside(view, local.node) < context.needed()) return std::nullopt;

    auto after = view;
    std::int64_t working = 0;
    for (auto& node : after.nodes) {
        if (is_working_standby(node, context))
            ++working;
        else
            node.reach = Reach::refused;
        node.asked_at = view.at;
    }
    if (counts_nodes(policy) && !policy.sync_adaptive) {
        const auto needed =
            std::max<std::int64_t>(promises_needed(view, state, policy), policy.synchronous_standbys() + 1);
        if (working < needed) return std::nullopt;
    }
    return elect(after, state, policy).winner;
}

// It ends the sessions that still work, and a recovery would begin again.
bool may_restart_help(const DecisionContext& context, const ServiceFault& fault) {
    const auto fails_too = [&](const Observation& node) {
        return node.node != context.local.node && reports_fault(node.node, context.view, context.policy);
    };
    return fault.sqlstate != cannot_connect_now && !cannot_write(context.view) &&
           std::ranges::none_of(context.view.nodes, fails_too);
}

// A server that does not answer may not stop either, so its votes are released at once.
void step_down(DecisionContext& context, const ServiceFault& fault, const NodeName& successor) {
    if (!fault.is_silent) return context.act(ActionKind::give_way, successor);

    context.act(ActionKind::fence, context.local.node);
    wish(context, LeaseWishKind::none);
    context.decision.fence_at = context.view.at;
}

// Commits wait for a standby that has all that was sent to it, so the fault is the sender's. Or they wait for nobody,
// because the checkpointer has not released them (FACTS.md 61).
std::optional<ServiceFault> waiting_commits_fault(const Observation& local, const View& view) {
    constexpr milliseconds patience = 5s;
    if (local.synchronous_standby_names == "" && local.commit_wait >= 2 * patience)
        return ServiceFault{local.asked_at - 2 * patience, true, "",
                            "its checkpointer does not release waiting commits"};
    if (!local.replicas || local.commit_wait < patience) return std::nullopt;

    for (const auto& node : view.nodes) {
        const auto sender = std::ranges::find(*local.replicas, application_name(node.node), &Replica::application_name);
        if (sender == local.replicas->end() || !sender->sent || sender->sync_state == "async") continue;
        const bool is_starved = node.wal_receiver && node.wal_receiver->message_age >= patience;
        if (is_starved && node.received >= sender->sent && sender->sent < local.written)
            return ServiceFault{local.asked_at - patience, true, "",
                                "its WAL sender for " + node.node.str() + " sends nothing"};
    }
    return std::nullopt;
}

void track_commits(State& state, const View& view) {
    if (!needs_commit_evidence(state)) {
        state.last_commit = 0;
        state.committed_at.reset();
        return;
    }
    const auto before = state.last_commit;
    for (const auto& node : view.nodes) state.last_commit = std::max(state.last_commit, node.last_commit);
    // Those that wait are committed, but not acknowledged.
    if (before != 0 && state.last_commit > before && !waiting_commits_fault(*view.local_node(), view))
        state.committed_at = view.at;
}

void track_remedies(Remedies& known, const View& view, const Policy& policy) {
    // A clock may be wrong, or have been set back.
    const auto if_recent = [&](const std::optional<WallTime>& time) {
        return time && std::chrono::abs(view.taken_at - *time) < remedy_period ? time : std::nullopt;
    };
    for (const auto& node : view.nodes) {
        const auto told = word_of(node.node, view, policy).value_or(Word{}).remedies;
        known = {std::max(if_recent(known.restart), if_recent(told.restart)),
                 std::max(if_recent(known.failover), if_recent(told.failover))};
    }
}

}  // namespace

bool is_server_fault(std::string_view sqlstate, std::string_view message) {
    // pgcm's own privileges. But with a path it is the kernel that denies access, in whatever language.
    if (sqlstate == "42501") return message.contains('/');
    if (!sqlstate.empty())
        return std::ranges::none_of(excepted_sqlstates,
                                    [&](std::string_view code) { return sqlstate.starts_with(code); });
    if (message.empty()) return false;
    // libpq hides the postmaster's message if that comes in the place of the TLS handshake.
    const auto mentions = [&](std::string_view words) { return message.contains(words); };
    return mentions("error response during") || std::ranges::none_of(excepted_messages, mentions);
}

std::optional<ServiceFault> service_fault(const View& view) {
    const auto* local = view.local_node();
    if (local == nullptr || !view.host) return std::nullopt;

    auto fault = view.host->service_fault ? view.host->service_fault : waiting_commits_fault(*local, view);
    if (local->reach != Reach::accepting) {
        if (view.host->process != Process::running) return std::nullopt;
        const bool is_silent = local->reach != Reach::rejecting || local->sqlstate == cannot_connect_now;
        fault = {local->asked_at, is_silent, local->sqlstate, local->message};
    }
    return fault && (fault->is_silent || is_server_fault(fault->sqlstate, fault->message)) ? fault : std::nullopt;
}

bool shows_damage(const View& view) {
    const auto fault = service_fault(view);
    if (!fault || fault->is_silent) return false;
    return !fault->sqlstate.empty() && !fault->sqlstate.starts_with("53") && fault->sqlstate != "42501";
}

bool is_agent_locked_out(const View& view) {
    if (!view.host || !view.host->service_fault || service_fault(view)) return false;
    const auto& fault = *view.host->service_fault;
    // A role at its connection limit, no right to connect, and a closed database share their codes with other errors.
    const auto is_mentioned = [&](std::string_view words) { return fault.message.contains(words); };
    constexpr std::array refusals{"connections for role", "denied for database", "not currently accepting connections"};
    return fault.sqlstate.empty() || fault.sqlstate.starts_with("28") || std::ranges::any_of(refusals, is_mentioned);
}

bool reports_fault(const NodeName& node, const View& view, const Policy& policy) {
    constexpr std::array faults{Sickness::disk_hangs, Sickness::disk_unwritable, Sickness::no_login,
                                Sickness::not_serving};
    return std::ranges::contains(faults, word_of(node, view, policy).value_or(Word{}).sick);
}

milliseconds failed_start_timeout(const Policy& policy) {
    return policy.has_default_start_timeout ? error_timeout : policy.primary_start_timeout;
}

bool needs_commit_evidence(const State& state) {
    return state.serving_since && (state.failing_since || state.sick_since);
}

void track_service(State& state, const View& view, const Policy& policy) {
    const auto* local = view.local_node();
    if (local == nullptr) return;

    // A server that is stopped or starts has not shown that it works.
    const bool is_excepted = local->reach == Reach::rejecting && local->sqlstate != cannot_connect_now &&
                             !is_server_fault(local->sqlstate, local->message);
    if (const auto fault = service_fault(view))
        state.failing_since = state.failing_since.value_or(fault->since);
    else if (local->reach == Reach::accepting || is_excepted)
        state.failing_since.reset();
    track_commits(state, view);
    track_remedies(state.remedies, view, policy);
}

void record_remedy(State& state, const View& view, const Decision& decision) {
    const bool is_for_fault = std::ranges::any_of(
        decision.reasons, [](const Reason& reason) { return reason.rule == Rule::not_serving && reason.node; });
    if (!is_for_fault || !state.serving_since) return;

    const auto kind = decision.actions.front().kind;
    const WallTime now = std::chrono::floor<std::chrono::seconds>(view.taken_at);
    if (kind == ActionKind::stop) state.remedies.restart = now;
    if (kind == ActionKind::give_way || kind == ActionKind::fence) state.gave_way = state.remedies.failover = now;
}

std::optional<ServiceFault> overdue_fault(DecisionContext& context) {
    auto fault = service_fault(context.view);
    if (!fault || !context.state.failing_since) return std::nullopt;

    Facts facts{{"message", fault->message}};
    if (!fault->sqlstate.empty()) facts.push_back({"sqlstate", fault->sqlstate});
    if (const auto until = overdue_at(context, *fault); context.view.at < until) {
        // A server that is down has reasons of its own.
        if (context.local.reach == Reach::accepting) context.wait(Rule::not_serving, until, std::move(facts));
        return std::nullopt;
    }
    context.say(Rule::not_serving, context.local.node, std::move(facts));
    return fault;
}

void remedy_failing_primary(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (!state.serving_since || !policy.managed || policy.mode == FailoverMode::manual) return;
    // Where a failover may lose commits, a sick primary shuts down in order, and a recovery is worth waiting for.
    if ((local.sqlstate == login_unanswered || local.sqlstate == cannot_connect_now) && !prefers_failover(context))
        return;
    const auto fault = overdue_fault(context);
    if (!fault) return;

    const auto successor = state.remedies.failover ? std::nullopt : working_successor(context);
    const bool may_restart = !state.remedies.restart && may_restart_help(context, *fault);
    if (successor && (prefers_failover(context) || !may_restart))
        step_down(context, *fault, *successor);
    else if (may_restart)
        context.act(ActionKind::stop, local.node);
    else
        context.say(Rule::remedies_spent, local.node);
}

}  // namespace pgcm::failover
