#pragma once
// For workers, which have no event loop of their own.
#include "node/local_node.hpp"
#include "os/blocking.hpp"
#include "os/clock.hpp"

namespace pgcm::node {

// Runs an operation of the agent's on the server of that configuration, and waits for its end.
template <class Operation>
auto on_server(const config::Config& config, Operation operation) {
    const SystemClock clock;
    postgres::Resolver resolver;
    LocalNode node{config, clock, false, {}};
    return block_on(operation(node.site(resolver).server));
}

}  // namespace pgcm::node
