#pragma once
// `pgcm alter --addresses`: gives this host the new addresses of nodes, without a primary (PROTOCOL.md, "Addresses").
#include "commands/commands.hpp"

namespace pgcm::commands {

struct AddressesRequest {
    std::vector<std::string> addresses;  // "p1=10.0.1.1"
    bool dry_run = false;
    Progress progress{};  // may be empty
};

// Needs a local node and its agent. Stores the addresses in the membership once a majority of the voters is in reach;
// until then it succeeds with skipped steps that name the hosts on which it must run too. Error: refused, when an
// address leads to the wrong server.
Result<CommandResult> change_addresses(config::Config config, const AddressesRequest& request);

}  // namespace pgcm::commands
