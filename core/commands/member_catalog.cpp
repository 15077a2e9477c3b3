#include "commands/member_catalog.hpp"

#include <fmt/format.h>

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

asio::awaitable<Result<config::Membership>> read_membership(server::ServerConnection& node) {
    const auto stored = co_await node.get("read the members on", postgres::read_setting(postgres::members_setting));
    if (!stored) co_return fail(stored.error());
    if (!stored->single()) co_return config::Membership{};

    const auto members = config::read_setting(*stored->single());
    if (!members) co_return fail("could not parse the membership stored on " + node.called());
    co_return *members;
}

asio::awaitable<Result<void>> replace_membership(server::ServerConnection& primary, std::string cluster, Edition known,
                                                 config::Membership members) {
    // The session may have been reopened, and another command may have had the lock in between.
    if (auto locked = co_await lock_membership(primary, cluster); !locked) co_return locked;
    const auto stored = co_await read_membership(primary);
    if (!stored) co_return fail(stored.error());
    if (stored->edition > known)
        co_return fail(ErrorCode::busy, "another command has changed the membership", "run this command again");

    std::string text = config::setting_text(members);
    co_return co_await server::keep_role_setting(primary, postgres::members_setting, std::move(text));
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
