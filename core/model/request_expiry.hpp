#pragma once
// A request for a rebuild or a restart expires, so that it cannot surprise anybody days later.
#include "model/view.hpp"

namespace pgcm {

// Until its agent begins. It also covers the difference between the clocks of two hosts.
inline constexpr milliseconds request_lifetime = std::chrono::minutes{15};

inline bool is_being_cloned(const NodeName& node, const View& view) {
    return std::ranges::any_of(view.servers(),
                               [&](const Observation* server) { return has_session(*server, clone_session(node)); });
}

// Whether it is to be heeded at the moment of the view: it has not expired, or its agent has begun.
inline bool stands(const RebuildRequest& request, const View& view) {
    // A failover has come first.
    const auto* node = view.find(request.node);
    if (!request.restarts && node != nullptr && accepts_as(Role::primary, *node)) return false;

    if (view.taken_at < request.at + request_lifetime) return true;
    const bool was_interrupted = view.local == request.node && view.operation && view.operation->step != failed_step;
    return !request.restarts && (was_interrupted || is_being_cloned(request.node, view));
}

}  // namespace pgcm
