#include "upgrade/steps.hpp"

#include <fmt/format.h>

namespace pgcm::upgrade {
namespace {

using Kind = operation::PlannedStepKind;

operation::PlannedStep hold_step() {
    return {Kind::hold, "hold the agents of the standbys: no failover from here on"};
}

operation::PlannedStep stop_step(const NodeName& primary, int version) {
    return {Kind::stop, fmt::format("stop PostgreSQL {} on {}", version, primary.str()), primary};
}

operation::PlannedStep start_step(const NodeName& primary, int version) {
    return {Kind::start, fmt::format("start PostgreSQL {} on {}", version, primary.str()), primary};
}

operation::PlannedStep release_step() {
    return {Kind::release, "release the agents: failover is on again"};
}

}  // namespace

PlannedSteps upgrade_steps(const NodeName& primary, int old_version, int new_version) {
    return {{Kind::prepare, "create the new data directory and configuration on " + primary.str(), primary},
            hold_step(),
            stop_step(primary, old_version),
            {Kind::pg_upgrade, "run pg_upgrade", primary},
            start_step(primary, new_version),
            {Kind::serve, "gather rough statistics, and wait until commits are possible", primary},
            {Kind::standbys, "wait until the standbys are upgraded"},
            release_step(),
            {Kind::analyze, "gather full statistics", primary}};
}

PlannedSteps rollback_steps(const NodeName& primary, int old_version, int new_version) {
    PlannedSteps steps{hold_step(), stop_step(primary, new_version)};
    std::ranges::copy(return_steps(primary, old_version, true), std::back_inserter(steps));
    return steps;
}

PlannedSteps finish_steps(const config::Config& config, const NodeName& primary) {
    PlannedSteps steps;
    for (const auto& node : config.nodes)
        steps.push_back({Kind::remove_copy, "remove the unused copy on " + node.name.str(), node.name});
    std::stable_partition(steps.begin(), steps.end(), [&](const auto& step) { return step.node != primary; });
    return steps;
}

PlannedSteps return_steps(const NodeName& primary, int old_version, bool has_stopped) {
    if (!has_stopped) return {release_step()};
    return {start_step(primary, old_version),
            {Kind::standbys, fmt::format("wait until the standbys run PostgreSQL {}", old_version)},
            release_step(),
            {Kind::serve, "wait until commits are possible", primary}};
}

}  // namespace pgcm::upgrade
