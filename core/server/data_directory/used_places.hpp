#pragma once
// The places that servers use, which no removal, pg_rewind or clone may take away. Blocks, as data_directory.hpp does.
#include "os/removal.hpp"
#include "server/data_directory/data_directory.hpp"

namespace pgcm::server {

// Begins the names of the copies inside a data directory that is a mount point. pg_basebackup skips such names.
inline constexpr std::string_view inner_copy_prefix = "pgsql_tmp.pgcm-";
// Begins the names of the side copies (clone_directory.hpp) that a restore keeps until it is finished.
inline constexpr std::string_view kept_copy_prefix = "before-";
// The side copy of data that may be the only sound one. A second one gets a number.
inline constexpr const char* suspect_copy = "suspect";

// Whether PostgreSQL keeps data in a directory of this name, at the top of a data directory.
bool is_postgres_directory(std::string_view name);
// The same for the files that PostgreSQL and its tools write there. A site's file may have a similar name.
bool is_postgres_file(std::string_view name);
// Whether the name is that of a configuration file, a certificate or a key.
bool is_configuration(const std::string& name);

// The links in pg_tblspc. An in-place tablespace is a directory there, and is left out.
Paths tablespace_links(const std::string& data_dir);
// In a tablespace's location, each major version has a directory such as PG_15_202209061.
bool is_tablespace_of_version(const std::string& name, int major);

// The configuration files, certificates and keys that the server's settings name.
Paths configured_files(const ServerFiles& place);
std::string log_directory(const ServerFiles& place);

// Everything that this server uses, whether it runs or not, and what the other running servers of this host use.
Paths places_in_use(const ServerFiles& place);
// What the running servers of this host use, except the one in that directory.
Paths places_of_other_servers(const std::string& data_dir);
// Data directories, and tablespaces of another version than `major`, below a directory. Their servers may be stopped.
Paths foreign_data_in(const std::string& directory, int major);
// The files and directories in a linked pg_wal that are not PostgreSQL's.
Paths foreign_entries_in_wal(const std::string& wal);
// The side copies inside a data directory that only the operator may give up.
Paths kept_copies_inside(const std::string& data_dir);

// What replacing or moving the data directory would take from somebody else, in words. Empty: nothing.
std::string replacement_hazard(const ServerFiles& place);
Result<void> refuse_if_shared(const ServerFiles& place);
// The same for pg_rewind. It removes all that its source lacks, also in tablespaces, pg_wal and mounted file systems.
std::string rewind_hazard(const ServerFiles& place);

}  // namespace pgcm::server
