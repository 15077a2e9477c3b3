#include "upgrade/order_client.hpp"
#include "model/json_reader.hpp"

namespace pgcm::upgrade {
namespace {

Error on_node(const NodeName& node, Error error) {
    error.what = "on " + node.str() + ": " + error.what;
    return error;
}

}  // namespace

OrderClient::OrderClient(operation::BlockingCluster& cluster) : cluster_(cluster), config_(cluster.config()) {
    // Checking or removing a copy takes longer than a statement.
    config_.command_timeout *= 10;
}

operation::AdminClient& OrderClient::client_of(const NodeName& node) {
    return clients_.try_emplace(node, cluster_.executor(), cluster_.resolver(), config_, node).first->second;
}

Result<void> OrderClient::open(const std::vector<NodeName>& nodes) {
    for (const auto& node : nodes)
        if (const auto opened = cluster_.run(client_of(node).open()); !opened)
            return fail(on_node(node, opened.error()));
    return {};
}

Result<nlohmann::json> OrderClient::send(const NodeName& node, Order order, nlohmann::json arguments) {
    arguments["order"] = name_of(order);
    return send(node, arguments);
}

Result<nlohmann::json> OrderClient::send(const NodeName& node, const nlohmann::json& order) {
    auto& client = client_of(node);
    const auto text = order.dump(-1, ' ', true, nlohmann::json::error_handler_t::replace);
    const auto answer = cluster_.run(client.authenticate()).and_then([&] {
        return cluster_.run(client.call(postgres::AdminRequest::upgrade, {text}));
    });
    if (!answer) return fail(on_node(node, answer.error()));

    auto document = read_json(answer->empty() ? "" : answer->front(), IfMalformed::discard);
    if (document.is_discarded()) return fail("could not parse the answer of " + node.str());
    return document;
}

nlohmann::json begin_arguments(const PlannedOperation& operation, const NodeName& coordinator, const Target& target) {
    return {
        {"operation", operation::operation_text(operation)}, {"coordinator", coordinator.str()}, {"target", target}};
}

}  // namespace pgcm::upgrade
