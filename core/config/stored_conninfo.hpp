#pragma once
// Whoever has the password of pgcm's role can write the membership. So a stored connection string chooses the server,
// and how to secure the connection. The role, and what the server is told to load, come from this host's file.
#include "config/config.hpp"

namespace pgcm::config {

// Removes from the nodes, witnesses and poolers of `config` all that is neither harmless nor in a connection string of
// `file`. Returns what it has removed.
std::vector<Override> restrict_stored_conninfos(Config& config, const Config& file);
// The same for one witness.
Witness restricted_witness(Witness witness, const Config& file);

// For a host that keeps no membership: the members' password files and client certificates do not exist there.
void use_credentials_of(const Config& file, Config& config);

}  // namespace pgcm::config
