#include "operation/hold.hpp"

#include <fmt/format.h>
#include "model/assert.hpp"
#include "output/units.hpp"

namespace pgcm::operation {
namespace {

constexpr milliseconds participant_interval = 100ms;
// The agent starts the worker again, so that it also reads a changed configuration.
constexpr milliseconds participant_lifetime = std::chrono::hours{1};

// An earlier worker may have been killed before the agent had answered its signal.
Result<void> resume_hold(Host& host) {
    return host.is_agent_held() ? host.hold_agent() : Result<void>{};
}

}  // namespace

std::string session_of(std::string_view prefix, const NodeName& node) {
    return agent_session(node).replace(0, prefix.size(), prefix);
}

Result<Coordinator::Next> HoldCoordinator::heed_requests() {
    if (host_.is_asked_to_abandon() && may_abandon()) return host_.abandon().transform([] { return Next::exit; });
    return resume_hold(host_).transform([] { return Next::go_on; });
}

Result<void> HoldCoordinator::publish() {
    const auto store = [this](StoredOperation& stored) -> Result<void> {
        const auto found = stored.value_or(operation_);
        // The old copy of an upgrade was stopped while that was active.
        const bool is_rolled_back = found.kind == OperationKind::upgrade && operation_.kind == OperationKind::rollback;
        if (found.id == operation_.id)
            operation_.is_cancelled |= found.is_cancelled && !host_.is_agent_held();
        else if (found.is_active() && !is_rolled_back)
            return fail("another operation has begun");
        stored = operation_;
        return {};
    };
    cluster_.probe();
    return cluster_.primary().and_then(
        [&](const NodeName& primary) { return cluster_.change_operation(primary, store); });
}

// Publish the result before removing the marker, or the agent reports the operation as abandoned.
Result<void> HoldCoordinator::end() {
    PGCM_ASSERT(!operation_.is_active());
    cluster_.wait_until(config().command_timeout, [this](const View&) { return publish().has_value(); });
    return host_.end();
}

std::string HoldCoordinator::participants_that(const std::function<bool(const NodeName&)>& matches) const {
    std::string names;
    for (const auto& node : participants_)
        if (matches(node)) names += (names.empty() ? "" : ", ") + node.str();
    return names;
}

std::string HoldCoordinator::participants_without(std::string_view prefix) const {
    return participants_that([&](const NodeName& node) { return !shows(prefix, node); });
}

Result<void> HoldCoordinator::await_sessions(std::string_view prefix, std::string_view goal, milliseconds timeout) {
    const auto are_all_shown = [&](const View&) { return is_still_primary() && participants_without(prefix).empty(); };
    if (cluster_.wait_until(timeout, are_all_shown)) return {};
    if (!is_still_primary())
        return fail("the primary has changed since the " + command_of(operation_) + " began",
                    "see `pgcm status`, and run it again");
    return fail(fmt::format("could not {} of {}", goal, participants_without(prefix)),
                "on those hosts: journalctl -u pgcm-watch");
}

// Only once the local agent is gone is it certain that no participant has seen it and left.
Result<void> HoldCoordinator::hold_own_agent() {
    if (auto held = host_.hold_agent(); !held) return held;
    if (!cluster_.wait_until(retry_interval, [this](const View&) { return !has_acting_agent(local()); }))
        return fail("the local agent is still connected");
    return await_holds(0ms);
}

Result<void> HoldCoordinator::check_nobody_left() {
    for (const auto* other : cluster_.probe().servers()) {
        const bool is_released = std::ranges::contains(participants_, other->node) && has_acting_agent(*other);
        if (is_released || (other != &local() && accepts_as(Role::primary, *other)))
            return fail(
                ErrorCode::refused,
                fmt::format("{} has left the {}, so this server stays down", other->node.str(), command_of(operation_)),
                "abandon it on this host, as `pgcm operation` says");
    }
    return {};
}

Result<void> HoldCoordinator::run_server(bool as_is) {
    if (!host_.is_running())
        if (auto started = check_nobody_left().and_then([&] { return host_.start(as_is); }); !started) return started;
    cluster_.wait_until(config().policy.primary_start_timeout,
                        [this](const View&) { return local().reach == Reach::accepting || !host_.is_running(); });
    if (local().reach == Reach::accepting) return {};
    return fail("the server does not accept connections: " + local().message, "see the server log");
}

Detail HoldCoordinator::settle_for_majority(const std::string& missing,
                                            const std::function<bool(const Observation*)>& is_ready) const {
    if (missing.empty()) return "";
    const auto voters = cluster_.view().voters();
    auto text = "still waiting for " + missing;
    if (config().policy.quorum == Quorum::any || std::ranges::count_if(voters, is_ready) >= majority_of(voters.size()))
        return text;
    return fail(text, "on those hosts: pgcm history");
}

std::string HoldCoordinator::describe_outage() const {
    return "writes were unavailable for " + output::duration(now() - shared_.outage_began.value_or(now()));
}

// No other agent can have a vote while all are held.
void HoldCoordinator::offer_first_lease(Term term) {
    const bool all_take_part = config().nodes.size() == participants_.size() + 1;
    if (config().policy.quorum != Quorum::majority || !all_take_part) return;
    if (await_holds(retry_interval)) host_.write_first_lease(term);
}

Result<void> HoldCoordinator::release() {
    const auto is_held = [this](const NodeName& node) { return !has_session(local(), agent_session(node)); };
    return host_.release_agent().transform([&] {
        cluster_.wait_until(
            hold_timeout, [&](const View&) { return has_acting_agent(local()) && participants_that(is_held).empty(); });
    });
}

Result<void> Participant::run() {
    if (auto held = resume_hold(host_); !held) return held;
    const auto& clock = cluster_.clock();
    for (const auto deadline = clock.now() + participant_lifetime; clock.now() < deadline;
         cluster_.sleep(participant_interval)) {
        if (host_.is_asked_to_abandon() || config().find(coordinator_) == nullptr) return host_.abandon();
        probe();
        if (auto followed = follow_coordinator(); !followed) {
            cluster_.sleep(retry_interval);
            return followed;
        }
        if (!may_leave()) continue;

        hide(postgres::held_session);
        probe();
        if (may_leave()) return leave();
    }
    return {};
}

Result<void> Participant::hold() {
    return host_.hold_agent().transform([this] { show(postgres::held_session); });
}

void Participant::show(std::string_view prefix) {
    if (coordinator().reach == Reach::accepting)
        (void)cluster_.open_session(coordinator_, session_of(prefix, *config().local));
}

}  // namespace pgcm::operation
