#include "server/upstream.hpp"

#include <fmt/format.h>

#include <boost/asio/experimental/awaitable_operators.hpp>
#include <boost/asio/this_coro.hpp>
#include <cstdlib>

#include "model/promise_tag.hpp"
#include "os/host.hpp"
#include "server/alter_system.hpp"
#include "server/replay_progress.hpp"

namespace pgcm::server {
namespace {

// They say where and as what a session logs in, not how the primary is replicated from.
constexpr auto never_copied = {"dbname",          "application_name",  "fallback_application_name",
                               "options",         "replication",       "target_session_attrs",
                               "client_encoding", "load_balance_hosts"};

// The server's own word against this role, which waiting does not change: invalid_authorization_specification and its
// like, insufficient_privilege.
bool is_refusal(const postgres::Failure& failure) {
    return failure.sqlstate.starts_with("28") || failure.sqlstate == "42501";
}

// As the walreceiver logs in, which runs as the server's user: libpq looks for passwords in the home of that one.
Conninfo as_walreceiver(const Site& site, Conninfo conninfo) {
    const auto& run_as = site.server.settings().run_as;
    if (const auto user = account_of(run_as); user && *user && !conninfo.get("password"))
        conninfo.set_default("passfile", (*user)->home + "/.pgpass");
    return conninfo.set("replication", "true").set("dbname", "replication").set("application_name", "pgcm");
}

asio::awaitable<bool> has_no_wal_after(Site& site, Timeline timeline, Lsn replayed) {
    const auto last = co_await site.server.data().end_of_wal_on_disk();
    co_return last && last->timeline == timeline && last->end <= replayed;
}

// What a standby received is known by pg_last_wal_receive_lsn(), but for the time after a start: then all of its WAL is
// known to be replayed once the startup process waits for more. That wait may be hidden, as from a role without
// pg_monitor, so pg_wal decides once the replay has stalled.
asio::awaitable<Result<WalEnd>> end_of_wal(Site& site) {
    const std::string sql =
        "SELECT pg_catalog.pg_last_wal_replay_lsn(), pg_catalog.pg_last_wal_receive_lsn(), bytes_per_wal_segment,"
        " pg_catalog.current_setting('restore_command') <> '', EXISTS (SELECT FROM pg_catalog.pg_stat_activity WHERE "
        "backend_type = 'startup' AND"
        " wait_event IN ('RecoveryRetrieveRetryInterval', 'RecoveryWalStream', 'RecoveryWalAll'))"
        " FROM pg_catalog.pg_control_init()";
    ServerConnection local{co_await asio::this_coro::executor, site.resolver, for_replication(site.local),
                           "the local server", site.command_timeout};
    ReplayProgress progress{site, local, site.follow_check_after};
    for (;;) {
        const auto system = co_await local.get("read the timeline of", "IDENTIFY_SYSTEM");
        if (!system) co_return fail(system.error());
        const auto seen = co_await local.get("read the WAL position of", sql);
        if (!seen) co_return fail(seen.error());
        const auto& row = seen->rows.at(0);
        const auto replayed = parse_lsn(row.at(0).value_or("")), received = parse_lsn(row.at(1).value_or(""));
        const auto number = std::strtoul(system->rows.at(0).at(1).value_or("0").c_str(), nullptr, 10);
        const Timeline timeline{static_cast<std::uint32_t>(number)};
        const bool has_stalled = progress.stalled();
        bool all_replayed = row.at(4) == "t" || (replayed && progress.polls_archive_at(*replayed));
        if (replayed && !all_replayed && has_stalled)
            all_replayed = co_await has_no_wal_after(site, timeline, *replayed);
        if (replayed && (all_replayed || received)) {
            // Of a record that was received in part, the other part may have come about differently.
            const auto end = all_replayed ? *replayed : std::max(*replayed, *received);
            co_return WalEnd{timeline, end, std::strtoull(row.at(2).value_or("0").c_str(), nullptr, 10),
                             row.at(3) == "t"};
        }
        if (has_stalled)
            co_return fail(
                ErrorCode::timeout, "the local server makes no progress in replaying its local WAL",
                "see the server log; pgcm's role needs pg_monitor, and before PostgreSQL 14 track_activities");
        co_await pause_for(50ms);
        co_await progress.update();
    }
}

// A standby that others stream from may have received less than they have.
asio::awaitable<Result<void>> await_wal(Site& site, ServerConnection& relay, Lsn wanted, milliseconds patience) {
    StallTimer timer{site.server.data().clock(), patience};
    for (;;) {
        const auto seen = co_await relay.get("read the WAL position of",
                                             "SELECT greatest(pg_catalog.pg_last_wal_receive_lsn(),"
                                             " pg_catalog.pg_last_wal_replay_lsn())");
        if (!seen) co_return fail(seen.error());
        const auto reached = parse_lsn(seen->single().value_or(""));
        if (reached && *reached >= wanted) co_return Result<void>{};
        timer.observe(seen->single().value_or(""));
        if (timer.expired())
            co_return fail(ErrorCode::timeout, fmt::format("{} has less WAL than the local server", relay.called()));
        co_await pause_for(look_interval);
    }
}

asio::awaitable<postgres::Answer<std::string>> read_local_wal(Site& site, WalEnd end, Lsn from, LocalWal local) {
    if (local == LocalWal::from_server) co_return co_await read_wal(site, site.local, end, from);

    std::vector<Timeline> timelines{end.timeline};
    const auto wal =
        co_await site.server.data().read_wal(std::move(timelines), end.segment_bytes, from, end.lsn.value - from.value);
    if (wal && !wal->empty()) co_return *wal;
    postgres::Failure failure;
    failure.message = wal ? "pg_wal does not have it" : wal.error().what;
    co_return std::unexpected(failure);
}

}  // namespace

std::vector<Lsn> WalEnd::beginnings() const {
    constexpr std::uint64_t longest = 65536, telling = 8192;
    const auto earliest = lsn.value - std::min(lsn.value, longest);
    const auto last = lsn.value - 1;
    const auto latest = std::max(earliest, last - last % segment_bytes);
    if (latest == earliest || lsn.value - latest >= telling) return {Lsn{latest}};
    return {Lsn{earliest}, Lsn{latest}};
}

asio::awaitable<postgres::Answer<std::string>> read_wal(Site& site, const Conninfo& server, const WalEnd& end,
                                                        Lsn from) {
    postgres::Session session{co_await asio::this_coro::executor, site.resolver};
    const auto opened = co_await session.connect(for_replication(server), site.command_timeout);
    if (!opened) co_return std::unexpected(opened.error());
    co_return co_await session.read_wal(end.timeline, from, end.lsn.value - from.value, site.command_timeout);
}

asio::awaitable<Result<void>> write_upstream_settings(Site& site, ServerConnection& local, Parameters settings) {
    const auto altered = co_await alter_system(local.session(), settings, site.command_timeout);
    constexpr std::string_view insufficient_privilege = "(42501)";
    const bool is_denied = !altered && altered.error().what.ends_with(insufficient_privilege);
    if (!is_denied || !site.server.settings().managed) co_return altered;

    const auto written = co_await site.server.data().set_parameters(std::move(settings));
    co_return written ? written : altered;
}

Conninfo for_replication(Conninfo conninfo) {
    return conninfo.set("replication", "database");
}

asio::awaitable<Result<void>> compare_wal(Site& site, ServerConnection& primary, milliseconds patience) {
    const auto end = co_await end_of_wal(site);
    if (!end) co_return fail(end.error());
    if (patience > 0ms)
        if (auto there = co_await await_wal(site, primary, end->lsn, patience); !there) co_return there;
    co_return co_await compare_wal_before(site, primary, *end, LocalWal::from_server);
}

asio::awaitable<Result<void>> compare_wal_before(Site& site, ServerConnection& primary, WalEnd end, LocalWal local) {
    const auto theirs = co_await facts_of(primary);  // after ours: it grows
    if (!theirs) co_return fail(theirs.error());
    const auto reached = fmt::format("WAL up to {} of timeline {}", to_string(end.lsn), to_string(end.timeline));
    const std::string hint = "pgcm demote makes it a standby again, by pg_rewind or a clone";
    if (theirs->timeline == end.timeline && theirs->lsn && *theirs->lsn < end.lsn)
        co_return fail(ErrorCode::parted,
                       fmt::format("the local server has {}, and {} has less", reached, primary.called()), hint);

    // A standby with less WAL either refuses at once, because its history differs, or waits for WAL that may never
    // come.
    bool has_less = false;
    if (theirs->in_recovery) has_less = !co_await await_wal(site, primary, end.lsn, 0ms);
    auto their_site = site;
    if (has_less) their_site.command_timeout = std::min<milliseconds>(site.command_timeout, 2s);

    postgres::Failure failure;
    bool removed = false;
    for (const auto from : end.beginnings()) {
        using namespace asio::experimental::awaitable_operators;
        auto ours = read_local_wal(site, end, from, local);
        auto of_primary = read_wal(their_site, primary.conninfo(), end, from);
        const auto both = co_await (std::move(ours) && std::move(of_primary));
        const auto& here = std::get<0>(both);
        const auto& there = std::get<1>(both);
        if (!here) {
            failure = here.error();
            continue;
        }
        if (there && *there == *here) co_return Result<void>{};
        constexpr std::string_view not_in_history = "XX000", undefined_file = "58P01";
        if (there || there.error().sqlstate == not_in_history)
            co_return fail(ErrorCode::parted,
                           fmt::format("the local server has {}, which is not in the history of {}{}", reached,
                                       primary.called(), there ? "" : ": " + there.error().message),
                           hint);
        failure = there.error();
        if (failure.sqlstate != undefined_file) break;
        removed = from == end.beginnings().back();
    }
    if (has_less && failure.reach == Reach::stalled)
        co_return fail(ErrorCode::timeout, fmt::format("{} has less WAL than the local server", primary.called()));
    // Nothing streams from there to this standby any more, so that it is rebuilt, as one that has parted.
    if (removed && !end.restores)
        co_return fail(ErrorCode::parted, fmt::format("{} has already removed the {}", primary.called(), reached),
                       hint);
    co_return fail(postgres::to_error(
        failure,
        fmt::format("the {} of the local server cannot be compared with that of {}", reached, primary.called())));
}

asio::awaitable<Result<Conninfo>> present_upstream(Site& site, const std::optional<std::string>& setting) {
    auto present = Conninfo::parse(setting.value_or("")).value_or(Conninfo{});
    if (!setting || !present.pairs().empty()) co_return present;
    const auto kept = co_await site.server.data().kept_upstream();
    if (!kept) co_return fail(kept.error());
    co_return Conninfo::parse(*kept).value_or(Conninfo{});
}

asio::awaitable<Result<Conninfo>> conninfo_let_in(Site& site, const Conninfo& current, const Conninfo& upstream) {
    const auto& configured = site.server.settings().replication_conninfo;
    std::optional<Conninfo> first, unsure;
    postgres::Failure refusal;
    for (const auto& replication : {configured, std::string{}}) {
        auto conninfo = replication_conninfo(current, upstream, replication, site.node);
        if (conninfo == first) break;
        postgres::Session session{co_await asio::this_coro::executor, site.resolver};
        const auto opened = co_await session.connect(as_walreceiver(site, conninfo), site.command_timeout);
        if (opened) co_return conninfo;
        // All else may pass, or be otherwise for the walreceiver: its environment is not ours.
        if (!is_refusal(opened.error()) && !unsure) unsure = conninfo;
        if (!first) {
            refusal = opened.error();
            first = std::move(conninfo);
        }
    }
    if (unsure) co_return *unsure;
    co_return fail(ErrorCode::refused,
                   fmt::format("{} rejects replication connections of {}: {}", upstream.addresses().front().host,
                               first->get("user").value_or("the default role"), refusal.message),
                   "check the role and password in postgres.replication_conninfo, and pg_hba.conf on that host");
}

Conninfo replication_conninfo(const Conninfo& current, const Conninfo& upstream, const std::string& replication,
                              const NodeName& node) {
    const auto ours = Conninfo::parse(replication).value_or(Conninfo{});
    Conninfo made = current;
    if (current.pairs().empty() && ours.pairs().empty()) {
        made = upstream;
        for (const auto* keyword : never_copied) made.set(keyword, "");
    }
    for (const auto* keyword : {"host", "hostaddr", "port"}) made.set(keyword, upstream.get(keyword).value_or(""));
    // A password belongs to its role.
    if (ours.get("user") && ours.get("user") != made.get("user")) made.set("password", "");
    made.merge(ours);
    // For PostgreSQL 17 and later, which copy the logical slots by it; a stream of WAL has no database.
    if (const auto dbname = upstream.get("dbname")) made.set("dbname", *dbname);
    made.set("application_name", application_name(node));
    if (tagged_term(made.get(promise_tag_keyword).value_or("")) != 0) made.set(promise_tag_keyword, "");
    return made;
}

Placeholders placeholders_for(const ServerSettings& settings, const NodeName& node, const Conninfo& primary_conninfo) {
    return {{"data_dir", settings.data_dir},
            {"slot", slot_name(settings.slot, node)},
            {"primary_conninfo", primary_conninfo.without_password().str()},
            {"node", node.str()}};
}

}  // namespace pgcm::server
