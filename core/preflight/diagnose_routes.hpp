#pragma once
// Findings about the routes by which clients reach the next primary. Pure.
#include "config/config.hpp"
#include "model/finding.hpp"
#include "model/server_audit.hpp"
#include "model/view.hpp"

namespace pgcm::preflight {

// The servers that would not listen on network.virtual_ip.
void diagnose_listeners(const config::Config& config, const Checkup& checkup, CheckResults& found);
// What only the agents know. Adds nothing for a node that has such a finding already.
void diagnose_reported_routes(const View& view, CheckResults& found);

}  // namespace pgcm::preflight
