#pragma once
// What an interrupted initdb or pg_createcluster leaves looks like a server, and neither program continues it. A marker
// beside the data directory tells it from a site's own server. All of it blocks.
#include "bootstrap/host_server.hpp"

namespace pgcm::bootstrap {

// The files of a database, tablespace or table that initdb has not made. What cannot be read counts as such.
bool has_user_objects(const std::string& data_dir);

// pgcm began to create this server and was interrupted. It is not running, and has no database or table of a user.
bool is_unfinished_server(const std::string& data_dir);

// Moves an unfinished server aside. Writes the marker if the server's directories are empty then.
Result<void> begin_creation(const HostServer& server);
// Removes the marker, if there is one.
Result<void> end_creation(const HostServer& server);

}  // namespace pgcm::bootstrap
