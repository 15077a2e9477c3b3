#include "commands/member_catalog.hpp"

#include <fmt/format.h>

#include <boost/asio/experimental/awaitable_operators.hpp>
#include <boost/asio/this_coro.hpp>

#include "postgres/role_settings.hpp"

namespace pgcm::commands {

asio::awaitable<Result<void>> lock_membership(server::ServerConnection& primary, std::string cluster) {
    std::string sql =
        "SELECT pg_catalog.pg_try_advisory_lock" + postgres::lock_arguments(cluster, postgres::TurnLock::membership);
    const auto taken = co_await primary.get("lock the membership on", std::move(sql));
    if (!taken) co_return fail(taken.error());
    if (taken->single() == "t") co_return Result<void>{};
    co_return fail(ErrorCode::busy, "another membership change is in progress", "try again when it is done");
}

asio::awaitable<Result<config::Members>> read_membership(server::ServerConnection& node) {
    const auto stored = co_await node.get("read the members on", postgres::read_setting(postgres::members_setting));
    if (!stored) co_return fail(stored.error());
    if (!stored->single()) co_return config::Members{};

    const auto members = config::read_setting(*stored->single());
    if (!members) co_return fail("could not parse the membership stored on " + node.called());
    co_return *members;
}

asio::awaitable<Result<void>> replace_membership(server::ServerConnection& primary, std::string cluster, Edition known,
                                                 config::Members members) {
    // The session may have been reopened, and another command may have had the lock in between.
    if (auto locked = co_await lock_membership(primary, cluster); !locked) co_return locked;
    const auto stored = co_await read_membership(primary);
    if (!stored) co_return fail(stored.error());
    if (stored->edition > known)
        co_return fail(ErrorCode::busy, "another command has changed the membership", "run this command again");

    std::string text = config::setting_text(members);
    co_return co_await server::keep_role_setting(primary, postgres::members_setting, std::move(text));
}

// With a fast standby the wait is over in microseconds, so a loop in the server watches for it. Only a transaction that
// has written WAL waits, and any role may create a large object.
asio::awaitable<Result<bool>> does_commit_wait(server::ServerConnection& primary) {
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
    if (watched) co_return true;

    constexpr std::string_view no_data_found = "P0002";
    if (watched.error().sqlstate == no_data_found && committed) co_return false;
    if (!committed && committed.error().reach == Reach::stalled) co_return false;
    co_return fail(postgres::to_error(committed ? watched.error() : committed.error(),
                                      "could not test a commit on " + primary.called()));
}

// Its standby may still stream: then the slot is in use, and taken the moment it is free again.
asio::awaitable<Result<void>> drop_member_slot(server::ServerConnection& primary, std::string slot) {
    const SystemClock clock;
    const auto until = clock.now() + primary.timeout();
    const auto name = postgres::Session::quote_literal(slot);
    for (;;) {
        std::string end = fmt::format(
            "SELECT pg_catalog.pg_terminate_backend(active_pid) FROM pg_catalog.pg_replication_slots WHERE "
            "slot_name = {} AND active",
            name);
        std::string drop = fmt::format(
            "SELECT pg_catalog.pg_drop_replication_slot(slot_name) FROM pg_catalog.pg_replication_slots WHERE "
            "slot_name = {} AND NOT active",
            name);
        (void)co_await primary.ask(std::move(end));
        const auto dropped = co_await primary.ask(std::move(drop));
        std::string left = "SELECT FROM pg_catalog.pg_replication_slots WHERE slot_name = " + name;
        const auto there = co_await primary.get("read the replication slots of", std::move(left));
        if (!there) co_return fail(there.error());
        if (there->rows.empty()) co_return Result<void>{};
        if (clock.now() >= until)
            co_return fail(ErrorCode::timeout, "the slot " + slot + " is still in use",
                           dropped ? "" : dropped.error().message);
        co_await server::pause_for(10ms);
    }
}

}  // namespace pgcm::commands
