#pragma once
// A server to ask, over a session that is opened when it is needed and again when it was lost.

#include "postgres/session.hpp"

namespace pgcm::server {

namespace asio = boost::asio;
struct Site;

// Opens the session; where all connections are taken, as a replication session, which takes none of max_connections
// (FACTS.md 10).
asio::awaitable<postgres::Answer<void>> log_in(postgres::Session& session, postgres::Conninfo conninfo,
                                               milliseconds timeout);

class ServerConnection {
  public:
    // `called` names it in errors: "the primary p1".
    ServerConnection(asio::any_io_executor executor, postgres::Resolver& resolver, postgres::Conninfo conninfo,
                     std::string called, milliseconds timeout);
    // To the local server of that site.
    ServerConnection(asio::any_io_executor executor, const Site& site);

    // One statement, and its rows.
    asio::awaitable<postgres::Answer<postgres::Table>> ask(std::string sql);
    asio::awaitable<postgres::Answer<postgres::Table>> ask(std::string sql, milliseconds timeout);
    // The same with the failure as an Error that names the server and what was wanted.
    asio::awaitable<Result<postgres::Table>> get(std::string what, std::string sql);
    asio::awaitable<Result<void>> order(std::string what, std::string sql);

    // Another connection to the same server, not yet open.
    ServerConnection sibling(asio::any_io_executor executor) const {
        return {std::move(executor), resolver_, conninfo_, called_, timeout_};
    }

    milliseconds timeout() const { return timeout_; }
    int version() const { return version_; }  // as PQserverVersion, of the last session
    const postgres::Conninfo& conninfo() const { return conninfo_; }
    const std::string& called() const { return called_; }
    postgres::Session& session() { return session_; }

  private:
    postgres::Resolver& resolver_;
    postgres::Conninfo conninfo_;
    std::string called_;
    milliseconds timeout_;
    postgres::Session session_;
    int version_ = 0;
};

// What a server says of itself.
struct ServerFacts {
    bool in_recovery = false;
    std::uint64_t system_identifier = 0;
    std::string started;               // its postmaster, to the microsecond: no two servers have the same
    std::optional<Timeline> timeline;  // primary: of the WAL that it writes (FACTS.md 25)
    std::optional<Lsn> lsn;            // primary: where it writes
    std::optional<Timeline> control_timeline;
};
asio::awaitable<Result<ServerFacts>> facts_of(ServerConnection& peer);

// All that follow give back what was done, for a report.

// Waits for as long as the checkpointer makes progress.
asio::awaitable<Result<std::string>> checkpoint(ServerConnection& peer);
// Waits no longer than the timeout. The server completes the checkpoint in either case.
asio::awaitable<Result<std::string>> checkpoint_within(ServerConnection& peer, milliseconds timeout);
// A physical slot with WAL reserved from now on: made when it is missing, made anew when it is lost (FACTS.md 20).
asio::awaitable<Result<std::string>> provide_slot(ServerConnection& peer, std::string slot);
// Drops those of these physical slots that nobody uses. A slot of a former primary keeps WAL for ever once that is a
// standby (FACTS.md 20).
asio::awaitable<Result<std::string>> drop_idle_slots(ServerConnection& peer, std::vector<std::string> slots);

// "what: the server's words". Where a right is missing, the hint is the `grant` that gives it.
Error to_error(const postgres::Failure& failure, std::string_view what, int server_version, std::string_view grant);

}  // namespace pgcm::server
