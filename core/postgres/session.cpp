#include "postgres/session.hpp"

#include <fmt/format.h>
#include <libpq-fe.h>
#include <openssl/crypto.h>

#include <boost/asio/redirect_error.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "postgres/session_line.hpp"
#include "postgres/session_setup.hpp"

namespace pgcm::postgres {

namespace {

Table to_table(const PGresult* result) {
    Table table;
    const int columns = PQnfields(result);
    for (int r = 0; r < PQntuples(result); ++r) {
        auto& row = table.rows.emplace_back();
        for (int c = 0; c < columns; ++c) {
            if (PQgetisnull(result, r, c) != 0)
                row.emplace_back(std::nullopt);
            else
                row.emplace_back(
                    std::string(PQgetvalue(result, r, c), static_cast<std::size_t>(PQgetlength(result, r, c))));
        }
    }
    return table;
}

// Set in the environment or its service; libpq's own "prefer" is nobody's wish.
bool encryption_by_gss_is_asked_for() {
    const std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)> options{PQconndefaults(), &PQconninfoFree};
    if (!options) return true;  // libpq will say what is wrong with them
    for (const auto* option = options.get(); option->keyword != nullptr; ++option)
        if (option->keyword == std::string_view{"gssencmode"})
            return option->val != nullptr && option->val != std::string_view{"prefer"};
    return true;  // a libpq that does not know the word
}

void add_defaults(Conninfo& conninfo, milliseconds timeout) {
    // Looking for credentials that are not there takes as long as all else before the password.
    static const bool gss = encryption_by_gss_is_asked_for();
    if (!gss && !conninfo.get("service")) conninfo.set_default("gssencmode", "disable");
    conninfo.set_default("client_encoding", "UTF8");
    // Half-open connections live for days otherwise (FACTS.md 12).
    conninfo.set_default("keepalives_idle", "5").set_default("keepalives_interval", "2");
    conninfo.set_default("keepalives_count", "3");
    conninfo.set_default("tcp_user_timeout", std::to_string(std::max<std::int64_t>(timeout.count(), 1000)));
    conninfo.set_default("fallback_application_name", "pgcm");
}

// A physical replication session takes replication commands only.
bool takes_sql(const Conninfo& conninfo) {
    const auto replication = conninfo.get("replication").value_or("");
    return replication.empty() || replication == "database";
}

Resends resends_on(const PGconn* connection) {
    const auto socket = connection != nullptr ? PQsocket(connection) : -1;
    return socket >= 0 ? resends_of(static_cast<NativeSocket>(socket)) : Resends{};
}

}  // namespace

std::optional<std::string> Table::single() const {
    if (rows.empty() || rows.front().empty()) return std::nullopt;
    return rows.front().front();
}

Session::Session(asio::any_io_executor executor, Resolver& resolver)
    : resolver_(resolver), connection_(nullptr, &PQfinish), line_(std::make_shared<Line>(executor)) {}

Session::~Session() {
    close();
}

void Session::close() {
    logs_in_to_.reset();
    delays_ = 0;
    planned_.clear();
    line_->disarm();
    line_->socket.close();
    resent_before_ = resent();
    connection_.reset();
}

bool Session::connected() const {
    return connection_ && !logs_in_to_ && PQstatus(connection_.get()) == CONNECTION_OK;
}

int Session::server_version() const {
    return connected() ? PQserverVersion(connection_.get()) : 0;
}

std::uint32_t Session::resent() const {
    return resent_before_ + resends_on(connection_.get()).count;
}

bool Session::resends() const {
    return resends_on(connection_.get()).waits;
}

// libpq may have closed its socket and opened another under the same number: the old duplicate tells nothing.
bool Session::adopt_socket() {
    return line_->socket.watch(static_cast<NativeSocket>(PQsocket(connection_.get())));
}

asio::awaitable<Session::Wait> Session::wait(asio::socket_base::wait_type what) {
    if (line_->expired) co_return Wait::expired;
    const auto error = co_await line_->socket.ready(what);
    co_return line_->expired || error ? Wait::expired : Wait::ready;
}

asio::awaitable<Answer<Conninfo>> Session::resolved(Conninfo conninfo, milliseconds timeout) {
    if (conninfo.get("hostaddr") || !conninfo.get("host")) co_return conninfo;
    std::string addresses;
    std::string hosts;
    std::string ports;
    Failure last{Reach::unresolved, {}, {}};
    const bool one_port = conninfo.get("port").value_or("").find(',') == std::string::npos;
    for (const auto& [host, port] : conninfo.addresses()) {
        const auto address = co_await resolver_.resolve(host, timeout);
        if (!address) {
            last.message = address.error().what;
            continue;
        }
        const bool is_socket = host.empty() || host.front() == '/' || host.front() == '@';
        hosts += (hosts.empty() ? "" : ",") + host;
        addresses += std::string(ports.empty() ? "" : ",") + (is_socket ? "" : *address);
        ports += (ports.empty() ? "" : ",") + std::to_string(port);
    }
    if (ports.empty()) co_return tl::unexpected(last);
    conninfo.set("host", hosts);
    if (addresses.find_first_not_of(',') != std::string::npos) conninfo.set("hostaddr", addresses);
    if (!one_port || conninfo.get("port")) conninfo.set("port", ports);
    co_return conninfo;
}

