#pragma once
// A server is judged by a new login and a local commit (PROTOCOL.md, "A server that does not serve"). Pure.
#include "model/decision.hpp"
#include "model/state.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

// Every error is, but for those that no restart or failover would cure. `sqlstate` may be empty.
bool is_server_fault(std::string_view sqlstate, std::string_view message);

// Of the running local server: what the agent's test has found, or else the probe.
std::optional<ServiceFault> service_fault(const View& view);
// That fault is an error that neither a lack of resources nor a permission explains.
bool shows_damage(const View& view);
// The server works, but rejects the new logins that most actions need.
bool is_agent_locked_out(const View& view);
// By its agent's status, a client could not log in or commit there.
bool reports_fault(const NodeName& node, const View& view, const Policy& policy);
// How long a primary that cannot start is waited for.
milliseconds failed_start_timeout(const Policy& policy);

// Whether the probes are to find Observation::last_commit.
bool needs_commit_evidence(const State& state);
void track_service(State& state, const View& view, const Policy& policy);
// The first action of this decision begins.
void record_remedy(State& state, const View& view, const Decision& decision);

}  // namespace pgcm::failover
