#include "commands/health_wait.hpp"

#include <fmt/format.h>

#include "config/load.hpp"
#include "failover/alerts.hpp"
#include "failover/maintenance.hpp"
#include "node/pooler/keeper.hpp"
#include "operation/blocking_cluster.hpp"
#include "output/words.hpp"

namespace pgcm::commands {
namespace {

// By then the agents have reported a pooler that does not answer. If they have not, only this user cannot log in.
constexpr milliseconds silent_pooler_patience = 2 * node::PoolerKeeper::alert_delay;

std::string health_obstacle(const View& view, const Policy& policy) {
    const auto alerts = failover::assess(view, policy);
    if (failover::verdict(view, alerts) != Verdict::healthy) return output::words(alerts.front());

    const auto& planned = primaries(view, cluster_system(view)).front()->planned;
    if (planned && view.taken_at >= planned->not_before.value_or(WallTime{})) return planned->title + " is in progress";
    return failover::unsettled(view, policy);
}

// A pooler that restarts raises no alert, but its clients cannot commit until an agent has repointed it.
std::string pooler_obstacle(operation::BlockingCluster& cluster, milliseconds healthy_for) {
    const auto& config = cluster.config();
    const auto primary = cluster.primary();
    // A monitoring host may know the nodes by other addresses than the poolers do.
    if (!primary || !config.local) return {};

    for (const auto& pooler : config.poolers) {
        node::PoolerConsole console{cluster.executor(), config, pooler};
        const auto state = cluster.run(console.state());
        if (!state && healthy_for < silent_pooler_patience && !config.is_passive_site(pooler.site))
            return state.error().what;
        if (state && state->route != node::client_address(*config.find(*primary)))
            return fmt::format("pooler {} does not point at the primary {} yet", pooler.name.str(), primary->str());
    }
    return {};
}

}  // namespace

HealthWait wait_for_health(config::Config config, milliseconds timeout, bool with_inventory, const Progress& progress) {
    std::optional<operation::BlockingCluster> cluster{std::in_place, config};
    const SystemClock clock;
    const auto began = clock.now();
    auto unhealthy_at = began;
    std::string reported;
    for (;; cluster->sleep(250ms)) {
        const auto& view = cluster->probe(with_inventory);
        auto obstacle = health_obstacle(view, config.policy);
        if (obstacle.empty())
            obstacle = pooler_obstacle(*cluster, to_ms(clock.now() - unhealthy_at));
        else
            unhealthy_at = clock.now();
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
