#pragma once
// Whether this host should have network.virtual_ip, and on which interface. Pure.
#include "model/view.hpp"
#include "os/interface_address.hpp"

namespace pgcm::agent {

struct AddressClaim {
    enum class Kind {
        none,     // an address that is assigned expires
        assign,   // the local server is the primary
        extend,   // only if it is assigned: the lease is valid, but the server does not answer
        release,  // another server is the primary, or the local one is a standby
    };
    Kind kind = Kind::none;
    BootTime until{};
};

AddressClaim claim_address(const View& view, const Policy& policy);

// The interface that has a subnet with the address; empty if there is none. Error: the host has the address for good,
// and would lose it when it expires.
Result<std::optional<unsigned>> interface_for(const IpAddress& address, const std::vector<InterfaceAddress>& assigned);

// The status message with this agent's address.
std::string with_virtual_ip(std::string message, const std::string& address);
// Of that node's agent, or an empty string if it has none. Nothing: no server shows the agent.
std::optional<std::string> virtual_ip_of(const NodeName& node, const View& view);
// A promotable node whose agent runs with another address, or with none.
std::optional<NodeName> node_without_virtual_ip(const std::string& address, const View& view);

}  // namespace pgcm::agent
