#pragma once
// The conditions that a membership change checks and waits for. Pure. Each returns the obstacle in words, or an empty
// string if there is none.
#include "failover/membership/change_plan.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

// The target would stop the primary, block its commits, or be misread by an agent.
std::string against_request(const ChangeRequest& request, const View& view);

// An agent in view is of a release before that protocol.
std::string outdated_agent(const View& view, int least_protocol = protocol_with_cluster_keys);
// An agent's status message, with the item by which outdated_agent() recognizes this release.
std::string with_protocol_version(std::string message);

// The primary's agent runs an operation or a hook, and would load a new version only after its lease has ended.
std::string busy_agent(const Observation& primary, const Policy& policy);
// An agent's status message, with the item that busy_agent() reads.
std::string with_busy_agent(std::string message);

// The primary's agent works by another version of the membership.
std::string against_primary_rules(const Observation& primary, Edition edition);
// The primary's synchronous_standby_names promise less than the policy.
std::string against_sync_names(const Observation& primary, const Policy& policy);
// Too few synchronous standbys have flushed the primary's WAL up to that position.
std::string against_replication(const Observation& primary, const Policy& policy, Lsn position, const View& view);

}  // namespace pgcm::failover
