// How the agent learns of a new membership, and passes its sessions to the agent that loads it.
#include <boost/asio/post.hpp>

#include "agent/agent.hpp"
#include "failover/membership/members.hpp"
#include "failover/membership/recovery.hpp"
#include "os/files.hpp"

namespace pgcm::agent {

// Asked again after a while, where it brought nothing.
void Agent::look_for_members(const View& view) {
    const auto* newest = failover::recovery_after(config_.policy.members, view);
    if (newest == nullptr) newest = failover::newest_list(view, config_.policy);
    const bool restores = newest == nullptr && host_checks_ && host_checks_->has_lost_members();
    if (restores) newest = view.local_node();
    if (newest == nullptr || options_.dry_run || !around_.take_members) return;
    const milliseconds interval = restores ? 1min : 2 * config_.policy.probe_timeout;
    if (members_asked_at_ && view.at < *members_asked_at_ + interval) return;
    members_asked_at_ = view.at;
    observer_.prober().request_membership(newest->node, [this](const std::string& setting) {
        // Not from within the probe, which this may cancel.
        asio::post(io_, [this, setting] { take_members(setting); });
    });
}

void Agent::take_members(const std::string& setting) {
    const auto members = config::read_setting(setting);
    if (stopping_ || !members || members->edition < newest_members_) return;

    newest_members_ = members->edition;
    if (members->edition > config_.policy.members || (host_checks_ && host_checks_->has_lost_members()))
        keep_members(*members);
}

// On disk before an agent works by it: the next one must not fall back to an older list.
void Agent::keep_members(const config::Membership& members) {
    // That of a recovery is stored between two agents, after the server of a dropped host has stopped.
    const bool is_recovery = failover::recovered_between(config_.policy.members.term, members.edition.term);
    if (!options_.acts || is_recovery) return around_.take_members(members);
    const auto done = [this, members, post = poster_.post()](Result<void> stored) {
        post([this, members, stored = std::move(stored)] {
            if (stopping_) return;
            if (!stored) return around_.log.say(node::Level::error, "members", stored.error().what);
            around_.take_members(members);
        });
    };
    around_.disk.submit(
        [directory = config_.state_dir, text = config::members_document(members, config_.cluster), done] {
            const auto path = config::members_path(directory);
            if (refusal(path, to_read) == std::errc::permission_denied)
                (void)remove_file(path);  // a write keeps its mode
            done(make_directory(directory).and_then([&] { return node::write_durably(path, text); }));
        });
}

// A reload waits for an operation and for the hooks, and the votes are not renewed until it has loaded the membership.
bool Agent::is_busy_primary() const {
    const auto& state = failover_.state();
    if (state.operation == name_of(ActionKind::promote)) return true;
    const bool is_primary = last_view_ && last_view_->local_node()->role == Role::primary;
    return is_primary && (state.operation || (hooks_ && !hooks_->idle()));
}

// Not at the price of the lease: the next agent runs them again.
bool Agent::awaits_hooks() const {
    if (!hooks_ || hooks_->idle()) return false;
    if (!keeps_sessions_ || !failover_.state().serving_since) return true;
    const auto reload_time = 2 * config_.policy.scan_period + config_.policy.probe_timeout;
    return failover_.has_lease(around_.clock.now() + reload_time);
}

std::optional<ReloadState> Agent::detach() {
    if (!keeps_sessions_) return std::nullopt;
    ReloadState kept{observer_.prober().detach(), {}, login_check_.history(), {}};
    if (lease_executor_) kept.voters = lease_executor_->voters().detach();
    if (hooks_) kept.hook_events = hooks_->undelivered();
    return kept;
}

void Agent::attach(ReloadState kept) {
    observer_.prober().attach(std::move(kept.probes));
    login_check_.continue_from(kept.logins);
    if (lease_executor_) lease_executor_->voters().attach(std::move(kept.voters));
    if (hooks_)
        for (auto& event : kept.hook_events) hooks_->queue(std::move(event));
}

}  // namespace pgcm::agent
