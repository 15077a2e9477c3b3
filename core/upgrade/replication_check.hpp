#pragma once
// Whether the slots and subscriptions of the running server would survive pg_upgrade. Blocks.
#include "upgrade/node_check.hpp"

namespace pgcm::upgrade {

// Adds the slots that are not a node's to `check`, and on the primary the problems.
Result<void> check_replication(const config::Config& config, const node::HostServer& server, int old_version,
                               NodeCheck& check);

// A connected logical consumer that has changes left to confirm. pg_upgrade fails unless it does.
struct OwingConsumer {
    int pid = 0;  // of its walsender
    std::string slot, confirmed;
};
// Of a running primary.
Result<std::vector<OwingConsumer>> owing_consumers(const Copy& copy);
// Error: one of them confirms nothing within the timeout, and so would fail the upgrade during the outage.
Result<void> await_owing_consumers(const Copy& copy, milliseconds timeout);

}  // namespace pgcm::upgrade
