#pragma once
// What is lost together with a host or a site. Pure.
#include <set>
#include "model/view.hpp"

namespace pgcm::failover {

using Hosts = std::set<std::string>;  // as model/placement.hpp calls them

// Of a server or a voter. All votes at one address, as those of etcd, have one.
std::string host_of(const Observation& voter, const View& view);
// That have a voter or a member of etcd.
Hosts all_hosts(const View& view);
bool has_shared_host(const View& view);
// By each `site` that a node has.
std::map<std::string, Hosts> hosts_by_site(const View& view, const Policy& policy);

// Whether this server or voter is left after their loss.
bool outlives(const Observation& voter, const Hosts& lost, const View& view);

}  // namespace pgcm::failover
