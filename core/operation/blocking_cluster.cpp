#include "operation/blocking_cluster.hpp"

#include "operation/preconditions.hpp"
#include "server/local_server.hpp"

namespace pgcm::operation {
namespace {

asio::awaitable<bool> completed(asio::awaitable<void> task) {
    co_await std::move(task);
    co_return true;
}

}  // namespace

BlockingCluster::BlockingCluster(config::Config config, std::string_view application_name)
    : config_(std::move(config)), application_name_(application_name), observer_(io_.get_executor(), config_, clock_) {}

const View& BlockingCluster::probe(bool with_inventory) {
    run(completed(refresh(with_inventory)));
    return view_;
}

asio::awaitable<void> BlockingCluster::refresh(bool with_inventory) {
    co_await observer_.look(with_inventory);
    view_ = observer_.view();
}

Result<NodeName> Cluster::primary() const {
    const auto serving = primaries(view_, std::nullopt);  // during an upgrade, the nodes' system identifiers differ
    if (serving.size() == 1) return serving.front()->node;
    const auto of_cluster = primaries(view_, cluster_system(view_));
    if (of_cluster.size() == 1) return of_cluster.front()->node;
    return serving.empty() ? no_primary(view_) : many_primaries();
}

bool Cluster::wait_until(milliseconds timeout, const std::function<bool(const View&)>& condition) {
    for (const auto deadline = clock().now() + timeout; !condition(probe()); sleep(100ms))
        if (clock().now() >= deadline) return false;
    return true;
}

Result<postgres::Table> BlockingCluster::query_as(const std::string& application_name, const NodeName& node,
                                                  std::string sql) {
    auto conninfo = config_.reach(*config_.find(node)).set("application_name", application_name);
    auto& connection = connections_
                           .try_emplace({node, application_name}, executor(), resolver(), conninfo, node.str(),
                                        config_.command_timeout)
                           .first->second;
    // The server may have been restarted since the last call.
    if (connection.session().connected()) (void)run(connection.ask("SELECT 1"));
    return run(connection.get("query", std::move(sql)));
}

Result<void> BlockingCluster::open_session(const NodeName& node, std::string_view name) {
    return query_as(std::string{name}, node, "SELECT 1").transform([](const postgres::Table&) {});
}

void BlockingCluster::sleep(milliseconds duration) {
    run(completed(server::pause_for(duration)));
}

}  // namespace pgcm::operation
