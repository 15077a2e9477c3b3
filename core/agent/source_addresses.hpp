#pragma once
// The addresses from which the members connect to each other (PROTOCOL.md, "Addresses"). Only a host itself knows its
// routes, so each agent reports its own in its status message. That reaches a member which does not admit it yet: on
// the agent's own server, on a third one, or through a session from before the routes changed.
#include "agent/hba_block.hpp"
#include "config/config.hpp"
#include "model/view.hpp"

namespace pgcm::agent {

// Leaves out the local node's configured host, which every member admits.
std::string with_source_addresses(std::string message, const std::set<std::string>& sources,
                                  const config::Config& config);

// What the agents of the members report. Only IP addresses are accepted.
NodeHosts reported_source_addresses(const View& view, const config::Config& config);

}  // namespace pgcm::agent
