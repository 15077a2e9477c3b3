#pragma once
// The network address of this node: checks of --address, and the listen_addresses that it needs.
#include "model/error.hpp"

namespace pgcm::bootstrap {

inline constexpr int default_http_port = 9889;

Result<std::string> first_host_address();
// Error: the other hosts would not reach this one there. `on_loopback`: they are all on this machine.
Result<void> check_address(const std::string& address, bool on_loopback);
// serve.listen as TOML, so that a load balancer reaches the health checks. Several nodes on one machine have a loopback
// address each, and listen there.
std::string http_listen_value(const std::string& address, int port);
// Whether a node at `address` could listen there.
bool is_port_free(int port, const std::string& address);
// An entry of the primary's serve.listen for a standby: an address of the primary's host is replaced by `address`.
std::string http_address_for_standby(const std::string& of_primary, const std::string& address);

// A value of listen_addresses that includes `address`; `current` if it does. A server that listens only on localhost
// gets "*".
std::string listen_addresses_including(const std::string& current, const std::string& address);
// The primary's listen_addresses for a standby: the primary's own addresses are replaced by `address`.
std::string listen_addresses_for_standby(const std::string& of_primary, const std::string& address);

}  // namespace pgcm::bootstrap