asio::awaitable<Answer<void>> Session::handshake() {
    PGconn* const connection = connection_.get();
    for (; handshake_ != PGRES_POLLING_OK; handshake_ = PQconnectPoll(connection)) {
        if (handshake_ == PGRES_POLLING_FAILED) co_return tl::unexpected(failed_login(connection));
        const bool connecting = PQstatus(connection) == CONNECTION_STARTED;
        if (!adopt_socket()) co_return tl::unexpected(Failure{Reach::unknown, {}, "could not watch the socket"});
        using Socket = asio::socket_base;
        const auto waited = co_await wait(handshake_ == PGRES_POLLING_READING ? Socket::wait_read : Socket::wait_write);
        if (waited == Wait::expired)
            co_return tl::unexpected(connecting
                                         ? Failure{Reach::silent, {}, "no answer to the connection attempt"}
                                         : Failure{Reach::stalled, {}, "connected, but the server does not answer"});
    }
    if (!adopt_socket() || PQsetnonblocking(connection, 1) != 0)
        co_return tl::unexpected(Failure{Reach::unknown, {}, "could not watch the socket"});
    co_return Answer<void>{};
}

// Not for ever: the host may have died since, and another may have its address.
bool Session::waits_on(const Failure& failure, Delay delay) {
    constexpr int patience = 8;
    return delay == Delay::waits && failure.reach == Reach::stalled && ++delays_ < patience;
}

asio::awaitable<Answer<void>> Session::connect(Conninfo conninfo, milliseconds timeout, Delay delay) {
    const bool goes_on = logs_in_to_ && logs_in_to_->pairs() == conninfo.pairs();
    if (!goes_on) close();
    const Line::Armed armed(line_, timeout);
    Answer<void> done;
    if (!goes_on) {
        Conninfo target = conninfo;
        done = co_await start(std::move(target), timeout);
    }
    if (done) done = co_await handshake();
    if (done && takes_sql(conninfo)) done = co_await meet_server();
    if (done) {
        logs_in_to_.reset();
        delays_ = 0;
    } else if (connection_ && waits_on(done.error(), delay)) {
        logs_in_to_ = std::move(conninfo);
    } else {
        close();
    }
    co_return done;
}

asio::awaitable<Answer<void>> Session::start(Conninfo conninfo, milliseconds timeout) {
    auto target = co_await resolved(std::move(conninfo), timeout);
    if (!target) co_return tl::unexpected(target.error());
    add_defaults(*target, timeout);

    std::vector<const char*> keywords;
    std::vector<const char*> values;
    for (const auto& [keyword, value] : target->pairs()) {
        keywords.push_back(keyword.c_str());
        values.push_back(value.c_str());
    }
    keywords.push_back(nullptr);
    values.push_back(nullptr);
    connection_.reset(PQconnectStartParams(keywords.data(), values.data(), 0));
    if (!connection_) co_return tl::unexpected(Failure{Reach::unknown, {}, "out of memory"});
    handshake_ = PGRES_POLLING_WRITING;
    PQsetErrorVerbosity(connection_.get(), PQERRORS_VERBOSE);
    PQsetNoticeProcessor(
        connection_.get(), [](void*, const char*) {}, nullptr);
    if (PQstatus(connection_.get()) == CONNECTION_BAD) co_return tl::unexpected(failed_login(connection_.get()));
    co_return Answer<void>{};
}

// A pooler tells a process of its own invention, for it cannot know yet which of the server's will answer.
asio::awaitable<Answer<void>> Session::meet_server() {
    const int told = PQbackendPID(connection_.get());
    std::string setup{session_setup};
    const auto tables = co_await run(std::move(setup));
    if (!tables) co_return tl::unexpected(tables.error());
    if (!tables->empty() && tables->back().single() == std::to_string(told)) co_return Answer<void>{};
    co_return tl::unexpected(
        Failure{Reach::rejecting,
                {},
                "a connection pooler such as PgBouncer answers in front of this server, and pgcm's "
                "locks would be lost in it: give the address of the server itself"});
}

asio::awaitable<Answer<void>> Session::send(const std::string& sql) {
    PGconn* const connection = connection_.get();
    if (PQsendQuery(connection, sql.c_str()) == 0) co_return tl::unexpected(lost_session(connection));
    for (int left = PQflush(connection); left != 0; left = PQflush(connection)) {
        if (left < 0) co_return tl::unexpected(lost_session(connection));
        if (co_await wait(asio::socket_base::wait_write) == Wait::expired) {
            close();  // half of a query is no use
            co_return tl::unexpected(Failure{Reach::stalled, {}, "the server does not take the query"});
        }
    }
    co_return Answer<void>{};
}

