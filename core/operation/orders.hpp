#pragma once
// An order asks a node's agent for a part of `pgcm upgrade`, `backup` or `restore`. It is a JSON object, sent with this
// host's admin key. Each module has an enum of its orders, and order_key() of that is the key which names one.
#include <nlohmann/json.hpp>
#include "operation/admin_client.hpp"
#include "operation/blocking_cluster.hpp"

namespace pgcm::operation {

class OrderClient {
  public:
    // The cluster outlives it.
    explicit OrderClient(BlockingCluster& cluster);

    // An idle agent needs a few seconds to notice a session, so open all before the first order.
    Result<void> open(const std::vector<NodeName>& nodes);
    void close(const NodeName& node) { clients_.erase(node); }
    // The error names the node.
    template <class Order>
    Result<nlohmann::json> send(const NodeName& node, Order order, nlohmann::json arguments = {}) {
        arguments[order_key(order)] = name_of(order);
        return send_document(node, arguments);
    }

  private:
    AdminClient& client_of(const NodeName& node);
    Result<nlohmann::json> send_document(const NodeName& node, const nlohmann::json& order);

    BlockingCluster& cluster_;
    config::Config config_;
    std::map<NodeName, AdminClient> clients_;
};

struct OrderHandler {
    // The function may throw if an argument is missing.
    template <class Order>
    explicit OrderHandler(Result<nlohmann::json> (*function)(const config::Config&, Order, const nlohmann::json&))
        : key(order_key(Order{})), execute([function](const config::Config& config, const nlohmann::json& order) {
              const std::string name = order.at(order_key(Order{}));
              return function(config, from_name<Order>(name).value(), order);
          }) {}

    std::string key;
    std::function<Result<nlohmann::json>(const config::Config&, const nlohmann::json&)> execute;
};

// Takes and returns JSON; the order has passed the admin key.
Result<std::string> dispatch_order(const config::Config& config, const std::string& text,
                                   const std::vector<OrderHandler>& handlers);

}  // namespace pgcm::operation
