#include "commands/preconditions.hpp"

#include <fmt/format.h>

#include "commands/planned/record.hpp"
#include "model/request_expiry.hpp"

namespace pgcm::commands {

Result<const Observation*> require_primary(const View& view, std::string hint) {
    const auto serving = primaries(view, cluster_system(view));
    if (serving.size() > 1) return many_primaries();
    if (serving.empty()) return no_primary(view, std::move(hint));
    return serving.front();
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

tl::unexpected<Error> other_operation(const std::string& title, const std::string& by) {
    return fail(ErrorCode::busy, fmt::format("another operation is planned or in progress: {}, by {}", title, by),
                "pgcm operation --wait, or pgcm operation --cancel");
}

}  // namespace pgcm::commands
