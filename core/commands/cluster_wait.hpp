#pragma once
// Waits for a state of the whole cluster.
#include <functional>

#include "commands/commands.hpp"

namespace pgcm::commands {

// Probes the cluster until the condition holds. Returns false after the timeout.
asio::awaitable<bool> probe_until(const config::Config& config, milliseconds timeout,
                                  const std::function<bool(const View&)>& condition);

// Waits up to 10 s until there is no kind of warning that `before` did not have, so that `pgcm status` does not report
// the end of a successful operation as a problem.
asio::awaitable<void> wait_for_alerts_to_clear(const config::Config& config, const View& before);

}  // namespace pgcm::commands
