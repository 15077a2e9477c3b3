// What `pgcm resume` ends while there is no primary: a pause (PROTOCOL.md, "Pause"), or the wait for another site.
#include "agent/agent.hpp"
#include "model/agent_status.hpp"
#include "node/state_store.hpp"

namespace pgcm::agent {

// The pause may have reached only the catalog of another node.
bool Agent::knows_pause(const std::function<bool(const Pause&)>& matches) const {
    if (const auto& own = failover_.state().pause; own && matches(*own)) return true;
    return last_view_ && std::ranges::any_of(last_view_->servers(), [&](const Observation* server) {
               return server->pause && matches(*server->pause);
           });
}

// Another agent's report goes into this host's marker, so that the pause stays ended if that host is lost too.
void Agent::check_for_resume() {
    if (!action_executor_ || !knows_pause([](const Pause&) { return true; })) return;

    auto adopted = failover_.state().pause;
    const bool is_news = adopted && resumed_ != adopted->since && options_.for_real() && last_view_ &&
                         any_agent_reports_resumed(*adopted, *last_view_);
    if (!is_news) adopted.reset();

    around_.disk.submit([this, adopted, directory = config_.state_dir, post = poster_.post()] {
        const auto written = adopted ? node::write_resume_marker(directory, *adopted) : Result<void>{};
        post([this, written, resumed = node::read_resume_marker(directory)] {
            const bool failed_before = std::exchange(resume_marker_failed_, !written);
            if (!written && !failed_before) around_.log.say(node::Level::error, "pause", written.error().what);
            if (std::exchange(resumed_, resumed) != resumed) learn(failover::HostSeen{});
        });
    });
}

void Agent::check_for_site_confirmation() {
    if (!action_executor_ || !config_.policy.has_passive_members() || !last_view_) return;
    if (failover_.state().leader_seen_at == last_view_->at) return;

    around_.disk.submit([this, directory = config_.state_dir, post = poster_.post()] {
        post([this, confirmed_at = node::read_site_confirmation(directory)] {
            if (std::exchange(site_confirmed_at_, confirmed_at) != confirmed_at) learn(failover::HostSeen{});
        });
    });
}

}  // namespace pgcm::agent
