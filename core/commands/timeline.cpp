#include "commands/timeline.hpp"

#include "commands/commands.hpp"
#include "node/journal_timeline.hpp"
#include "operation/admin_client.hpp"
#include "operation/blocking_cluster.hpp"

namespace pgcm::commands {
namespace {

asio::awaitable<Result<node::Fields>> ask_agent(operation::BlockingCluster& cluster, const Observation& node,
                                                postgres::AdminRequest kind, std::optional<WallTime> since) {
    if (node.reach != Reach::accepting) co_return fail("its server does not accept connections");
    if (!has_session(node, agent_session(node.node))) co_return fail("its agent is not running");
    if (cluster.config().policy.members == Edition{}) co_return fail("the cluster was not set up by `pgcm init`");

    operation::AdminClient client{cluster.executor(), cluster.resolver(), cluster.config(), node.node};
    if (auto ready = co_await client.authenticate(); !ready) co_return fail(ready.error());
    node::Fields request{since ? format_time(*since) : ""};
    co_return co_await client.call(kind, std::move(request));
}

using AgentAnswers = std::map<NodeName, std::optional<Result<node::Fields>>>;

asio::awaitable<AgentAnswers> ask_other_agents(operation::BlockingCluster& cluster, postgres::AdminRequest kind,
                                               std::optional<WallTime> since) {
    AgentAnswers answers;
    std::vector<asio::awaitable<void>> requests;
    for (const auto* node : cluster.view().servers())
        if (node->node != cluster.config().local)
            requests.push_back(store_result(ask_agent(cluster, *node, kind, since), &answers[node->node]));
    co_await monitor::side_by_side(std::move(requests));
    co_return answers;
}

}  // namespace

output::ClusterTimeline timeline_of_others(operation::BlockingCluster& cluster, std::optional<WallTime> since) {
    output::ClusterTimeline timeline;
    for (const auto& [name, fields] : cluster.run(ask_other_agents(cluster, postgres::AdminRequest::timeline, since))) {
        if (*fields)
            timeline.merge(node::unpack_timeline(**fields, name));
        else
            timeline.missing[name] = fields->error().what;
    }
    return timeline;
}

std::map<NodeName, Result<std::string>> reports_of_others(operation::BlockingCluster& cluster,
                                                          std::optional<WallTime> since) {
    std::map<NodeName, Result<std::string>> reports;
    for (const auto& [name, fields] : cluster.run(ask_other_agents(cluster, postgres::AdminRequest::report, since)))
        reports[name] = fields->transform([](const node::Fields& answer) { return answer.at(0); });
    return reports;
}

}  // namespace pgcm::commands
