#pragma once
// The backup settings on one node: in the table pgcm.backup, in its state directory, and in its server. Blocks.
#include "backup/repository.hpp"
#include "config/config.hpp"

namespace pgcm::backup {

struct StoredSettings {
    std::int64_t version = 0;  // 0: there are none
    Settings settings;
};

// The local server, logged in as a superuser.
Result<node::HostServer> local_server(const config::Config& config);
// The first row of the last statement, in the database pgcm; NULL is an empty text.
Result<std::vector<std::string>> query_row(const node::HostServer& server, const std::string& sql);

struct ServerState {
    bool is_primary = false;
    std::uint64_t system_identifier = 0, segment_bytes = 0;
    Timeline timeline;  // of a standby: that of its last restartpoint
    std::optional<WallTime> last_archived_at;
    Tablespaces tablespaces;
    WallTime now;
    bool is_archiver_failing = false;
    std::string last_archived{};  // a file's name
    Lsn position{};               // of a primary
};
Result<ServerState> read_server_state(const node::HostServer& server);

// On the primary. Returns what it has stored.
Result<StoredSettings> store_in_cluster(const config::Config& config, const Settings& settings);
Result<StoredSettings> read_from_cluster(const config::Config& config, const node::HostServer& server);

// Those that this node has applied.
Result<StoredSettings> read_applied(const std::string& state_dir);
// Sets archive_command and the like. archive_mode then waits for a restart.
Result<void> apply(const config::Config& config, const StoredSettings& stored);
// Replaces the restore_command that 0.2.0 has set, which pg_rewind cannot use.
Result<void> update_restore_command(const node::HostServer& server, const Repository& repository);
// Error: refused, if the server archives by other means.
Result<void> check_archiving_is_free(const config::Config& config, const node::HostServer& server, bool may_replace);

inline std::string backup_dir_of(const config::Config& config) {
    return config.state_dir + "/backup";
}
// Error: refused, before `pgcm backup setup`.
Result<std::unique_ptr<Repository>> local_repository(const config::Config& config);

}  // namespace pgcm::backup
