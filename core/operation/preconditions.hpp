#pragma once
// What must hold before a command changes the cluster, by one view of it.
#include "model/decision.hpp"
#include "model/error.hpp"
#include "model/view.hpp"

namespace pgcm::operation {

// "p2 lags by 16 MB (lag_over_max)"; several with "; " between them.
std::string told(const Reason& reason);
std::string told(const Reasons& reasons);

// Refused, for a command that needs one primary.
std::unexpected<Error> many_primaries();
// The same; reports a failed login if that may hide the primary.
std::unexpected<Error> no_primary(const View& view, std::string hint = "pgcm status");
// The error for the first node that rejects pgcm's login, if no primary was found.
std::optional<Error> failed_login(const View& view);

// The only primary. Error: refused, with `hint` if there is none.
Result<const Observation*> require_primary(const View& view, std::string hint = "pgcm status");

// Error: refused, because this host has lost its membership file.
Result<void> check_members_are_known(const View& view, const Policy& policy);

// Error: refused, because the cluster is paused or the agent of that node does not run.
Result<void> check_agent_can_act(const View& view, const NodeName& node);

// Error: busy, while the agents carry out a planned operation. One that is scheduled for later is not in the way.
Result<void> check_no_operation(const View& view);
// Error: refused, while an agent carries out such a request, or will.
Result<void> check_no_switchover(const View& view);
Result<void> check_no_rebuild(const View& view);

std::unexpected<Error> other_operation(const std::string& title, const std::string& by);

}  // namespace pgcm::operation
