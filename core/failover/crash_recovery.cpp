#include "failover/crash_recovery.hpp"

#include <algorithm>

#include "failover/promises.hpp"
#include "model/decision.hpp"

namespace pgcm::failover {
namespace {

// Replaying this takes about as long as a failover. It is more than one segment, which may be empty after a switch.
constexpr std::uint64_t short_recovery_bytes = 20ULL << 20;

bool is_recovery_long(const View& view) {
    if (!view.host || !view.host->redo) return false;

    Lsn end;
    for (const auto& node : view.nodes) end = std::max(end, position(node).value_or(Lsn{}));
    return bytes_between(*view.host->redo, end) > short_recovery_bytes;
}

// Without the local node, enough standbys are left for an election and then for a commit. One that has not replayed up
// to `replayed` would need longer than the recovery.
bool are_standbys_ready(const View& view, const State& state, const Policy& policy, Lsn replayed) {
    const auto ready = std::ranges::count_if(view.nodes, [&](const Observation& node) {
        const auto status = word_of(node.node, view, policy);
        const bool is_healthy = status && status->promises && status->sick == Sickness::none;
        return is_healthy && node.replayed >= replayed && policy.find(node.node)->synchronous;
    });
    if (policy.sync_adaptive) return ready > 0;  // the election checks the sync record
    return ready >= promises_needed(view, state, policy) && ready > policy.synchronous_standbys();
}

}  // namespace

bool restarts_after_crash(const View& view, const State& state, const Policy& policy) {
    if (policy.on_crash != OnCrash::automatic) return policy.on_crash == OnCrash::restart;

    // Only a failover by promises is both fast and without loss.
    if (!state.by_promises) return true;

    // A full disk or a broken configuration would fail each start until timing.primary_start_timeout.
    const bool start_has_failed = state.not_before.contains(std::string(name_of(ActionKind::start)));
    if (start_has_failed) return !are_standbys_ready(view, state, policy, Lsn{});
    return !is_recovery_long(view) || !are_standbys_ready(view, state, policy, *view.host->redo);
}

}  // namespace pgcm::failover
