#pragma once
// The modes and groups of a copy's directories. With group access, a backup tool reads the files as another user.
#include "os/files.hpp"
#include "upgrade/record.hpp"

namespace pgcm::upgrade {

struct CopyAccess {
    // By the path below the data directory: "", "/pg_wal", and "/pg_tblspc/16400" for a tablespace's location.
    std::map<std::string, Ownership> places;

    bool allows_group() const;
};

// Read it before pg_upgrade, whose CREATE TABLESPACE resets the mode of each location.
Result<CopyAccess> access_of(const Copy& copy);
enum class AccessSync { each_file, by_caller };
// To those places of `copy`, and with group access to the server's files in them.
Result<void> apply_access(const CopyAccess& access, const Copy& copy, AccessSync sync);

// Why pg_basebackup would fail on the site's files in that copy; empty: no reason is known.
std::string basebackup_obstacle(const Copy& copy);

// Creates it if it is missing, and those above it, which all users may enter. On disk before it returns.
Result<void> create_directory_like(const std::string& path, const std::string& model);

}  // namespace pgcm::upgrade
