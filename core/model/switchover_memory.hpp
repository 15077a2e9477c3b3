#pragma once
// Tells a switchover from a failover. The request may be gone when the new primary is first seen.
#include "model/view.hpp"

namespace pgcm {

class SwitchoverMemory {
  public:
    // To be called with each view.
    void observe(const View& view) {
        constexpr auto longest_handover = std::chrono::minutes{1};
        if (request_ && view.taken_at > request_->until + longest_handover) request_.reset();

        for (const auto& node : view.nodes) {
            const auto& request = node.switchover;
            if (!request) continue;
            // A server on a later timeline shows the request of a switchover that is over.
            if (stands(*request, view) && node.timeline == request->timeline) request_ = request;
            if (!request->declined.empty() && request_ && request->id == request_->id) request_.reset();
        }
    }

    // Whether this change of the primary was requested. A request counts once.
    bool take(const NodeName& from, const NodeName& to) {
        const auto request = std::exchange(request_, std::nullopt);
        return request && request->from == from && request->to == to;
    }

  private:
    std::optional<SwitchoverRequest> request_;
};

}  // namespace pgcm
