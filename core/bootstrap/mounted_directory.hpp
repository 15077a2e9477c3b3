#pragma once
// A data directory that is a mount point, before pgcm manages it. All of it blocks.
#include "bootstrap/host_server.hpp"

namespace pgcm::bootstrap {

// Removes an empty lost+found, and gives a new file system to the server's owner. Returns a remark, if any.
// Error: refused, if lost+found has files and there is no server yet.
Result<std::string> prepare_mount_point(const HostServer& server);

// An unused name under which a file or directory is kept when pgcm replaces it.
std::string backup_name(const std::string& path);
// For the server's data directory; beside the target, if that is a symbolic link.
std::string data_backup_name(const HostServer& server);
// Moves the stopped server to `backup`. Out of a mount point it is copied, and removed once the copy is on disk.
// A symbolic link stays valid.
Result<void> move_data_directory(const HostServer& server, const std::string& backup);
// Leaves a mount point, or the target of a symbolic link, empty.
Result<void> remove_data_directory(const HostServer& server);

}  // namespace pgcm::bootstrap
