#include "agent/alert_filter.hpp"

#include "failover/alerts.hpp"
#include "model/request_expiry.hpp"

namespace pgcm::agent {

void AlertFilter::track_planned_work(const View& view) {
    if (!started_at_) started_at_ = view.at;
    if (planned_ && view.at >= planned_->seen_at + grace_period) planned_.reset();

    for (const auto& node : view.nodes) {
        if (node.switchover && stands(*node.switchover, view)) planned_ = {node.switchover->from, true, view.at};
        if (node.rebuild && node.role == Role::primary && stands(*node.rebuild, view))
            planned_ = {node.rebuild->node, node.rebuild->node == node.node, view.at};
    }
    // From here on, a missing primary is a new failure.
    if (planned_ && primaries(view, cluster_system(view)).size() == 1) {
        const auto* stopped = view.find(planned_->node);
        if (stopped != nullptr && accepts_as(Role::standby, *stopped)) planned_->is_primary = false;
    }
}

bool AlertFilter::is_expected(const Alert& alert, const View& view) const {
    switch (alert.code) {
        case AlertCode::no_primary: return planned_ && planned_->is_primary;
        case AlertCode::lease_without_primary:  // every promotion begins so
        case AlertCode::election_blocked:       // a probe may show the record of an election before its winner
        case AlertCode::failover_impossible: return true;  // its cause has an alert of its own
        case AlertCode::node_unreachable: return planned_ && alert.node == planned_->node;
        case AlertCode::no_standby: return planned_.has_value();
        case AlertCode::not_following:
        case AlertCode::sync_degraded: return planned_ || view.at < *started_at_ + grace_period;
        case AlertCode::site_split:
        case AlertCode::change_unfinished: return true;  // the command ends before the last agent has its result
        case AlertCode::logical_slots_missing: return alert.severity == Severity::warning;
        case AlertCode::not_routed:                // a load balancer has yet to check an agent that has just started
        case AlertCode::hba_differs: return true;  // the nodes are changed one after the other
        case AlertCode::pooler_failed: return alert.node != view.local;  // other agents report it without delay
        default: return failover::is_caused_by_reload(alert.code);
    }
}

Alerts AlertFilter::apply(Alerts alerts, const View& view) {
    track_planned_work(view);
    const auto before = std::exchange(report_from_, {});
    std::erase_if(alerts, [&](const Alert& alert) {
        const std::pair key{alert.code, alert.node};
        const auto if_new = view.at + (is_expected(alert, view) ? grace_period : 0ms);
        report_from_[key] = before.contains(key) ? before.at(key) : if_new;
        return view.at < report_from_[key];
    });
    return alerts;
}

}  // namespace pgcm::agent
