#pragma once
// How each node gets the files of its new copy, and which node keeps the old version for a rollback.
#include "upgrade/node_check.hpp"

namespace pgcm::upgrade {

// The cheapest method that works for all databases and tablespaces, tried with a small file of each. `scratch` is a
// directory on the file system of the new copy. Blocks.
FileTransfer best_method(const Copy& old_copy, const std::string& scratch);

// Changes the methods of the nodes, of which the primary is the first, so that one promotable node does not link.
// Returns that node; empty if none links.
NodeName choose_methods(std::vector<NodeCheck>& nodes, const Policy& policy, bool may_link);

}  // namespace pgcm::upgrade
