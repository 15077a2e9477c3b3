#pragma once
// What a view shows of the agents: whether they run, where they can log in, and the alerts that only they can see.
#include <set>

#include "model/alert.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

// Its agent has a session on some node.
bool is_connected(const Observation& node, const View& view);
// It is connected to some node, or a timer has run it lately. Also if the view has no sessions to tell by.
bool has_agent(const Observation& node, const View& view, const Policy& policy);
// A cluster that files configure and that uses no lease may only be monitored.
bool expects_agents(const View& view, const Policy& policy);
// Its agent gets no new login on its own server, though its open sessions may go on.
bool reports_lockout(const Observation& node, const View& view);
// Whether the agent of `node` is logged in to that server or witness, which accepts connections from here.
bool is_logged_in(const Observation& node, const Observation& voter, const View& view);

// Each appends to an agent's status message; older agents ignore that.
// `rejecting` are the voters that keep its sessions, but admit no new one.
std::string with_failed_logins(std::string message, const View& view, const std::set<NodeName>& rejecting = {});
// The local server has written files with fsync off, which the agent has not synced since.
std::string with_unsynced_files(std::string message);
// The alerts' messages are cut to what the servers of the view can show.
std::string with_host_alerts(std::string message, const Alerts& alerts, const View& view);

// The server's own settings, and fsync for as long as its agent reports unsynced files.
std::vector<WeakDurability> weak_durability_of(const Observation& node, const View& view);

bool is_host_alert(AlertCode code);
bool is_critical_on_primary(AlertCode code);
// Those in the status message of that node's agent.
Alerts host_alerts_of(const Observation& node, const View& view);

}  // namespace pgcm::failover
