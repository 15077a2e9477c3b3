#include "operation/orders.hpp"
#include "model/json_reader.hpp"

namespace pgcm::operation {
namespace {

Error on_node(const NodeName& node, Error error) {
    error.what = "on " + node.str() + ": " + error.what;
    return error;
}

}  // namespace

OrderClient::OrderClient(BlockingCluster& cluster) : cluster_(cluster), config_(cluster.config()) {
    // Checking or removing a copy takes longer than a statement.
    config_.command_timeout *= 10;
}

AdminClient& OrderClient::client_of(const NodeName& node) {
    return clients_.try_emplace(node, cluster_.executor(), cluster_.resolver(), config_, node).first->second;
}

Result<void> OrderClient::open(const std::vector<NodeName>& nodes) {
    for (const auto& node : nodes)
        if (const auto opened = cluster_.run(client_of(node).open()); !opened)
            return fail(on_node(node, opened.error()));
    return {};
}

Result<nlohmann::json> OrderClient::send_document(const NodeName& node, const nlohmann::json& order) {
    auto& client = client_of(node);
    const auto answer = cluster_.run(client.authenticate()).and_then([&] {
        return cluster_.run(client.call(postgres::AdminRequest::upgrade, {json_text(order)}));
    });
    if (!answer) return fail(on_node(node, answer.error()));

    auto document = read_json(answer->empty() ? "" : answer->front(), IfMalformed::discard);
    if (document.is_discarded()) return fail("could not parse the answer of " + node.str());
    return document;
}

Result<std::string> dispatch_order(const config::Config& config, const std::string& text,
                                   const std::vector<OrderHandler>& handlers) try {
    const auto order = read_json(text);
    for (const auto& handler : handlers)
        if (order.contains(handler.key)) return handler.execute(config, order).transform(json_text);
    return fail("the agent does not know the order", "install the same version on all hosts");
} catch (const std::exception& error) {
    return fail(std::string{"could not parse the order: "} + error.what(), "install the same version on all hosts");
}

}  // namespace pgcm::operation
