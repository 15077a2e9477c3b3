#include "failover/client_route.hpp"

#include <algorithm>

#include "failover/lease_validity.hpp"

namespace pgcm::failover {
namespace {

BootTime backed_at(const Observation& primary, const View& view, const Policy& policy) {
    std::vector<BootTime> times;
    for (const auto* voter : view.voters())
        if (voter->vote && voter->vote->holder == primary.node) times.push_back(voter->asked_at);
    std::ranges::sort(times, std::greater{});

    const auto needed = static_cast<std::size_t>(majority_of(policy.voters()));
    return times.size() >= needed ? times[needed - 1] : BootTime{};
}

BootTime all_seen_at(const View& view) {
    auto time = view.at;
    for (const auto& node : view.nodes)
        time = std::min(time, node.reach == Reach::accepting ? node.asked_at : BootTime{});
    return time;
}

}  // namespace

std::optional<ClientRoute> client_route(const View& view, const Policy& policy) {
    const auto serving = primaries(view, cluster_system(view));
    if (policy.quorum == Quorum::any) {
        if (serving.size() != 1) return std::nullopt;
        return ClientRoute{serving.front()->node, serving.front()->asked_at, all_seen_at(view)};
    }

    for (const auto* primary : serving)
        if (const auto at = backed_at(*primary, view, policy); at != BootTime{})
            return ClientRoute{primary->node, primary->asked_at, at};

    // The agent of a new primary knows of its lease before its probes show the votes.
    const auto* local = view.local_node();
    const bool has_lease = view.lease && is_valid(*view.lease, policy, view.at);
    if (has_lease && std::ranges::contains(serving, local)) return ClientRoute{local->node, local->asked_at, {}};
    return std::nullopt;
}

}  // namespace pgcm::failover
