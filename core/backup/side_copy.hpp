#pragma once
// A copy of the data beside the data directory: restored from the repository, and recovered by a scratch server.
// Each call blocks.
#include "backup/plan.hpp"
#include "server/scratch_server.hpp"

namespace pgcm::backup {

// The cause in the log of a failed recovery.
std::string recovery_failure(const std::string& log);

class SideCopy {
  public:
    // `node`: beside a server of the same cluster, whose tablespaces and configuration it respects. `fresh`: it gets
    // the backup's tablespace locations. `spare`: it keeps its tablespaces beside itself.
    enum class Host { node, fresh, spare };

    // `files` are those of the data directory. `work_dir` is created for the socket and the log.
    SideCopy(server::ServerFiles files, std::string name, std::string work_dir, Host host = Host::node);

    const std::string& path() const { return path_; }
    bool exists() const;
    server::ServerFiles files() const;

    // Error: refused, if the copy would not fit, or could not take the data directory's place.
    Result<void> check_room(const RestorePlan& plan) const;
    // Replaces what an earlier attempt has left.
    Result<void> restore(Repository& repository, const RestorePlan& plan, const Watch& watch) const;
    // Gives it this node's configuration and own files.
    Result<void> adopt_configuration() const;

    // Replays up to the target, and stops there as a standby.
    Result<void> recover(const Repository& repository, const RestorePlan& plan, const Watch& watch) const;
    // Replays up to the target, begins a timeline that the archive does not have, and calls `work` with that server and
    // the result of check_recovery(). A copy without a plan replays its own timeline. The new WAL stays in pg_wal, to
    // be archived if the copy is ever used.
    using Work = std::function<Result<void>(const node::HostServer&, const std::string& reached)>;
    Result<void> promote(Repository& repository, const std::optional<RestorePlan>& plan, const Work& work,
                         const Watch& watch) const;

    // Starts a promoted copy, which then outlives this process. It can never archive again.
    Result<node::HostServer> start() const;
    bool is_running() const;
    Result<void> stop() const;

    Result<void> remove() const;

  private:
    Tablespaces places_for(const Tablespaces& tablespaces, const std::string& stamp) const;
    Result<void> check_tablespace_links(const Tablespaces& places) const;
    Result<void> prepare_recovery() const;
    int version() const { return server::major_version(path_).value_or(0); }
    server::ScratchServer scratch() const { return {files(), version(), work_dir_}; }
    node::HostServer login() const { return node::scratch_login(files(), version(), work_dir_, owner_name(path_)); }
    server::ServerOptions server_options() const;
    using Ready = std::function<Result<void>(const node::HostServer&)>;
    Result<void> replay(const Repository& repository, const std::optional<RestorePlan>& plan, const Ready& work,
                        const Watch& watch) const;
    Result<void> run_server(const Repository& repository, const std::optional<RestorePlan>& plan, const Ready& work,
                            const Watch& watch) const;
    Result<void> end_processes() const;

    server::ServerFiles files_;
    std::string name_, path_, work_dir_;
    Host host_;
};

}  // namespace pgcm::backup
