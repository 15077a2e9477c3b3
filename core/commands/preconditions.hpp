#pragma once
// What must hold before a command changes the cluster, by one view of it.
#include "commands/shared.hpp"

namespace pgcm::commands {

// The only primary. Error: refused, with `hint` if there is none.
Result<const Observation*> require_primary(const View& view, std::string hint = "pgcm status");

// Error: refused, because the cluster is paused or the agent of that node does not run.
Result<void> check_agent_can_act(const View& view, const NodeName& node);

// Error: busy, while the agents carry out a planned operation. One that is scheduled for later is not in the way.
Result<void> check_no_operation(const View& view);
// Error: refused, while an agent carries out such a request, or will.
Result<void> check_no_switchover(const View& view);
Result<void> check_no_rebuild(const View& view);

tl::unexpected<Error> other_operation(const std::string& title, const std::string& by);

}  // namespace pgcm::commands
