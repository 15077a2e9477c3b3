#include "postgres/session.hpp"

#include <fmt/format.h>
#include <libpq-fe.h>
#include <openssl/crypto.h>

#include <boost/asio/redirect_error.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "postgres/session_line.hpp"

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

DetachedSession Session::detach() {
    DetachedSession detached;
    if (connected() && opened_with_) detached = {std::move(connection_), std::move(*opened_with_)};
    close();
    return detached;
}

bool Session::attach(DetachedSession detached, Conninfo conninfo) {
    close();
    // This one follows the caller's timeout, and has no bearing on the server or the role.
    for (auto* each : {&detached.conninfo, &conninfo}) each->set("tcp_user_timeout", "");
    if (!detached.connection || detached.conninfo != conninfo) return false;

    connection_ = std::move(detached.connection);
    opened_with_ = std::move(conninfo);
    if (!adopt_socket()) close();
    return connected();
}

void Session::close() {
    opened_with_.reset();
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

std::string Session::password() const {
    const char* found = connected() ? PQpass(connection_.get()) : nullptr;
    return found == nullptr ? "" : found;
}

bool Session::was_asked_for_password() const {
    return connected() && PQconnectionUsedPassword(connection_.get()) != 0;
}

int Session::server_version() const {
    return connected() ? PQserverVersion(connection_.get()) : 0;
}

std::uint32_t Session::resent() const {
    return resent_before_ + resends_on(connection_.get()).count;
}

milliseconds Session::reply_delay() const {
    return resends_on(connection_.get()).reply_delay;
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
    // close() cannot cancel a wait that has already completed.
    co_return line_->expired || error || !connection_ ? Wait::expired : Wait::ready;
}

// Not for ever: the host may have died since, and another may have its address.
bool Session::waits_on(const Failure& failure, Delay delay) {
    constexpr int patience = 8;
    return delay == Delay::waits && failure.reach == Reach::stalled && ++delays_ < patience;
}

asio::awaitable<Answer<void>> Session::send(const std::string& sql) {
    PGconn* const connection = connection_.get();
    if (PQsendQuery(connection, sql.c_str()) == 0) co_return std::unexpected(lost_session(connection));
    for (int left = PQflush(connection); left != 0; left = PQflush(connection)) {
        if (left < 0) co_return std::unexpected(lost_session(connection));
        if (co_await wait(asio::socket_base::wait_write) == Wait::expired) {
            close();  // half of a query is no use
            co_return std::unexpected(Failure{Reach::stalled, {}, "timeout while sending the query"});
        }
    }
    co_return Answer<void>{};
}

asio::awaitable<Answer<std::vector<Table>>> Session::query(std::string sql, milliseconds timeout, Delay delay) {
    if (!connected()) co_return std::unexpected(Failure{Reach::unknown, {}, "not connected"});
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
            co_return std::unexpected(Failure{Reach::stalled, {}, "the server does not answer the query"});
        if (PQconsumeInput(connection) == 0) co_return std::unexpected(lost_session(connection));
    }
    co_return std::shared_ptr<pg_result>{PQgetResult(connection), &PQclear};
}

asio::awaitable<Answer<std::vector<Table>>> Session::run(std::string sql) {
    PGconn* const connection = connection_.get();
    for (bool late = true; late;) {  // of the last call, which did not wait for its answer
        const auto old = co_await next_result();
        if (!old) co_return std::unexpected(old.error());
        late = *old != nullptr && PQstatus(connection) == CONNECTION_OK;
    }
    if (auto sent = co_await send(sql); !sent) co_return std::unexpected(sent.error());

    std::vector<Table> tables;
    std::optional<Failure> refused;
    for (;;) {
        const auto next = co_await next_result();
        if (!next) co_return std::unexpected(next.error());
        const auto* result = next->get();
        if (result == nullptr) break;
        const auto status = PQresultStatus(result);
        if (status == PGRES_TUPLES_OK || status == PGRES_COMMAND_OK || status == PGRES_EMPTY_QUERY) {
            tables.push_back(to_table(result));
            for (int column = 0; is_console_ && column < PQnfields(result); ++column)
                tables.back().columns.emplace_back(PQfname(result, column));
        } else if (!refused) {
            refused = refused_statement(result);
        }
        if (PQstatus(connection) != CONNECTION_OK) {
            auto failure = refused.value_or(lost_session(connection));
            failure.reach = Reach::refused;
            co_return std::unexpected(std::move(failure));
        }
    }
    if (refused) co_return std::unexpected(*refused);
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
