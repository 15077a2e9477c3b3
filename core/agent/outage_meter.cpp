#include "agent/outage_meter.hpp"

#include <algorithm>

#include "model/sync_set.hpp"

namespace pgcm::agent {
namespace {

bool can_commit(const Observation& primary) {
    const auto required = read_sync_names(primary.synchronous_standby_names.value_or(""));
    if (!required || !primary.replicas) return true;
    // The states are empty for a role without pg_monitor.
    const auto confirms = [](const Replica& replica) {
        return replica.state.value_or("streaming") == "streaming" && replica.sync_state != "async";
    };
    return std::ranges::count_if(*primary.replicas, confirms) >= required->count;
}

}  // namespace

std::optional<Outage> OutageMeter::observe(const View& view, const State& state) {
    requests_.observe(view);
    const auto serving = primaries(view, cluster_system(view, state.system_identifier));
    const bool commits = serving.size() == 1 && can_commit(*serving.front());
    const bool has_just_stopped = std::exchange(could_commit_, commits) && !commits;

    if (serving.empty() && !lost_primary_) {
        lost_primary_ = state.last_primary;
        // The last good probe may be a scan_period old. A server that ends closes its sessions, and a heartbeat is sent
        // much more often, so in both cases the probe that failed began with the outage.
        const auto* lost = lost_primary_ ? view.find(*lost_primary_) : nullptr;
        const bool has_ended = lost != nullptr && (lost->reach == Reach::refused || lost->reach == Reach::rejecting);
        if (has_just_stopped && lost != nullptr && (has_ended || state.by_promises)) committed_at_ = lost->asked_at;
    }
    if (!commits) return std::nullopt;

    const auto& primary = *serving.front();
    const auto began = std::exchange(committed_at_, primary.asked_at - primary.commit_wait.value_or(0ms));
    const auto lost = std::exchange(lost_primary_, std::nullopt);
    if (!lost) return std::nullopt;

    Outage outage{*lost, primary.node, std::nullopt, requests_.take(*lost, primary.node)};
    if (began) outage.duration = std::max(to_ms(primary.asked_at - *began), 0ms);
    return outage;
}

}  // namespace pgcm::agent
