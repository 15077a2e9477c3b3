#include "operation/site_steps.hpp"

#include <fmt/format.h>

#include "failover/membership/site_switch.hpp"
#include "model/assert.hpp"

namespace pgcm::operation {

std::vector<PlannedStep> site_switch_steps(const SiteGoal& goal, const NodeName& primary, const View& view,
                                           const Policy& policy) {
    const auto& site = goal.is_given_up ? policy.find(primary)->site : goal.site;
    const auto plan = failover::plan_site_switch(site, primary, view, policy, goal.primary);
    if (!plan) return {};

    std::vector<PlannedStep> steps;
    for (const auto& [kind, member] : *plan) {
        using enum failover::SiteStep::Kind;
        const auto& name = member.str();
        if (kind == activate) steps.push_back({PlannedStepKind::activate, "make " + name + " active", member});
        if (kind == passivate) steps.push_back({PlannedStepKind::passivate, "make " + name + " passive", member});
        if (kind == switchover)
            steps.push_back({PlannedStepKind::switchover, fmt::format("switch over from {} to {}", primary.str(), name),
                             primary, name});
    }
    steps.push_back({PlannedStepKind::verify_site, "check that site " + site + " commits by itself", {}, site});
    return steps;
}

bool is_retried(const PlannedStep& step) {
    return step.state == StepState::running && step.detail.starts_with(repeated_step_prefix);
}

void replan_site_switch(PlannedOperation& operation, const NodeName& primary, const View& view, const Policy& policy) {
    PGCM_ASSERT(operation.goal.has_value());
    auto& goal = *operation.goal;
    auto remaining = site_switch_steps(goal, primary, view, policy);
    if (remaining.empty()) {
        goal.is_given_up = true;
        operation.error = Error{ErrorCode::failed, "too few nodes of site " + goal.site + " are up", "pgcm status"};
        remaining = site_switch_steps(goal, primary, view, policy);
    }

    // A step that was interrupted is completed first. One that fails gives way to whatever is needed now.
    auto& steps = operation.steps;
    std::erase_if(steps, [](const PlannedStep& step) { return step.state == StepState::planned; });
    if (const auto* running = operation.current_step()) {
        const auto& next = remaining.front();
        if (std::tie(running->kind, running->node, running->argument) == std::tie(next.kind, next.node, next.argument))
            remaining.erase(remaining.begin());
        else if (is_retried(*running) || running->kind == PlannedStepKind::verify_site)
            steps.pop_back();
    }
    steps.insert(steps.end(), remaining.begin(), remaining.end());
    PGCM_ASSERT(steps.back().kind == PlannedStepKind::verify_site);
}

}  // namespace pgcm::operation
