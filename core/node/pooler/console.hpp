#pragma once
// The commands that pgcm sends to the admin console of one PgBouncer (FACTS.md 49).
#include "node/pooler/files.hpp"
#include "postgres/session.hpp"

namespace pgcm::node {

// The application_name of the session that shows that whoever paused a pooler is alive.
inline constexpr std::string_view pause_holder_session = "pgcm-pause";

// Of its clients and of its console.
Address pooler_address(const config::Pooler& pooler);
postgres::Conninfo console_conninfo(const config::Config& config, const config::Pooler& pooler);

inline constexpr const char* pooler_files_hint =
    "copy its pgbouncer.ini into DIR, run `pgcm config pgbouncer --output DIR` (with --dir if PgBouncer's directory "
    "is not /etc/pgbouncer), install the files, and reload PgBouncer";

// The name under which PoolerConsole::show_fallback_entry() shows "*".
inline constexpr std::string_view fallback_sample_database = "pgcm_sample";

// An entry of the site's, or a database that a client has reached through "*".
struct PoolerDatabase {
    std::string name;
    Address address;
    std::string options;  // those that the console shows
    bool is_paused = false;
    bool operator==(const PoolerDatabase&) const = default;
};

struct PoolerState {
    Address route;               // without a host until an agent has repointed a pooler with the site's own file
    std::vector<Address> nodes;  // that have a file; empty until an agent has repointed it once
    std::vector<PoolerDatabase> databases;
    std::string following, staying;  // see following_database
    bool paused_by_pgcm = false;
    bool is_killing = false;  // an agent has paused databases by KILL, and not yet resumed them
    bool is_managed = false;  // see managed_database
    bool operator==(const PoolerState&) const = default;
};

class PoolerConsole {
  public:
    template <class T>
    using Task = boost::asio::awaitable<Result<T>>;

    PoolerConsole(const boost::asio::any_io_executor& executor, const config::Config& config,
                  const config::Pooler& pooler, std::string_view application_name = "pgcm");

    // Each call connects if needed, and its error names the pooler.
    Task<PoolerState> state();
    Task<std::map<std::string, std::string>> settings();
    Task<std::string> setting(std::string name);
    // Loads the file of the node at that address. Error: refused, and the pooler keeps its present file.
    Task<void> repoint(Address address);
    Task<void> load(std::string file);
    // Makes state() show the options of "*", as a database of its own.
    Task<void> show_fallback_entry();
    // The admin sessions of this process of PgBouncer that have that application_name.
    Task<int> count_sessions(std::string application_name);

    // Disconnects the clients of the databases that still use a connection to an earlier route: on a lost host their
    // transactions would never end. A database that the operator has paused stays paused.
    Task<void> kill_stale_connections();
    // After the agent that did so has died. Resumes all databases on the route.
    Task<void> finish_killing();

    // Whether one of its connections to a server is still logging in.
    Task<bool> is_logging_in();
    Task<void> mark_paused();
    // Waits until no server connection is in use. Error: timeout; the pooler then stays paused.
    Task<void> pause(milliseconds timeout);
    // Ends the pause that mark_paused() announced. Databases that were paused one by one stay paused.
    Task<void> resume();
    Task<void> unmark_paused();
    // Replaces each server connection when it is released, and forgets the server version that it announces to clients.
    Task<void> reconnect();
    Task<void> heartbeat();
    // A text that changes each second while the holder of a pause is alive; empty if it is not connected.
    Task<std::string> holder_activity();
    // The sessions that keep a pause from completing, in words.
    Task<std::string> busy_sessions();

    const config::Pooler& pooler() const { return pooler_; }
    postgres::Resolver& resolver() { return resolver_; }

  private:
    using Rows = std::vector<std::map<std::string, std::string>>;
    Task<Rows> run(std::string command, milliseconds timeout = 0ms);
    Task<void> order(std::string command);
    Task<void> limit_login_retry();

    config::Pooler pooler_;
    postgres::Conninfo conninfo_;
    milliseconds timeout_;
    postgres::Resolver resolver_;
    postgres::Session session_;
};

}  // namespace pgcm::node
