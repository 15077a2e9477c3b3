#pragma once
// Would all clients of a pooler follow the next change of primary? Each error is a refusal that names the pooler.
#include "node/pooler/console.hpp"

namespace pgcm::node {

// The nodes that an entry with this address reaches, by any of their names. Its host may be a list.
boost::asio::awaitable<std::vector<NodeName>> nodes_at(Address address, const config::Config& config,
                                                       postgres::Resolver& resolver);

// Error: the pooler has no file for a node that can become primary.
Result<void> check_pooler_files(const PoolerState& state, const config::Pooler& pooler, const config::Config& config);

// Error: several processes answer at the console's address, or none.
boost::asio::awaitable<Result<void>> check_single_process(PoolerConsole& console, const config::Config& config);

// An entry that names a node, and that the files of the nodes do not know, is on the primary now or on another node. A
// planned change of primary must not be refused for the second kind: it may lead back there.
enum class StrayEntries { on_primary, all };

// Both of these checks, and that no entry would stay behind.
boost::asio::awaitable<Result<void>> check_pooler(PoolerConsole& console, PoolerState state,
                                                  const config::Config& config, StrayEntries stray);

}  // namespace pgcm::node
