#pragma once
// A server beside the node's own: for a test start, a rehearsal, or the recovery of a copy. It reads the site's
// configuration, but has no TCP port, never archives or streams, runs neither the site's workers nor its triggers, and
// shares no file with the running server. Each call blocks.
#include <future>

#include "server/data_directory/data_directory.hpp"
#include "server/programs.hpp"

namespace pgcm::server {

// Arguments of postgres. A later one overrides an earlier one.
using ServerOptions = std::vector<std::string>;

constexpr bool has_login_triggers(int version) {
    return version >= 17;
}

// Those of every scratch server, and of the servers that pg_upgrade starts itself.
ServerOptions isolating_options(int version);
// The running server has the memory.
inline const ServerOptions small_server_options{"--shared_buffers=32MB", "--huge_pages=off"};

// Creates an empty, private directory for the socket and the log.
Result<void> prepare_work_dir(const std::string& work_dir);
// With these, whoever can enter that directory can log in and commit.
ServerOptions trusting_options(const std::string& work_dir);

class ScratchServer {
  public:
    enum class Lifetime { this_object, until_stopped };

    ScratchServer(ServerFiles files, int version, std::string work_dir)
        : files_(std::move(files)), version_(version), work_dir_(std::move(work_dir)) {}
    ~ScratchServer() { stop(); }
    ScratchServer(const ScratchServer&) = delete;
    ScratchServer& operator=(const ScratchServer&) = delete;

    // For a caller that runs it to its end. `options` cannot lift the isolation.
    Invocation invocation(const ServerOptions& options) const;
    // Returns when it accepts connections. Error: it has ended, with what it logged.
    Result<void> start(const ServerOptions& options, Lifetime lifetime = Lifetime::this_object);
    bool accepts_connections() const;

    // `mode` is one of pg_ctl's. Does not wait.
    Result<void> request_shutdown(const std::string& mode) const;
    // Ends a server that has the lifetime of this object.
    void stop();

  private:
    ServerFiles files_;
    int version_;
    std::string work_dir_;
    std::future<Result<Outcome>> ended_;
};

}  // namespace pgcm::server
