#pragma once
// What `pgcm backup` and `pgcm restore` ask of a node's agent, by the admin channel.
#include "operation/orders.hpp"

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
    finish,
    finished
};
constexpr const char* order_key(Order /*order*/) {
    return "backup_order";
}

Result<nlohmann::json> execute_order(const config::Config& config, Order order, const nlohmann::json& arguments);

}  // namespace pgcm::backup