asio::awaitable<Answer<std::vector<Table>>> Session::query(std::string sql, milliseconds timeout, Delay delay) {
    if (!connected()) co_return tl::unexpected(Failure{Reach::unknown, {}, "not connected"});
    const Line::Armed armed(line_, timeout);
    auto tables = co_await run(std::move(sql));
    const bool answered = tables || tables.error().reach == Reach::accepting;
    if (answered)
        delays_ = 0;
    else if (!connection_ || !waits_on(tables.error(), delay))
        close();
    if (!tables) planned_.clear();
    co_return tables;
}

// By SQL, as replication sessions do not take the protocol's own messages for it. A late answer leaves open whether the
// server has the old plan, hence DEALLOCATE.
std::string Session::planned_once(std::string sql) {
    if (sql == planned_) return "EXECUTE pgcm";
    planned_ = std::move(sql);
    return "DEALLOCATE ALL; PREPARE pgcm AS " + planned_ + "; EXECUTE pgcm";
}

asio::awaitable<Answer<std::shared_ptr<pg_result>>> Session::next_result() {
    PGconn* const connection = connection_.get();
    while (PQisBusy(connection) != 0) {
        if (co_await wait(asio::socket_base::wait_read) == Wait::expired)
            co_return tl::unexpected(Failure{Reach::stalled, {}, "the server does not answer the query"});
        if (PQconsumeInput(connection) == 0) co_return tl::unexpected(lost_session(connection));
    }
    co_return std::shared_ptr<pg_result>{PQgetResult(connection), &PQclear};
}

asio::awaitable<Answer<std::vector<Table>>> Session::run(std::string sql) {
    PGconn* const connection = connection_.get();
    for (bool late = true; late;) {  // of the last call, which did not wait for its answer
        const auto old = co_await next_result();
        if (!old) co_return tl::unexpected(old.error());
        late = *old != nullptr && PQstatus(connection) == CONNECTION_OK;
    }
    if (auto sent = co_await send(sql); !sent) co_return tl::unexpected(sent.error());

    std::vector<Table> tables;
    std::optional<Failure> refused;
    for (;;) {
        const auto next = co_await next_result();
        if (!next) co_return tl::unexpected(next.error());
        const auto* result = next->get();
        if (result == nullptr) break;
        const auto status = PQresultStatus(result);
        if (status == PGRES_TUPLES_OK || status == PGRES_COMMAND_OK || status == PGRES_EMPTY_QUERY) {
            tables.push_back(to_table(result));
        } else if (!refused) {
            refused = refused_statement(result);
        }
        if (PQstatus(connection) != CONNECTION_OK) {
            auto failure = refused.value_or(lost_session(connection));
            failure.reach = Reach::refused;
            co_return tl::unexpected(std::move(failure));
        }
    }
    if (refused) co_return tl::unexpected(*refused);
    co_return tables;
}

// Whether there were any; what they say is of no matter.
bool Session::take_notifications() {
    bool some = false;
    while (connection_) {
        const std::unique_ptr<PGnotify, decltype(&PQfreemem)> one{PQnotifies(connection_.get()), &PQfreemem};
        if (!one) break;
        some = true;
    }
    return some;
}

asio::awaitable<bool> Session::wait_event() {
    // The connection may be closed and replaced by others while this waits.
    const auto line = line_;
    while (connected()) {
        if (take_notifications()) co_return true;
        const bool late = PQtransactionStatus(connection_.get()) == PQTRANS_ACTIVE;
        const auto error = co_await line->socket.ready(asio::socket_base::wait_read);
        if (error) co_return false;
        if (PQconsumeInput(connection_.get()) == 0) {
            close();
            co_return true;
        }
        // A message that is no answer to anything: a notice, a changed parameter, or a farewell before the end.
        while (PQisBusy(connection_.get()) == 0) {
            const std::unique_ptr<PGresult, decltype(&PQclear)> farewell{PQgetResult(connection_.get()), &PQclear};
            if (!farewell) break;
        }
        if (late && PQtransactionStatus(connection_.get()) != PQTRANS_ACTIVE) co_return true;
    }
    co_return true;
}

std::string Session::quote_literal(std::string_view text) {
    std::string out;
    bool escaped = false;
    for (const char c : text) {
        if (c == '\'' || c == '\\') out += c;
        escaped = escaped || c == '\\';
        out += c;
    }
    return (escaped ? " E'" : "'") + out + "'";
}

std::vector<std::string> library_versions() {
    const int libpq = ::PQlibVersion();
    return {fmt::format("libpq {}.{}", libpq / 10000, libpq % 10000),
            fmt::format("OpenSSL {}", ::OpenSSL_version(OPENSSL_VERSION_STRING))};
}

}  // namespace pgcm::postgres
