#pragma once
// When a node may be taken out for maintenance, and when the next one may.
#include "model/view.hpp"

namespace pgcm::failover {

// Why the primary or its commits would not survive the absence of that node and of those already in maintenance.
// Empty: they would.
std::string against_maintenance(const View& view, const Policy& policy, const NodeName& node);

// What a healthy cluster still lacks for a few seconds after a node has returned. Empty: nothing, so any one node may
// go down now.
std::string unsettled(const View& view, const Policy& policy);

}  // namespace pgcm::failover
