#pragma once
// What the agents run for an upgrade: the orders of the command, and the worker of each host.
#include "operation/orders.hpp"
#include "upgrade/host.hpp"

namespace pgcm::upgrade {

// What an order asks of a node. The names are part of the messages between agents.
enum class Order { survey, check, state, writes, begin, hold, remove_copy };
constexpr const char* order_key(Order /*order*/) {
    return "order";
}
// For Order::begin and Order::hold.
nlohmann::json begin_arguments(const PlannedOperation& operation, const NodeName& coordinator, const Target& target);
Result<nlohmann::json> execute_order(const config::Config& config, Order order, const nlohmann::json& arguments);

// Continues the operation of this host's record. After an error, the agent starts it again.
Result<void> work_on_upgrade(const config::Config& config);

// On the primary's host: runs the steps.
Result<void> coordinate(UpgradeHost& host);
// On every other host: holds the agent, and follows the version that the coordinator serves.
Result<void> participate(UpgradeHost& host);

}  // namespace pgcm::upgrade
