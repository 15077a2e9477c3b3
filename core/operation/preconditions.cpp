#include "operation/preconditions.hpp"

#include <fmt/format.h>

#include "failover/alerts.hpp"
#include "failover/sync_names.hpp"
#include "model/login.hpp"
#include "model/request_expiry.hpp"
#include "model/unfinished_operation.hpp"
#include "operation/record.hpp"
#include "output/words.hpp"

namespace pgcm::operation {

std::string told(const Reason& reason) {
    return fmt::format("{} ({})", output::words(reason), name_of(reason.rule));
}

std::string told(const Reasons& reasons) {
    std::string text;
    for (const auto& reason : reasons) text += (text.empty() ? "" : "; ") + told(reason);
    return text;
}

std::unexpected<Error> many_primaries() {
    return fail(ErrorCode::refused, "more than one node is primary (many_primaries)",
                "run `pgcm status`, then `pgcm demote` on each extra primary");
}

std::unexpected<Error> no_primary(const View& view, std::string hint) {
    if (auto error = failed_login(view)) return fail(std::move(*error));
    // Neither new addresses nor a recovery help while an operation holds the agents.
    const auto unfinished = unfinished_operation(view);
    if (unfinished && (view.planned || std::ranges::contains(unfinished->facts, "abandon", &Fact::key))) {
        hint = output::words(*unfinished);
    } else if (!failover::majority_responds(view)) {
        if (const auto* local = view.local_node(); local != nullptr && local->reach == Reach::accepting)
            hint += "; if the hosts have new addresses, run `pgcm alter --addresses NODE=HOST...` on each";
        hint += "; if the unreachable hosts are lost for good, run `pgcm recover`";
    }
    return fail(ErrorCode::refused, "no primary accepts connections (no_primary)", std::move(hint));
}

std::optional<Error> failed_login(const View& view) {
    const auto node = std::ranges::find_if(view.nodes, rejects_login);
    if (node == view.nodes.end() || !primaries(view, cluster_system(view)).empty()) return std::nullopt;
    return Error{
        ErrorCode::refused,
        fmt::format("could not log in to {}: {}; the primary is unknown (no_primary)", node->node.str(), node->message),
        "sudo pgcm config check"};
}

Result<const Observation*> require_primary(const View& view, std::string hint) {
    const auto serving = primaries(view, cluster_system(view));
    if (serving.size() > 1) return many_primaries();
    if (serving.empty()) return no_primary(view, std::move(hint));
    return serving.front();
}

Result<void> check_members_are_known(const View& view, const Policy& policy) {
    const auto* local = view.local_node();
    if (local == nullptr || !failover::has_lost_membership(*local, policy)) return {};
    return fail(ErrorCode::refused, "this host's members.json is missing, so the other nodes are not known",
                "the agent restores it: sudo systemctl restart pgcm-watch");
}

Result<void> check_agent_can_act(const View& view, const NodeName& node) {
    if (const auto pause = pause_of(view); pause && holds(*pause, view))
        return fail(ErrorCode::refused, "the cluster is paused (paused)", "pgcm resume");

    // An agent may not have reconnected yet to a server that was just restarted.
    const auto has_agent = [&](const Observation* server) { return has_session(*server, agent_session(node)); };
    if (std::ranges::any_of(view.servers(), has_agent)) return {};
    return fail(ErrorCode::refused, "the agent of " + node.str() + " is not running (agent_missing)",
                "on its host: sudo systemctl start pgcm-watch");
}

Result<void> check_no_operation(const View& view) {
    // During an upgrade, the nodes' system identifiers differ.
    for (const auto* primary : primaries(view, std::nullopt)) {
        const auto& planned = primary->planned;
        if (!planned || view.taken_at < planned->not_before.value_or(view.taken_at)) continue;
        // The last step of an upgrade may take hours, and nothing depends on it.
        if (planned->step != name_of(PlannedStepKind::analyze)) return other_operation(planned->title, planned->by);
    }
    return {};
}

Result<void> check_no_switchover(const View& view) {
    for (const auto* primary : primaries(view, cluster_system(view))) {
        const auto& request = primary->switchover;
        if (request && request->timeline == primary->timeline && stands(*request, view))
            return fail(ErrorCode::refused,
                        fmt::format("a switchover to {} is under way, asked by {}", request->to.str(), request->by),
                        "retry when it has finished");
    }
    return {};
}

Result<void> check_no_rebuild(const View& view) {
    for (const auto* primary : primaries(view, cluster_system(view))) {
        // A request that no agent works on gives way to a new one.
        const auto& request = primary->rebuild;
        if (request && stands(*request, view) && has_session(*primary, agent_session(request->node)))
            return fail(ErrorCode::refused,
                        fmt::format("{} is being {} already, asked by {}", request->node.str(),
                                    request->restarts ? "restarted" : "rebuilt", request->by),
                        "retry when it has finished");
    }
    return {};
}

std::unexpected<Error> other_operation(const std::string& title, const std::string& by) {
    return fail(ErrorCode::busy, fmt::format("another operation is planned or in progress: {}, by {}", title, by),
                "pgcm operation --wait; any but an upgrade or a restore can be cancelled with --cancel");
}

}  // namespace pgcm::operation
