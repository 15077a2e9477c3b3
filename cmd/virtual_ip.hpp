#pragma once
// The checks before and after `pgcm config set network.virtual_ip`.
#include "commands/commands.hpp"

namespace pgcm::cmd {

// Error: refused, if the address is in use or in no subnet of this host.
Result<void> check_virtual_ip(const config::Config& config, const config::Config& target);

// A step that ends when the primary answers at the address, and every node could take it.
Result<void> wait_for_virtual_ip(const config::Config& config, OperationReport& report,
                                 const commands::Progress& progress);

}  // namespace pgcm::cmd
