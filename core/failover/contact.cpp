#include "failover/contact.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "failover/decision_context.hpp"
#include "failover/promises.hpp"
#include "failover/proxy_vote.hpp"
#include "model/agent_status.hpp"
#include "model/status_text.hpp"

namespace pgcm::failover {
namespace {

// For this long after a stall, it counts towards a longer wait for the primary.
constexpr auto stall_memory = 5min;
constexpr std::string_view slow_answers_key = "slow_answers";

bool is_silent(const Observation& node) {
    return node.reach == Reach::silent || node.reach == Reach::stalled;
}

void track_majority(State& state, const View& view, const Policy& policy) {
    const auto reachable = std::ranges::count_if(view.voters(), [&](const Observation* voter) {
        return voter->node == view.local || can_vote(*voter, view, policy);
    });
    const bool lacks_majority = policy.quorum == Quorum::majority && reachable < majority_of(policy.voters());

    if (lacks_majority && !state.no_majority_since) state.no_majority_since = view.at;
    if (!lacks_majority && std::exchange(state.no_majority_since, std::nullopt)) state.majority_back_at = view.at;
}

// When both the local server and another voter had last answered. A server that is stopped or restarts does not stall.
std::optional<BootTime> last_contact(const View& view, const Observation& local) {
    std::optional<BootTime> with_others;
    for (const auto* voter : view.voters())
        if (voter != &local) with_others = std::max(with_others, voter->last_contact);

    const bool is_down = local.reach == Reach::refused || local.reach == Reach::rejecting;
    return is_down ? with_others : std::min(with_others, local.last_contact);
}

void track_stalls(State& state, const View& view, const Policy& policy) {
    if (state.stalled_at && view.at >= *state.stalled_at + stall_memory) {
        state.stalled_at.reset();
        state.stalls = {};
    }

    const auto* local = view.local_node();
    const bool was_primary = local != nullptr && state.by_promises && state.last_primary == view.local;
    const auto contact = was_primary ? last_contact(view, *local) : std::nullopt;
    const auto before = std::exchange(state.in_contact_at, contact);
    if (!before || !contact) return;

    // A longer gap ends the lease, so waiting for the primary would not have kept it.
    const auto gap = to_ms(*contact - *before);
    if (gap <= policy.scan_period + policy.suspect_after || gap >= policy.lease_ttl) return;
    state.stalls = {state.stalls.count + 1, std::max(state.stalls.longest, gap)};
    state.stalled_at = view.at;
}

// How long a silent primary is waited for. One stall can happen anywhere, and must not slow down the next failover.
FailoverDelay stall_delay(const View& view, const Policy& policy, const State* of_local_agent) {
    Stalls all;
    FailoverDelay delay{DelayCause::stalls};
    for (const auto& node : view.nodes) {
        const auto word = word_of(node.node, view, policy).value_or(Word{});
        const auto& stalls =
            node.node == view.local && of_local_agent != nullptr ? of_local_agent->stalls : word.stalls;
        all = {all.count + stalls.count, std::max(all.longest, stalls.longest)};
        delay.until = std::max(delay.until, word.stalls_end);
    }
    if (all.count >= 2) delay.added = std::min(all.longest * 3 / 2, policy.lease_ttl);
    return delay;
}

FailoverDelay slow_answers_delay(const Observation& lost, const View& view) {
    FailoverDelay delay{DelayCause::slow_answers};
    for (const auto& node : view.nodes) {
        if (node.node == lost.node) continue;
        for (const auto message : status_messages(node.node, view)) {
            const auto [added, end] = status_text::halves(status_value(message, slow_answers_key), ':');
            const auto number = [](std::string_view text) {
                return status_text::read_number<std::uint32_t>(text).value_or(0);
            };
            delay.added = std::max(delay.added, milliseconds{number(added)});
            delay.until = std::max(delay.until.value_or(WallTime{}), WallTime{std::chrono::seconds{number(end)}});
        }
    }
    return delay;
}

}  // namespace

void track_contact(State& state, const View& view, const Policy& policy) {
    track_majority(state, view, policy);
    track_stalls(state, view, policy);
}

bool is_without_majority(const View& view, const State& state, const Policy& policy) {
    return state.no_majority_since && view.at >= *state.no_majority_since + policy.lease_ttl;
}

bool reports_no_majority(const Observation& node, const View& view, const Policy& policy) {
    return node.node != view.local && word_of(node.node, view, policy).value_or(Word{}).no_majority;
}

bool has_stopped_answering(const Observation* node, const State& state, const Policy& policy, BootTime now) {
    if (node == nullptr || node->reach == Reach::accepting || !node->last_contact) return false;

    // Over a lossy link, an action that began anew after each gap would never complete. Without a majority there is no
    // election to hurry for, and that node remains the only way to a commit for as long as it can keep a lease.
    const auto two_probes = policy.scan_period + 2 * policy.probe_timeout;
    const auto patience = state.no_majority_since ? std::max(two_probes, policy.lease_ttl) : two_probes;
    return now - *node->last_contact >= patience;
}

bool reports_strict(const NodeName& node, const View& view) {
    return std::ranges::any_of(status_messages(node, view),
                               [](std::string_view message) { return status_value(message, "sync.strict") == "true"; });
}

std::optional<BootTime> primary_expected_until(const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const auto* last = state.last_primary ? view.find(*state.last_primary) : nullptr;
    if (last == nullptr || last->reach == Reach::accepting || !last->last_contact) return std::nullopt;

    std::optional<BootTime> until;
    if (is_silent(*last)) until = state.no_primary_since.value_or(view.at) + stall_delay(view, policy, &state).added;

    // After an outage of the network the links return one by one. The primary may have been fenced meanwhile; it has
    // the most WAL, so waiting for its restart saves a rewind.
    const auto back_at = state.no_majority_since ? std::optional(view.at) : state.majority_back_at;
    const bool was_outage = back_at > state.no_primary_since && *back_at < *last->last_contact + 2 * policy.lease_ttl;
    if (was_outage)
        until = std::max<std::optional<BootTime>>(until, *back_at + policy.scan_period + policy.probe_timeout);
    return until > view.at ? until : std::nullopt;
}

std::optional<WallTime> end_of_stalls(const State& state, const View& view) {
    if (!state.stalled_at) return std::nullopt;
    return std::chrono::ceil<std::chrono::seconds>(view.taken_at + (*state.stalled_at + stall_memory - view.at));
}

std::string with_slow_answers(std::string message, const FailoverDelay& delay) {
    if (!delay.until) return message;
    return with_status_value(std::move(message), slow_answers_key,
                             fmt::format("{}:{}", delay.added.count(), delay.until->time_since_epoch() / 1s));
}

std::vector<FailoverDelay> delays_without(const Observation& lost, const View& view, const Policy& policy) {
    std::vector<FailoverDelay> delays{slow_answers_delay(lost, view)};
    if (lost.role == Role::primary) delays.push_back(stall_delay(view, policy, nullptr));
    std::erase_if(delays, [](const FailoverDelay& delay) { return delay.added == 0ms; });
    return delays;
}

}  // namespace pgcm::failover
