#pragma once
// A server that Patroni still runs. init and join then only prepare the host, and leave the agent stopped: Patroni must
// answer the load balancer's health checks until the moment at which the agent can take its port.
#include "bootstrap/host_settings.hpp"
#include "bootstrap/host_steps.hpp"

namespace pgcm::bootstrap {

Result<bool> is_patroni_connected(const HostServer& server);

// Whether Patroni manages this running server and is connected to it. Error: refused, if Patroni is not paused; with
// `before_pause`, if it is not there.
Result<bool> runs_under_patroni(const HostServer& server, const SetUpRequest& request);

// Error: refused. Patroni would start the server with its own values on the command line.
Result<void> check_needs_no_restart(const std::vector<Setting>& settings);

// Takes the place of HostSteps::start_agent.
void prepare_takeover(HostSteps& steps, const HostServer& server, const SetUpRequest& request);

}  // namespace pgcm::bootstrap
