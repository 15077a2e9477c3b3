#pragma once
// What a restore must not turn back in the catalog: the passwords, pgcm's tables, the membership and the promotion
// marker. Each function takes a server on which pgcm is a superuser, and blocks.
#include "backup/node_settings.hpp"
#include "config/members.hpp"
#include "operation/record.hpp"

namespace pgcm::backup {

// The statements that give another copy the passwords and the tables of this one. They hold password hashes.
Result<std::string> capture_catalog(const node::HostServer& present);

// Runs those statements on a copy that was just promoted, and makes it the primary of these members, in their term.
// Returns its timeline.
Result<Timeline> carry_over_catalog(const node::HostServer& restored, const std::string& captured,
                                    const config::Config& config, const config::Membership& members,
                                    const operation::PlannedOperation& operation);

// For a new cluster: removes all that refers to the lost one, so that none of its hosts can log in.
Result<Timeline> forget_former_cluster(const node::HostServer& restored);

// Notes in the history file of a stopped copy which timeline the clients leave for it.
Result<void> note_departure(const std::string& data_dir, Timeline timeline, const Departure& departure);

}  // namespace pgcm::backup
