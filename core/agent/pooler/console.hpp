#pragma once
// The commands that pgcm sends to the admin console of one PgBouncer (FACTS.md 49).
#include "agent/pooler/files.hpp"
#include "postgres/session.hpp"

namespace pgcm::agent {

// The application_name of the session that shows that whoever paused a pooler is alive.
inline constexpr std::string_view pause_holder_session = "pgcm-pause";

// Of its clients and of its console.
Address pooler_address(const config::Pooler& pooler);

struct PoolerState {
    Address route;
    std::vector<Address> nodes;  // that have a file; empty until an agent has repointed it once
    bool paused_by_pgcm = false;
    std::vector<std::string> paused_databases;  // on the route
};

// Error: the pooler has no file for a node that can become primary.
Result<void> check_pooler_files(const PoolerState& state, const config::Pooler& pooler, const config::Config& config);

class PoolerConsole {
  public:
    template <class T>
    using Task = boost::asio::awaitable<Result<T>>;

    PoolerConsole(const boost::asio::any_io_executor& executor, const config::Config& config,
                  const config::Pooler& pooler, std::string_view application_name = "pgcm");

    // Each call connects if needed, and its error names the pooler.
    Task<PoolerState> state();
    Task<std::string> setting(std::string name);
    Task<void> repoint(Address address);
    // Disconnects the clients of the databases that still use a connection to an earlier route: on a lost host their
    // transactions would never end. Leaves those databases paused.
    Task<void> kill_stale_connections();

    Task<void> mark_paused();
    // Waits until no server connection is in use. Error: timeout; the pooler then stays paused.
    Task<void> pause(milliseconds timeout);
    // Ends the pause that mark_paused() announced. With `was_paused` false, a pause by the operator stays.
    Task<void> resume(bool was_paused = true);
    Task<void> heartbeat();
    // A text that changes each second while the holder of a pause is alive; empty if it is not connected.
    Task<std::string> holder_activity();
    // The sessions that keep a pause from completing, in words.
    Task<std::string> busy_sessions();

    const config::Pooler& pooler() const { return pooler_; }

  private:
    using Rows = std::vector<std::map<std::string, std::string>>;
    Task<Rows> run(std::string command, milliseconds timeout = 0ms);
    Task<void> order(std::string command);

    config::Pooler pooler_;
    postgres::Conninfo conninfo_;
    milliseconds timeout_;
    postgres::Resolver resolver_;
    postgres::Session session_;
};

}  // namespace pgcm::agent
