#pragma once
// What the state directory has of a cluster that its host has left. In another cluster, an agent that remembers it does
// nothing or refuses to fail over, and uses the former repository, paths and secrets.
#include "bootstrap/host_steps.hpp"

namespace pgcm::bootstrap {

// An agent has run with this directory.
bool has_agent_state(const std::string& state_dir);
bool remembers_other_system(const std::string& state_dir, const std::string& system_identifier);

// Error: refused. A running agent would keep the former configuration, and store its state again.
Result<void> check_former_agent_has_ended(const std::string& state_dir, const std::string& instance);
// The step that renames those files.
void set_former_state_aside(HostSteps& steps, const std::string& state_dir);

}  // namespace pgcm::bootstrap
