// pg_rewind leaves a directory that is consistent only with WAL that it has not copied (FACTS.md 51). If the source
// were lost before that has been streamed, the server would never accept connections, and so neither vote nor promise.
#include <fmt/format.h>

#include "server/rejoin/rejoin.hpp"

namespace pgcm::server {

// A position on the primary's disk beyond all WAL that it has inserted so far.
asio::awaitable<Result<Lsn>> Rejoin::flush_primary_wal() {
    // A commit without other WAL waits for no standby, and makes the WAL writer flush.
    const auto inserted =
        co_await primary_.get("query", "SELECT pg_catalog.pg_current_wal_insert_lsn(), pg_catalog.txid_current()");
    if (!inserted) co_return fail(inserted.error());
    const auto needed = parse_lsn(inserted->rows.at(0).at(0).value_or(""));

    const auto deadline = data().clock().now() + site_.command_timeout;
    while (data().clock().now() < deadline) {
        const auto answer = co_await primary_.get("query", "SELECT pg_catalog.pg_current_wal_flush_lsn()");
        if (!answer) co_return fail(answer.error());
        if (const auto flushed = parse_lsn(answer->single().value_or("")); flushed && flushed >= needed)
            co_return *flushed;
        co_await pause_for(look_interval);
    }
    co_return fail(ErrorCode::timeout, primary_.called() + " does not flush its WAL");
}

Detail Rejoin::fetch_wal_since(Lsn begin) {
    const auto segment_bytes = survey_.wal_segment_bytes;
    if (segment_bytes == 0) co_return "the segment size is unknown";
    const auto end = co_await flush_primary_wal();
    if (!end) co_return fail(end.error());

    for (Lsn segment{begin.value - begin.value % segment_bytes}; segment < *end; segment.value += segment_bytes) {
        const WalEnd part{*facts_.timeline, std::min(*end, Lsn{segment.value + segment_bytes}), segment_bytes};
        auto wal = co_await read_wal(site_, request_.upstream, part, segment);
        // What a running primary refuses to send, the standby may still get from the archive.
        if (!wal && !wal.error().sqlstate.empty()) co_return wal.error().message;
        if (!wal) co_return fail(postgres::to_error(wal.error(), "could not read the WAL of " + primary_.called()));
        if (wal->size() != part.lsn.value - segment.value) co_return fail(primary_.called() + " has left its timeline");

        const auto written = co_await data().write_segment(part.timeline, segment, segment_bytes, std::move(*wal));
        if (!written) co_return fail(written.error());
    }
    co_return "up to " + to_string(*end);
}

}  // namespace pgcm::server
