#pragma once
// What commands check and write in etcd when a cluster begins or ends to use it. Each call has its own connections.
#include <boost/asio/awaitable.hpp>

#include "config/config.hpp"

namespace pgcm::etcd {

namespace asio = boost::asio;

// --- these change nothing

// Error: no endpoint answers, or the keys of the cluster cannot be written.
asio::awaitable<Result<void>> check_any_endpoint(const config::Config& config);
// The same for each endpoint. Error: usage, if two belong to different etcd clusters.
asio::awaitable<Result<void>> check_each_endpoint(const config::Config& config);
// One client URL of each member that lease.etcd does not list, and that passes check_each_endpoint() beside the others.
// Empty if etcd does not tell its members.
asio::awaitable<Result<std::vector<std::string>>> usable_unlisted_members(const config::Config& config);
// Whether both use the same etcd cluster. Error: one of them has no usable endpoint.
asio::awaitable<Result<bool>> share_etcd(const config::Config& one, const config::Config& other);
// Error: a cluster with another system identifier has claimed this name, or an unknown one votes by it. An empty
// `system` matches none.
asio::awaitable<Result<void>> check_name(const config::Config& config, std::string system);

// ---

// Claims the name, or fails as check_name() does. Versions older than the cluster's present one get no vote.
asio::awaitable<Result<void>> claim_name(const config::Config& config, std::string system);
// Versions older than `last` get no vote, so that a node which missed the change cannot lead by the old rules.
asio::awaitable<Result<void>> release_name(const config::Config& config, Edition last);
// From then on etcd gives no vote to an agent with an older membership.
asio::awaitable<Result<void>> record_membership(const config::Config& config, Edition edition);

// Each agent proves by a write that it can use the endpoints of a proposal.
asio::awaitable<Result<void>> clear_logins(const config::Config& config);
asio::awaitable<Result<void>> record_login(const config::Config& config);
asio::awaitable<Result<std::vector<NodeName>>> read_logins(const config::Config& config);

}  // namespace pgcm::etcd
