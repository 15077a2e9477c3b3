#include <libpq-fe.h>

#include "postgres/session_line.hpp"

namespace pgcm::postgres {
namespace {

// Of a message "w": where its data begins, where the server's WAL ends, its clock; then the data.
constexpr std::size_t data_header = 1 + 8 + 8 + 8;

// With the detail, which says where a timeline ended.
Failure refusal(const PGresult* result) {
    auto failure = refused_statement(result);
    if (const char* detail = PQresultErrorField(result, PG_DIAG_MESSAGE_DETAIL); detail != nullptr)
        failure.message += std::string(": ") + detail;
    return failure;
}

}  // namespace

asio::awaitable<Answer<std::string>> Session::read_wal(Timeline timeline, Lsn from, std::size_t bytes,
                                                       milliseconds timeout) {
    // Before version 15 a walsender knows its timeline from this command alone.
    if (const auto identified = co_await query("IDENTIFY_SYSTEM", timeout); !identified)
        co_return std::unexpected(identified.error());
    const Line::Armed armed(line_, timeout);
    PGconn* const connection = connection_.get();
    const auto give_up = [&](Failure failure) {
        close();
        return std::unexpected(std::move(failure));
    };
    const Failure late{Reach::stalled, {}, "the server does not send the WAL"};
    const Failure lost{Reach::refused, {}, "the connection was lost"};
    auto sent = co_await send("START_REPLICATION PHYSICAL " + to_string(from) + " TIMELINE " + to_string(timeline));
    if (!sent) co_return give_up(sent.error());
    const auto answer = co_await next_result();
    if (!answer) co_return give_up(answer.error().reach == Reach::stalled ? late : lost);
    if (PQresultStatus(answer->get()) != PGRES_COPY_BOTH) co_return give_up(refusal(answer->get()));

    std::string wal;
    while (wal.size() < bytes) {
        char* message = nullptr;
        const int size = PQgetCopyData(connection, &message, 1);
        const std::unique_ptr<char, decltype(&PQfreemem)> owner{message, &PQfreemem};
        if (size < 0) {
            // An error, as of a segment that was removed; or the timeline ends here.
            const std::unique_ptr<PGresult, decltype(&PQclear)> end{PQgetResult(connection), &PQclear};
            if (PQresultStatus(end.get()) == PGRES_FATAL_ERROR) co_return give_up(refusal(end.get()));
            break;
        }
        if (size == 0) {
            if (co_await wait(asio::socket_base::wait_read) == Wait::expired) co_return give_up(late);
            if (PQconsumeInput(connection) == 0) co_return give_up(lost);
        } else if (*message == 'w' && static_cast<std::size_t>(size) > data_header) {
            wal.append(message + data_header, static_cast<std::size_t>(size) - data_header);
        }
    }
    close();
    wal.resize(std::min(wal.size(), bytes));
    co_return wal;
}

}  // namespace pgcm::postgres
