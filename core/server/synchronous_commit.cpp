#include "server/synchronous_commit.hpp"

#include <fmt/format.h>

#include <boost/asio/experimental/awaitable_operators.hpp>
#include <boost/asio/this_coro.hpp>

namespace pgcm::server {
namespace {

// The agent cannot give up a lost standby meanwhile.
constexpr milliseconds flush_timeout = 1s;

asio::awaitable<Result<void>> wait_for_flush(Site& site, ServerConnection& primary, NodeName standby) {
    const auto end = co_await primary.get("read the WAL position of", "SELECT pg_catalog.pg_current_wal_flush_lsn()");
    if (!end) co_return fail(end.error());

    const auto sql =
        fmt::format("SELECT FROM pg_catalog.pg_stat_replication WHERE application_name = {} AND flush_lsn >= {}",
                    postgres::Session::quote_literal(application_name(standby)),
                    postgres::Session::quote_literal(end->single().value_or("")));
    const auto& clock = site.server.data().clock();
    for (const auto deadline = clock.now() + flush_timeout; clock.now() < deadline;) {
        const auto found = co_await primary.get("read the standbys of", sql);
        if (!found) co_return fail(found.error());
        if (!found->rows.empty()) co_return Result<void>{};
        co_await pause_for(look_interval);
    }
    co_return fail(ErrorCode::timeout, standby.str() + " has not caught up", "check its disk and network");
}

enum class TestCommit { waits, does_not_wait, stalls };

// With a fast standby the wait is over in microseconds, so a loop in the server watches for it. Only a transaction that
// has written WAL waits, and any role may create a large object.
asio::awaitable<Result<TestCommit>> test_commit(ServerConnection& primary) {
    using namespace asio::experimental::awaitable_operators;
    constexpr milliseconds commit_timeout = 1s;
    auto writer = primary.sibling(co_await asio::this_coro::executor);
    const auto pid = co_await writer.get(
        "test a commit on",
        "SELECT pg_catalog.pg_backend_pid(); SET synchronous_commit = on; SET default_transaction_read_only = off");
    if (!pid) co_return fail(pid.error());

    auto watch = primary.ask(fmt::format(R"(DO $$ BEGIN
  WHILE NOT EXISTS (SELECT FROM pg_stat_get_activity({}) WHERE wait_event = 'SyncRep') LOOP
    IF clock_timestamp() > now() + interval '300 ms' THEN RAISE no_data_found; END IF;
  END LOOP;
END $$)",
                                         pid->single().value_or("")));
    auto commit = writer.ask(
        "DO $$ BEGIN FOR i IN 1..5 LOOP"
        " PERFORM pg_sleep(0.02), lo_unlink(lo_creat(-1)); COMMIT; END LOOP; END $$",
        commit_timeout);
    const auto [watched, committed] = co_await (std::move(watch) && std::move(commit));
    if (watched) co_return TestCommit::waits;

    constexpr std::string_view no_data_found = "P0002";
    if (watched.error().sqlstate == no_data_found && committed) co_return TestCommit::does_not_wait;
    if (!committed && committed.error().reach == Reach::stalled) co_return TestCommit::stalls;
    co_return fail(postgres::to_error(committed ? watched.error() : committed.error(),
                                      "could not test a commit on " + primary.called()));
}

}  // namespace

asio::awaitable<Result<bool>> does_commit_wait(ServerConnection& primary) {
    const auto seen = co_await test_commit(primary);
    co_return seen.transform([](TestCommit commit) { return commit == TestCommit::waits; });
}

asio::awaitable<Result<void>> verify_commits_alone(Site& site) {
    ServerConnection primary{co_await asio::this_coro::executor, site};
    if (auto opened = co_await primary.order("log in to", "SELECT 1"); !opened) co_return opened;

    const auto seen = co_await test_commit(primary);
    if (!seen) co_return fail(seen.error());
    if (*seen == TestCommit::does_not_wait) co_return Result<void>{};
    co_return fail(ErrorCode::timeout, "the empty synchronous_standby_names has not taken effect yet");
}

asio::awaitable<Result<void>> verify_sync(Site& site, NodeName standby, std::string names) {
    ServerConnection primary{co_await asio::this_coro::executor, site};
    auto done = co_await primary.order("log in to", "SELECT 1");
    // An interrupted change may have left other names in the file, for the next reload.
    if (done) done = co_await set_synchronous_standby_names(primary.session(), std::move(names), site.command_timeout);
    if (!done) co_return done;

    const auto waits = co_await does_commit_wait(primary);
    if (!waits) co_return fail(waits.error());
    if (!*waits) co_return fail(ErrorCode::timeout, "no commit was seen to wait for " + standby.str() + " yet");
    co_return co_await wait_for_flush(site, primary, std::move(standby));
}

asio::awaitable<void> prompt_standbys(postgres::Session& primary) {
    std::string sql =
        "SELECT set_config('synchronous_commit', 'local', true), lo_unlink(lo_creat(-1))"
        " WHERE EXISTS (SELECT FROM pg_stat_get_activity(NULL) WHERE wait_event = 'SyncRep')";
    (void)co_await primary.query(std::move(sql), flush_timeout);
}

}  // namespace pgcm::server
