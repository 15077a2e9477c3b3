#pragma once
// Addresses of this host's network interfaces. The calls can block while the kernel reconfigures the network.
#include <boost/asio/ip/address.hpp>
#include <chrono>
#include <vector>

#include "model/error.hpp"

namespace pgcm {

using IpAddress = boost::asio::ip::address;

struct InterfaceAddress {
    IpAddress address;
    unsigned interface = 0;  // its index
    int prefix_length = 0;
    bool is_permanent = false;
};

Result<std::vector<InterfaceAddress>> interface_addresses();
Result<unsigned> interface_index(const std::string& name);

// Error: this process lacks a privilege for the following three.
Result<void> check_may_assign_addresses();
// Adds the address without a subnet, or renews it. The kernel removes it after `lifetime`. Outgoing connections do not
// use it.
Result<void> assign_address(const IpAddress& address, unsigned interface, std::chrono::seconds lifetime);
Result<void> release_address(const IpAddress& address, unsigned interface);
// Updates the neighbours' caches, by gratuitous ARP or an unsolicited neighbour advertisement.
Result<void> announce_address(const IpAddress& address, unsigned interface);

// Programs that the calling thread starts from now on do not inherit its capabilities.
void stop_passing_on_capabilities();

}  // namespace pgcm
