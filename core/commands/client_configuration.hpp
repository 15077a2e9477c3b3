#pragma once
// Connection strings and an HAProxy configuration for this cluster. Pure.
#include "config/config.hpp"

namespace pgcm::commands {

enum class DsnFormat { libpq, uri, jdbc, asyncpg };
enum class DsnTarget { primary, readers, poolers };

struct DsnRequest {
    DsnTarget target = DsnTarget::primary;
    std::string dbname{}, user{};               // empty: left out
    std::optional<Address> via{};               // a load balancer or a virtual IP address, in place of the servers
    std::optional<milliseconds> tcp_timeout{};  // after which a silent server counts as dead
    std::string site{};                         // whose hosts come first; empty: the active one
};

// "10.0.0.1:5432", "[::1]:5432".
std::string bracketed(const Address& address);

// Error: usage, if the cluster has no such server.
Result<std::string> client_dsn(const config::Config& config, const DsnRequest& request, DsnFormat format);

// `bind` is for the primary; the standbys get the next port. Error: refused, if it could not reach the health checks.
Result<std::string> haproxy_configuration(const config::Config& config, const Address& bind);

}  // namespace pgcm::commands
