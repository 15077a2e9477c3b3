#include "commands/health_wait.hpp"

#include "config/load.hpp"
#include "failover/alerts.hpp"
#include "failover/maintenance.hpp"
#include "operation/blocking_cluster.hpp"
#include "output/words.hpp"

namespace pgcm::commands {
namespace {

std::string health_obstacle(const View& view, const Policy& policy) {
    const auto alerts = failover::assess(view, policy);
    if (failover::verdict(view, alerts) != Verdict::healthy) return output::words(alerts.front());

    const auto& planned = primaries(view, cluster_system(view)).front()->planned;
    if (planned && view.taken_at >= planned->not_before.value_or(WallTime{})) return planned->title + " is in progress";
    return failover::unsettled(view, policy);
}

}  // namespace

HealthWait wait_for_health(config::Config config, milliseconds timeout, bool with_inventory, const Progress& progress) {
    std::optional<operation::BlockingCluster> cluster{std::in_place, config};
    const SystemClock clock;
    const auto began = clock.now();
    std::string reported;
    for (;; cluster->sleep(250ms)) {
        const auto& view = cluster->probe(with_inventory);
        const auto obstacle = health_obstacle(view, config.policy);
        const bool is_over = obstacle.empty() || clock.now() >= began + timeout;

        const auto state = !is_over ? StepState::running : obstacle.empty() ? StepState::done : StepState::failed;
        const bool is_news = is_over ? !reported.empty() : obstacle != reported;
        if (progress && is_news)
            progress(server::step_of("wait", "wait until the cluster is healthy", state, obstacle,
                                     to_ms(clock.now() - began)));
        if (is_over) return {view, config.policy, obstacle};
        reported = obstacle;

        // The agent may have stored a newer membership.
        if (auto fresh = config::load(config.path); fresh && fresh->policy.members > config.policy.members) {
            config = std::move(*fresh);
            cluster.emplace(config);
        }
    }
}

}  // namespace pgcm::commands
