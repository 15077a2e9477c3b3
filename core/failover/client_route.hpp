#pragma once
// Which node clients should be sent to, and how recently that was confirmed.
#include "model/view.hpp"

namespace pgcm::failover {

struct ClientRoute {
    NodeName primary;
    BootTime seen_at;  // when it last accepted connections
    // When a majority of the voters last backed it; without a lease, when all other nodes were standbys. An isolated
    // primary never renews this, so it does not take a pooler back from its successor.
    BootTime confirmed_at;
};

std::optional<ClientRoute> client_route(const View& view, const Policy& policy);

}  // namespace pgcm::failover
