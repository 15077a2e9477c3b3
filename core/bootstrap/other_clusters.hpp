#pragma once
// The other clusters that have a node on this host. A new node must not take their server or their ports.
#include "bootstrap/host_server.hpp"
#include "bootstrap/set_up.hpp"

namespace pgcm::bootstrap {

class OtherClusters {
  public:
    // Reads the configuration files beside that of the request.
    explicit OtherClusters(const SetUpRequest& request);

    // Their data directories and PostgreSQL ports, also of servers that are stopped.
    ServerSearch server_search() const;
    // Error: refused.
    Result<void> check_server_is_free(const HostServer& server) const;

    // For serve.listen of a new instance; the next port is for lease.port. `wanted`: 0 for the first free one.
    Result<int> choose_http_port(int wanted, const std::string& address) const;
    // The ports of a cluster that this host joins. Error: refused.
    Result<void> check_ports_are_free(const config::Config& config, const std::string& address) const;

  private:
    // Who uses the port; empty: it is free.
    std::string user_of(int port, const std::string& address) const;

    const SetUpRequest& request_;
    std::vector<config::Config> configs_;
};

}  // namespace pgcm::bootstrap
