#pragma once
// The host's part in a recovery from a lost majority. These functions block on the disk.
#include "config/members.hpp"
#include "model/state.hpp"

namespace pgcm::node {

// Whether the local node of `before` is a member of `recovered`. A new host may have joined under its name.
bool is_still_member(const config::Config& before, const config::Config& recovered);

// For a survivor: stores the membership, and the agent's state as it is after the recovery.
Result<void> store_recovery(const config::Config& config, const config::Membership& members, const State& state);

// For a host that the recovery dropped: stops its server, then stores the membership, so that no agent starts again.
// The membership must lack the local node.
Result<void> stand_down(const config::Config& config, const config::Membership& members);

}  // namespace pgcm::node
