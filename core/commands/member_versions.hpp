#pragma once
// Builds the membership versions of a change, each validated as every agent will validate it.
#include "commands/commands.hpp"
#include "failover/membership/change_plan.hpp"

namespace pgcm::commands {

// The configuration file of `host` with that membership, ignoring its transition.
Result<config::Config> configuration_with(const config::Config& host, config::Membership members);

// The configuration without the temporary edits of an interrupted change.
config::Config intended_configuration(config::Config config, const std::optional<Transition>& unfinished);

// The configuration after the request. A member that is already added or removed is no error.
Result<config::Config> requested_configuration(config::Config config, const MembersRequest& request);

Result<config::Membership> membership_version(config::Config config, std::optional<Transition> transition);

}  // namespace pgcm::commands
