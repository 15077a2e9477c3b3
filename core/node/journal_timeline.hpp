#pragma once
// A node's part of the timeline of `pgcm history`, as its agent sends it.
#include "node/child_call.hpp"
#include "output/timeline.hpp"

namespace pgcm::node {

// Of the agent's journal. Blocks.
History read_history(const std::string& state_dir, std::optional<WallTime> since);

// Reads the journal in a child process.
boost::asio::awaitable<Result<std::string>> packed_timeline(std::string state_dir, std::optional<WallTime> since);
std::vector<output::TimelineEvent> unpack_timeline(const Fields& fields, const NodeName& node);

}  // namespace pgcm::node
