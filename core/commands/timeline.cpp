#include "commands/timeline.hpp"

#include "commands/commands.hpp"
#include "node/journal_timeline.hpp"
#include "operation/admin_client.hpp"
#include "operation/blocking_cluster.hpp"

namespace pgcm::commands {
namespace {

asio::awaitable<Result<node::Fields>> request_timeline(operation::BlockingCluster& cluster, const Observation& node,
                                                       std::optional<WallTime> since) {
    if (node.reach != Reach::accepting) co_return fail("its server does not accept connections");
    if (!has_session(node, agent_session(node.node))) co_return fail("its agent is not running");
    if (cluster.config().policy.members == Edition{}) co_return fail("the cluster was not set up by `pgcm init`");

    operation::AdminClient client{cluster.executor(), cluster.resolver(), cluster.config(), node.node};
    if (auto ready = co_await client.authenticate(); !ready) co_return fail(ready.error());
    node::Fields request{since ? format_time(*since) : ""};
    co_return co_await client.call(postgres::AdminRequest::timeline, std::move(request));
}

asio::awaitable<void> add_timeline(operation::BlockingCluster& cluster, const Observation& node,
                                   std::optional<WallTime> since, output::ClusterTimeline& timeline) {
    const auto fields = co_await request_timeline(cluster, node, since);
    if (fields)
        timeline.merge(node::unpack_timeline(*fields, node.node));
    else
        timeline.missing[node.node] = fields.error().what;
}

asio::awaitable<output::ClusterTimeline> collect_timelines(operation::BlockingCluster& cluster,
                                                           std::optional<WallTime> since) {
    output::ClusterTimeline timeline;
    std::vector<asio::awaitable<void>> requests;
    for (const auto* node : cluster.view().servers())
        if (node->node != cluster.config().local) requests.push_back(add_timeline(cluster, *node, since, timeline));
    co_await monitor::side_by_side(std::move(requests));
    co_return timeline;
}

}  // namespace

output::ClusterTimeline timeline_of_others(const config::Config& config, std::optional<WallTime> since) {
    operation::BlockingCluster cluster{config};
    cluster.probe();
    return cluster.run(collect_timelines(cluster, since));
}

}  // namespace pgcm::commands
