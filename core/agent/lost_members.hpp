#pragma once
// Without members.json a host has only the nodes of its file, which for the first host is itself. It must not start as
// a primary beside a successor that it cannot see. As a standby it reads the membership from its catalog.
#include "config/config.hpp"

namespace pgcm::agent {

// Blocks. True: it has made a stopped primary a standby, because that has slots of nodes that the file does not list.
Result<bool> demote_if_members_are_lost(const config::Config& config);

}  // namespace pgcm::agent
