#pragma once
// Changes the files of this host's HAProxy and PgBouncer, and reloads them. Each call blocks, can be repeated after a
// kill, and does nothing on a host without such files. They return whether they have changed something.
#include "commands/routes/haproxy_servers.hpp"

namespace pgcm::commands {

// A file that HAProxy rejects is replaced by the former one.
Result<bool> update_haproxy(const std::string& file, const config::Config& config, const ResolveHost& resolve);

// The files of former members stay, because PgBouncer may still have one loaded.
Result<bool> update_pgbouncer(const std::string& directory, const config::Config& config, const NodeName& primary);

// Only if the role pgcm has the former password there: a pooler may have one of its own.
Result<bool> update_auth_file(const std::string& directory, const std::string& former, const std::string& password);
Result<std::string> with_pooler_password(const std::string& auth_text, const std::string& former,
                                         const std::string& password);

// Writes the file, and restarts pgcm-serve, which reads it only at its start.
Result<bool> update_own_file(const config::Config& config);

}  // namespace pgcm::commands
