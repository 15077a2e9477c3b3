#include <boost/asio/this_coro.hpp>
#include <csignal>

#include "server/alter_system.hpp"
#include "server/operation_runner.hpp"
#include "server/postmaster_waker.hpp"
#include "server/replay_progress.hpp"
#include "server/slow_archive.hpp"
#include "server/upstream.hpp"

namespace pgcm::server {
namespace {

// No server listens there. An empty primary_conninfo tells a candidate that the stream has ended, so that it is only
// emptied once that is proven.
constexpr const char* no_host = "/dev/null";

struct Startup {
    bool signalled = false;  // the postmaster has told it of the new primary_conninfo
    std::string waits_for;
    std::string replayed;
    int walreceiver = 0;  // pid; also of one that connects, which has no row in pg_stat_wal_receiver
};

asio::awaitable<Result<Startup>> look_at_startup(ServerConnection& local) {
    const std::string sql = std::string{"SELECT pg_catalog.strpos(pg_catalog.current_setting('primary_conninfo'), '"} +
                            no_host +
                            "') > 0, s.wait_event, pg_catalog.pg_last_wal_replay_lsn(),"
                            " (SELECT pid FROM pg_catalog.pg_stat_activity WHERE backend_type = 'walreceiver')"
                            " FROM pg_catalog.pg_stat_activity s WHERE s.backend_type = 'startup'";
    const auto seen = co_await local.get("query the startup process of", sql);
    if (!seen) co_return fail(seen.error());
    if (seen->rows.size() != 1)
        co_return fail("the startup process of the local server is hidden from pgcm's role",
                       "GRANT pg_monitor TO pgcm");
    const auto& row = seen->rows[0];
    co_return Startup{row.at(0) == "t", row.at(1).value_or(""), row.at(2).value_or(""),
                      std::atoi(row.at(3).value_or("0").c_str())};
}

// Whether the startup process has read the new primary_conninfo, though it does not wait for WAL yet. It reads it
// before each record, and every second while the replay is paused or delayed.
class Reading {
  public:
    bool done(const Startup& startup, BootTime now) {
        if (!startup.signalled) return false;
        records_ += startup.replayed != replayed_;
        replayed_ = startup.replayed;
        const bool halts = startup.waits_for == "RecoveryPause" || startup.waits_for == "RecoveryApplyDelay";
        if (!halts) halts_since_.reset();
        if (halts && !halts_since_) halts_since_ = now;
        return records_ > 2 || (halts_since_ && now - *halts_since_ > 2s);
    }

  private:
    int records_ = 0;  // at least so many less one were replayed since it was signalled
    std::string replayed_;
    std::optional<BootTime> halts_since_;
};

// The startup process comes to the wait between two attempts only after it has ended the walreceiver, and reads the
// setting before it starts another one. On a busy host there may be no such wait: then the second walreceiver that runs
// after the signal is one that it started with the new setting, and there is never more than one. Where it has still
// WAL to replay, it does not look after the walreceiver, which goes on acknowledging: then that one is ended as the
// startup process would do it.
Done prove_end(Site& site) {
    const auto& clock = site.server.data().clock();
    Reading reading;
    int first = 0;  // walreceiver since the signal
    ServerConnection local{co_await asio::this_coro::executor, site};
    ReplayProgress progress{site, local, site.command_timeout};
    PostmasterWaker waker{site, local};
    while (!progress.stalled()) {
        co_await progress.update();
        const auto startup = co_await look_at_startup(local);
        if (!startup) co_return fail(startup.error());
        // A process that has the new setting from its beginning was forked after the postmaster had signalled the
        // others.
        if (!startup->signalled) local.session().close();
        if (startup->signalled && startup->waits_for == "RecoveryRetrieveRetryInterval") co_return Result<void>{};
        if (startup->signalled && first == 0) first = startup->walreceiver;
        if (startup->walreceiver != 0 && first != 0 && startup->walreceiver != first) co_return Result<void>{};
        if (reading.done(*startup, clock.now())) {
            if (startup->walreceiver == 0) co_return Result<void>{};
            signal_server_process(startup->walreceiver, site.server.data().directory(), SIGTERM);
        }
        co_await waker.wake_if_due();
        co_await pause_for(brief_pause);
    }
    co_return fail(ErrorCode::timeout, "the WAL receiver did not stop");
}

Detail end_and_keep(Site& site, ServerConnection& local) {
    const auto before = co_await end_stream(site, local);
    if (!before) co_return fail(before.error());
    co_return with_detail(co_await site.server.data().keep_upstream(*before), "no walreceiver runs");
}

Detail set_nobody(Site& site, ServerConnection& local) {
    const Parameters nobody{{"primary_conninfo", ""}};
    auto done = co_await write_upstream_settings(site, local, nobody);
    if (local.version() >= first_with_reload) {
        if (done) done = co_await reload(local.session(), site.command_timeout);
        // Whoever looks from now on sees it, and need not end the stream again.
        if (done) done = co_await wait_until_set(local.session(), "primary_conninfo", "", site.command_timeout);
        co_return with_detail(done, "primary_conninfo is empty");
    }
    if (done) done = co_await restart_standby(site, local);
    co_return with_detail(done, "restarted: before PostgreSQL 13, primary_conninfo needs it");
}

}  // namespace

Detail end_stream(Site& site, ServerConnection& local) {
    const auto set = co_await local.get("read the upstream of",
                                        "SELECT setting FROM pg_catalog.pg_settings WHERE name = 'primary_conninfo'");
    if (!set) co_return fail(set.error());
    const auto before = set->single().value_or("");
    auto conninfo = Conninfo::parse(before).value_or(Conninfo{});
    conninfo.set("host", no_host).set("hostaddr", "").set("port", "");
    const Parameters changed{{"primary_conninfo", conninfo.str()}};
    // The startup process calls restore_command when the stream ends, and loads no setting until that returns. If it
    // cannot be skipped, the proof only takes longer.
    (void)co_await skip_archive(site, local);
    auto done = co_await local.order("log in to", "SELECT 1");
    if (done) done = co_await write_upstream_settings(site, local, changed);
    if (done) done = co_await reload(local.session(), site.command_timeout);
    if (done) done = co_await prove_end(site);
    co_return with_detail(done, before);
}

asio::awaitable<Result<OperationReport>> detach(Site& site) {
    OperationRunner runner{site, "detach"};
    ServerConnection local{co_await asio::this_coro::executor, site};
    const auto recovery = co_await local.get("query", "SELECT pg_catalog.pg_is_in_recovery()");
    if (!recovery) co_return fail(recovery.error());
    if (recovery->single() != "t")
        co_return fail(ErrorCode::refused, "the local server is not a standby", "only a standby can be detached");
    Steps steps;
    if (local.version() >= first_with_reload)
        steps.emplace_back("stream", "stop streaming", [&] { return end_and_keep(site, local); });
    steps.emplace_back("primary_conninfo", "clear primary_conninfo", [&] { return set_nobody(site, local); });
    auto done = co_await runner.run(std::move(steps));
    if (!site.agent_resumes_archive && !site.dry_run) (void)co_await resume_archive(site, local);
    co_return co_await runner.finish(std::move(done));
}

}  // namespace pgcm::server
