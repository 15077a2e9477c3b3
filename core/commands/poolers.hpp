#pragma once
// `pgcm pooler`: the poolers that the cluster stores, and the state of all.
#include <boost/asio/awaitable.hpp>

#include "commands/commands.hpp"

namespace pgcm::commands {

struct PoolerStatus {
    config::Pooler pooler;
    std::string route{};  // a node's name, or an address that is none's; empty: unknown
    std::string pool_mode{};
    bool is_paused = false;  // by pgcm
    std::optional<Error> problem{};
};

std::vector<PoolerStatus> pooler_statuses(const config::Config& config);

// The membership change. Error: the pooler cannot be controlled from this host. Unless it is a dry run, this points the
// pooler at the primary.
Result<MembersRequest> request_to_add(const config::Config& config, const config::Pooler& pooler, bool dry_run);
Result<MembersRequest> request_to_remove(const config::Config& config, const NodeName& pooler);

// The step that a join skips while a pooler has no file for the node.
inline constexpr std::string_view pooler_files_step = "pooler_files";

struct MissingPoolerFile {
    NodeName pooler, node;
    bool is_certain = false;  // false: the pooler did not answer
};

// For a node that a membership change would make eligible, or give another address: its election would leave all
// clients of that pooler without a server.
boost::asio::awaitable<std::optional<MissingPoolerFile>> find_missing_pooler_file(const config::Config& before,
                                                                                  const config::Config& after);

}  // namespace pgcm::commands
