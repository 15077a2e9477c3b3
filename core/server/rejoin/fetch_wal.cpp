// The WAL that a rewind or a clone lacks, and that cannot wait for the stream: the source may be lost before that.
#include <fmt/format.h>

#include "server/rejoin/rejoin.hpp"

namespace pgcm::server {

// A position on the primary's disk beyond all WAL that it has inserted so far.
asio::awaitable<Result<Lsn>> Rejoin::flush_primary_wal() {
    if (facts_.in_recovery) {
        const auto replayed = co_await primary_.get("query", "SELECT pg_catalog.pg_last_wal_replay_lsn()");
        if (!replayed) co_return fail(replayed.error());
        co_return parse_lsn(replayed->single().value_or("")).value_or(Lsn{});
    }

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

// Fails with ErrorCode::refused if the primary runs, but does not send the WAL.
Detail Rejoin::fetch_wal_since(Lsn begin, std::string directory) {
    const auto segment_bytes = survey_.wal_segment_bytes;
    if (segment_bytes == 0) co_return fail(ErrorCode::refused, "the segment size is unknown");
    const auto end = co_await flush_primary_wal();
    if (!end) co_return fail(end.error());

    for (Lsn segment{begin.value - begin.value % segment_bytes}; segment < *end; segment.value += segment_bytes) {
        const WalEnd part{*facts_.timeline, std::min(*end, Lsn{segment.value + segment_bytes}), segment_bytes};
        auto wal = co_await read_wal(site_, request_.upstream, part, segment);
        if (!wal && !wal.error().sqlstate.empty()) co_return fail(ErrorCode::refused, wal.error().message);
        if (!wal) co_return fail(postgres::to_error(wal.error(), "could not read the WAL of " + primary_.called()));
        if (wal->size() != part.lsn.value - segment.value) co_return fail(primary_.called() + " has left its timeline");

        const auto written =
            co_await data().write_segment(directory, part.timeline, segment, segment_bytes, std::move(*wal));
        if (!written) co_return fail(written.error());
    }
    co_return "up to " + to_string(*end);
}

// pg_rewind leaves a directory that is consistent only with WAL that it has not copied (FACTS.md 51). Without that WAL
// the server would never accept connections, and so neither vote nor promise.
Detail Rejoin::complete_rewind() {
    auto fetched = co_await fetch_wal_since(facts_.lsn.value_or(Lsn{}), settings().data_dir);
    // What a running primary refuses to send, the standby may still get from the archive.
    if (!fetched && fetched.error().code == ErrorCode::refused) co_return fetched.error().what;
    co_return fetched;
}

// The old standby has acknowledged commits after the end of the backup. An election relies on this node having them.
Detail Rejoin::complete_clone(std::string directory) {
    const auto end = co_await data().end_of_last_segment(directory, *facts_.timeline);
    if (!end) co_return fail(end.error());
    co_return co_await fetch_wal_since(Lsn{end->value - 1}, directory);
}

}  // namespace pgcm::server
