#pragma once
// One libpq connection as a coroutine: nothing here blocks, every call has a deadline.
#include <boost/asio/socket_base.hpp>

#include "postgres/conninfo.hpp"
#include "postgres/failure.hpp"
#include "postgres/resolver.hpp"

struct pg_conn;
struct pg_result;

namespace pgcm::postgres {

namespace asio = boost::asio;

// A result set; empty cells are SQL NULL.
struct Table {
    std::vector<std::vector<std::optional<std::string>>> rows;
    std::vector<std::string> columns{};  // their names; only from a pooler's console, whose versions order them freely
    // The first row's cell in the first column; empty when there is none.
    std::optional<std::string> single() const;
};

// What becomes of a session whose server does not answer in time. A new login costs a busy server far more than the
// answer that is late: agents that log in again and again keep a server busy for ever.
enum class Delay {
    closes,  // it is closed
    waits,   // it stays open for a while, and the next call goes on where this one stopped
};

// An open connection that belongs to no event loop. Its destruction closes it.
struct DetachedSession {
    std::unique_ptr<pg_conn, void (*)(pg_conn*)> connection{nullptr, nullptr};  // null: there is none
    Conninfo conninfo;
};

class Session {
  public:
    Session(asio::any_io_executor executor, Resolver& resolver);
    ~Session();
    Session(const Session&) = delete;
    Session& operator=(const Session&) = delete;

    // Opens the connection. All addresses of all hosts are tried in order, and share the timeout. Adds keepalives,
    // tcp_user_timeout and client_encoding where the conninfo does not set them, and gssencmode=disable unless the
    // conninfo, a service or the environment sets it. Then runs session_setup.hpp, which among other things clears
    // search_path. On failure the session is closed.
    // A connection pooler in front of the server is refused (`rejecting`): what a session sets and locks may be lost
    // with its next statement, or be another client's.
    // With Delay::waits a login that the server has not answered yet goes on in the next call for the same conninfo.
    asio::awaitable<Answer<void>> connect(Conninfo conninfo, milliseconds timeout, Delay delay = Delay::closes);

    // Opens a connection to the admin console of a pooler, which takes no SQL.
    asio::awaitable<Answer<void>> connect_to_console(Conninfo conninfo, milliseconds timeout);

    // Runs one or more statements by the simple protocol (works in replication sessions too) and returns one Table a
    // statement. A failure that the server reports leaves the session open; any other closes it, but for a late answer
    // under Delay::waits: that one is thrown away when it comes, and what was asked has been done by then.
    asio::awaitable<Answer<std::vector<Table>>> query(std::string sql, milliseconds timeout,
                                                      Delay delay = Delay::closes);

    // What to send for a single statement that this session is asked again and again, always with the same words: its
    // server plans it once. To plan what pgcm's looks read costs three times as much as to read it. The answer is the
    // last table.
    std::string planned_once(std::string sql);

    // In a replication session: so many bytes of the server's WAL as they stand in its segments, page headers included,
    // from that position on that timeline. Fewer where the timeline ends before (protocol-replication,
    // START_REPLICATION). Failure, `accepting`: the position is not in its history, or the WAL is gone; the server's
    // own words say which. The session is closed afterwards, for the stream would not end.
    asio::awaitable<Answer<std::string>> read_wal(Timeline timeline, Lsn from, std::size_t bytes, milliseconds timeout);

    // Returns true as soon as the other side closes the idle session, gives its late answer (Delay::waits), or sent a
    // notification that it was told to LISTEN for, also one that came during a query; false when the wait itself is
    // cancelled. To be called only while nobody waits for a query.
    asio::awaitable<bool> wait_event();

    // Moves the connection out, with its locks and any late answer. Only while no coroutine uses the session.
    DetachedSession detach();
    // Takes the place of connect(), if `detached` was opened with the same conninfo. Its server may have ended it
    // since.
    bool attach(DetachedSession detached, Conninfo conninfo);

    void close();
    bool connected() const;
    std::string password() const;  // that libpq has found for this session, also in a password file
    bool was_asked_for_password() const;
    int server_version() const;  // as PQserverVersion, e.g. 150008; 0 when closed

    // How often TCP had to send something again, because the network lost it or its answer, on this connection and
    // those before it. 0 on a Unix socket.
    std::uint32_t resent() const;
    bool resends() const;  // and nothing has come back since
    // How long the last reply took, as the kernel saw it: a delay of this process does not count. 0 on a Unix socket.
    milliseconds reply_delay() const;

    static std::string quote_literal(std::string_view text);  // with E'' where needed; safe for UTF-8

  private:
    struct Line;  // the socket and its deadline; shared with the timer's handler
    using Connection = std::unique_ptr<pg_conn, void (*)(pg_conn*)>;
    enum class Wait { ready, expired };

    asio::awaitable<Wait> wait(asio::socket_base::wait_type what);
    asio::awaitable<Answer<void>> try_addresses(Conninfo conninfo, milliseconds timeout);
    asio::awaitable<Answer<void>> try_address(std::string conninfo, milliseconds tcp_timeout, milliseconds timeout);
    asio::awaitable<Answer<void>> handshake();
    asio::awaitable<Answer<void>> send(const std::string& sql);
    asio::awaitable<Answer<std::shared_ptr<pg_result>>> next_result();  // null: that was the last one
    bool waits_on(const Failure& failure, Delay delay);
    asio::awaitable<Answer<std::vector<Table>>> run(std::string sql);  // under the deadline that its caller has armed
    asio::awaitable<Answer<void>> meet_server(bool replication);
    bool adopt_socket();
    bool take_notifications();

    Resolver& resolver_;
    Connection connection_;
    std::uint32_t resent_before_ = 0;
    std::shared_ptr<Line> line_;
    std::optional<Conninfo> logs_in_to_;   // a login that has not come to its end
    std::optional<Conninfo> opened_with_;  // once the login and the first statements are complete
    int handshake_ = 0;                    // libpq's PostgresPollingStatusType of that login
    int delays_ = 0;                       // in a row
    std::string planned_;                  // the statement that the server has under our name
    bool is_console_ = false;
};

// {"libpq 15.8", "OpenSSL 3.0.17"}, as they are loaded.
std::vector<std::string> library_versions();

}  // namespace pgcm::postgres
