#pragma once
// A server of the new version on a scratch directory, beside the running one. It has no TCP port, and ends with this
// object or with the process.
#include <future>

#include "node/sql.hpp"
#include "os/process.hpp"
#include "upgrade/record.hpp"

namespace pgcm::upgrade {

// The command line of such a server. Later options override these.
Invocation trial_invocation(const Copy& copy, const node::HostServer& server);

class TrialServer {
  public:
    // `socket_dir` is private to the server's user.
    TrialServer(Copy copy, const std::string& socket_dir, const std::string& superuser);
    ~TrialServer() { stop(); }
    TrialServer(const TrialServer&) = delete;
    TrialServer& operator=(const TrialServer&) = delete;

    // Returns when it accepts connections. Error: it has ended, with what it logged.
    Result<void> start(const std::vector<std::string>& options);
    void stop();

    const node::HostServer& server() const { return server_; }

  private:
    Copy copy_;
    node::HostServer server_;
    std::future<Result<Outcome>> ended_;
};

}  // namespace pgcm::upgrade
