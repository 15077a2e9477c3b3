#pragma once
// Sends the orders of an upgrade to the agents, with this host's admin key.
#include <nlohmann/json.hpp>

#include "operation/admin_client.hpp"
#include "operation/blocking_cluster.hpp"
#include "upgrade/workers.hpp"

namespace pgcm::upgrade {

class OrderClient {
  public:
    // The cluster outlives it.
    explicit OrderClient(operation::BlockingCluster& cluster);

    // An idle agent needs a few seconds to notice a session, so open all before the first order.
    Result<void> open(const std::vector<NodeName>& nodes);
    void close(const NodeName& node) { clients_.erase(node); }
    // The error names the node.
    Result<nlohmann::json> send(const NodeName& node, Order order, nlohmann::json arguments = nlohmann::json::object());
    // One of another module, which names it in `order` itself.
    Result<nlohmann::json> send(const NodeName& node, const nlohmann::json& order);

  private:
    operation::AdminClient& client_of(const NodeName& node);

    operation::BlockingCluster& cluster_;
    config::Config config_;
    std::map<NodeName, operation::AdminClient> clients_;
};

// For Order::begin and Order::hold.
nlohmann::json begin_arguments(const PlannedOperation& operation, const NodeName& coordinator, const Target& target);

}  // namespace pgcm::upgrade
