#pragma once
// The order in which the agents of two sites load a new membership (PROTOCOL.md, "Sites"). Pure.
#include "model/policy.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

// An agent that loads a membership logs in to every server again. The primary's must do so before its lease ends, and
// on busy hosts it is too late if all agents log in at once. So the others wait for it, while that lease may last.
// `known_since`: when this agent first saw a newer membership than its own.
bool awaits_primary_reload(Edition newest, BootTime known_since, const View& view, const Policy& policy);

}  // namespace pgcm::failover
