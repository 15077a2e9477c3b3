#pragma once
// What `pgcm backup` and `pgcm restore` ask of a node's agent, by the admin channel.
#include "upgrade/order_client.hpp"

namespace pgcm::backup {

// The names are part of the messages between agents.
enum class Order {
    inspect,
    create,
    test,
    store,
    apply,
    request_backup,
    backup_status,
    plan,
    check_room,
    begin,
    record,
    kept,
    finish
};

Result<nlohmann::json> send_order(upgrade::OrderClient& agents, const NodeName& node, Order order,
                                  nlohmann::json arguments = nlohmann::json::object());

// False for an order of `pgcm upgrade`.
bool is_backup_order(const std::string& order);
// Takes and returns JSON; the order has passed the admin key.
Result<std::string> execute_backup_order(const config::Config& config, const std::string& order);

}  // namespace pgcm::backup
