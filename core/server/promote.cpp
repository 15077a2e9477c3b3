#include <fmt/format.h>

#include <boost/asio/experimental/awaitable_operators.hpp>
#include <boost/asio/this_coro.hpp>
#include <csignal>

#include "model/promise_tag.hpp"
#include "model/view.hpp"
#include "os/process.hpp"
#include "os/server_processes.hpp"
#include "postgres/role_settings.hpp"
#include "server/alter_system.hpp"
#include "server/operation_runner.hpp"
#include "server/recovery_conflicts.hpp"
#include "server/replay_progress.hpp"
#include "server/slow_archive.hpp"
#include "server/wal_consumers.hpp"

namespace pgcm::server {
namespace {

constexpr int first_with_slot_synchronization = 170000;
// An idle standby looks for its promote_trigger_file every 5 s.
constexpr milliseconds command_patience = 10s;

// A paused replay would make the promotion wait for ever (12 and 13; later versions resume by themselves).
Detail resume_replay(ServerConnection& local) {
    const auto paused = co_await local.get("check for paused replay on", "SELECT pg_catalog.pg_is_wal_replay_paused()");
    if (!paused) co_return fail(paused.error());
    if (paused->single() != "t") co_return "replay was not paused";
    const auto resumed = co_await local.ask("SELECT pg_catalog.pg_wal_replay_resume()");
    if (!resumed) co_return fail(to_error(resumed.error(), "cannot resume the replay"));
    co_return "resumed";
}

Detail run_promotion(Site& site, Invocation invocation) {
    invocation.timeout = site.command_timeout;
    const auto outcome = co_await run(invocation);
    if (!outcome) co_return fail(outcome.error());
    if (!outcome->ok()) co_return fail(to_error(*outcome, invocation));
    co_return "by " + without_secrets(invocation.argv.front());
}

std::string while_it_lives(const std::string& session) {
    if (session.empty()) return " WHERE true";
    // Any client may take that name: only sessions of our own role count.
    return " WHERE EXISTS (SELECT FROM pg_catalog.pg_stat_activity WHERE usename = current_user AND application_name "
           "= " +
           postgres::Session::quote_literal(session) + ")";
}

Detail ask_for_promotion(Site& site, ServerConnection& local, const PromoteRequest& request, const Command& command) {
    if (request.allowed && !request.allowed())
        co_return fail(ErrorCode::refused, "the lease is about to expire, or another primary has appeared",
                       "the agent will repeat the election");
    const std::string taken_back = "the old primary no longer allows the promotion of this standby";
    if (!request.only_while.empty()) {
        const auto name = postgres::Session::quote_literal(promoting_session(request.only_while));
        const auto said = co_await local.order("set application_name on", "SET application_name = " + name);
        if (!said) co_return fail(said.error());
    }
    // NULL without the privilege to read it, and then the cluster does not elect by promises.
    const std::string read_upstream =
        "SELECT CASE WHEN pg_catalog.pg_has_role('pg_read_all_settings', 'USAGE')"
        " THEN pg_catalog.current_setting('primary_conninfo') END";
    const auto may = co_await local.get("query", read_upstream + while_it_lives(request.only_while));
    if (!may) co_return fail(may.error());
    if (may->rows.empty()) co_return fail(ErrorCode::refused, taken_back);
    if (request.allowed && request.term != 0 && tagged_term(may->single().value_or("")) >= request.term)
        co_return fail(ErrorCode::refused, "another candidate has adopted this standby",
                       "the agent will repeat the election");
    const auto& settings = site.server.settings();
    if (!command.empty())
        co_return co_await run_promotion(site, from(command, placeholders_for(settings, site.node, Conninfo{})));
    const auto asked = co_await local.ask("SELECT pg_catalog.pg_promote(false)" + while_it_lives(request.only_while));
    if (asked && asked->rows.empty()) co_return fail(ErrorCode::refused, taken_back);
    if (asked) co_return "by pg_promote()";
    constexpr std::string_view insufficient_privilege = "42501";
    if (asked.error().sqlstate != insufficient_privilege)
        co_return fail(to_error(asked.error(), "pg_promote() failed"));
    Invocation invocation;
    invocation.argv = {tool(settings.bin_dir, "pg_ctl"), "promote", "-W", "-s", "-D", settings.data_dir};
    invocation.run_as = settings.run_as;
    invocation.c_locale = true;
    auto done = co_await run_promotion(site, std::move(invocation));
    if (!done) done.error().hint = "GRANT EXECUTE ON FUNCTION pg_promote(boolean, integer) TO pgcm";
    co_return done;
}

// The promotion waits for this worker, which in some minor releases of 17 and 18 goes on waiting for the lost primary.
asio::awaitable<void> end_slot_synchronization(Site& site, ServerConnection& local) {
    const auto worker =
        co_await local.ask("SELECT pid FROM pg_catalog.pg_stat_activity WHERE backend_type = 'slotsync worker'");
    if (worker && worker->single())
        signal_server_process(std::stoi(*worker->single()), site.server.data().directory(), SIGTERM);
}

// As long as the replay gets on: all WAL that is there is replayed first, which may take long after a lag.
Detail wait_for_promotion(Site& site, ServerConnection& local, const PromoteRequest& request) {
    ReplayProgress progress{site, local, site.command_timeout};
    ConflictResolver conflicts{site, local};
    std::string last = "it is still in recovery";
    std::string outcome = "it is out of recovery";
    bool relies_on_command = !site.server.settings().commands.promote.empty();
    while (!progress.stalled()) {
        const auto still = co_await local.ask("SELECT pg_catalog.pg_is_in_recovery()");
        if (still && still->single() == "f") {
            if (conflicts.terminated() == 0) co_return outcome;
            co_return fmt::format("{}; sessions terminated for blocking replay: {}", outcome, conflicts.terminated());
        }
        if (!still) last = to_error(still.error(), "the server answered").what;
        if (!still && still.error().reach == Reach::refused) {
            const auto error = co_await site.server.data().server_error();
            co_return fail(ErrorCode::timeout, "the server has exited: " + (error.empty() ? last : error),
                           "check the server log");
        }
        if (still && local.version() >= first_with_slot_synchronization) co_await end_slot_synchronization(site, local);
        if (still) co_await conflicts.poll();
        if (still) co_await progress.update();
        // The other nodes have the same command, so giving up would leave the cluster without a primary.
        if (still && relies_on_command && progress.has_lacked_wal_for(command_patience)) {
            relies_on_command = false;
            const Command built_in;
            const auto asked = co_await ask_for_promotion(site, local, request, built_in);
            if (asked) outcome += " " + *asked + ", because commands.promote had no effect";
            if (!asked) last = "commands.promote had no effect, and " + asked.error().what;
        }
        co_await pause_for(brief_pause);
    }
    co_return fail(ErrorCode::timeout,
                   fmt::format("the promotion has made no progress for {} ms: {}", site.command_timeout.count(), last),
                   "the promotion was requested and may still complete; check the server log and restore_command");
}

// Without waiting for standbys, which may not be there yet; it replicates like any change.
Detail leave_mark(ServerConnection& local, const PromoteRequest& request) {
    const auto known =
        co_await local.get("read the promotion marker of", postgres::read_setting(postgres::mark_setting));
    if (!known) co_return fail(known.error());
    const auto facts = co_await facts_of(local);
    if (!facts) co_return fail(facts.error());
    // A second one for the same timeline would make this node's standbys look as if they had another history.
    const auto last = postgres::parse_mark(known->single().value_or(""));
    if (last && last->timeline == facts->timeline) co_return "this timeline already has one";
    const PromotionMark mark{request.mark_id, facts->timeline.value_or(Timeline{}), request.term};
    const auto text = postgres::mark_text(mark, facts->lsn.value_or(Lsn{}));
    const auto done =
        co_await local.ask("SET synchronous_commit = local; ALTER ROLE CURRENT_USER SET pgcm.promotion = " +
                           postgres::Session::quote_literal(text));
    if (!done) co_return fail(to_error(done.error(), "cannot write the promotion marker"));
    co_return text;
}

Detail forget_switchover(ServerConnection& local) {
    const auto asked =
        co_await local.get("read the switchover request on", postgres::read_setting(postgres::switchover_setting));
    if (!asked) co_return fail(asked.error());
    if (asked->rows.empty()) co_return "there is none";
    co_return with_detail(co_await keep_role_setting(local, postgres::switchover_setting, ""), "cleared");
}

// Backups copy postgresql.auto.conf, and cannot be restored with the number of an earlier timeline in it.
asio::awaitable<void> unpin_target_timeline(Site& site, OperationRunner& runner, ServerConnection& local) {
    const auto pinned = co_await local.ask("SELECT current_setting('recovery_target_timeline') ~ '^[0-9]'");
    if (!pinned || pinned->single() != "t") co_return;

    Parameters current{{"recovery_target_timeline", "current"}};
    const auto written = co_await site.server.data().set_parameters(std::move(current));
    if (!written) runner.skip("timeline", "reset recovery_target_timeline", written.error().what);
}

// A promotion that was asked for comes about whenever the replay ends; nothing but the server's end takes it back.
Detail take_back(Site& site) {
    constexpr milliseconds timeout = 2s;  // the whole server may hang
    ServerConnection local{co_await asio::this_coro::executor, site.resolver, site.local, "the local server", timeout};
    // The restarted server would hang in the same command again.
    (void)co_await suspend_running_restore(site, local);
    co_return with_detail(co_await site.server.stop(StopMode::immediate, site.command_timeout),
                          "no process of it is left");
}

Detail check_archive(Site& site, ServerConnection& local, const PromoteRequest& request) {
    // A restart would end the session by which the old primary permits the promotion.
    const auto restart = request.only_while.empty() ? Restart::allowed : Restart::forbidden;
    const auto outcome = co_await limit_archive(site, local, restart);
    if (!outcome) co_return fail(outcome.error());
    // The agent has recorded which postmaster it asks for a promotion, and must not ask another one.
    if (*outcome == ArchiveOutcome::restarted)
        co_return fail(ErrorCode::refused, std::string{describe(*outcome)}, "the agent will repeat the election");

    // An agent without a lease must request the promotion soon after its election, so it cannot wait for the archive.
    const bool may_wait = !request.allowed || request.term != 0;
    if (*outcome == ArchiveOutcome::needed && may_wait) co_return co_await bypass_slow_archive(site, local);
    co_return std::string{describe(*outcome)};
}

Done promote_standby(Site& site, OperationRunner& runner, ServerConnection& local, const PromoteRequest& request) {
    auto done = co_await runner.step("settings", "check the settings that hot standby requires",
                                     [&] { return raise_settings(site, local); });
    if (done)
        done = co_await runner.attempt("resume_replay", "resume replay if it is paused",
                                       [&] { return resume_replay(local); });
    if (!done) co_return done;

    done =
        co_await runner.step("archive", "check restore_command", [&] { return check_archive(site, local, request); });
    if (done) {
        const auto& command = site.server.settings().commands.promote;
        done = co_await runner.step("promote", "promote the local server",
                                    [&] { return ask_for_promotion(site, local, request, command); });
        if (!done) co_return done;
        done = co_await runner.step("wait", "wait until it is out of recovery",
                                    [&] { return wait_for_promotion(site, local, request); });
    }
    if (done || !request.allowed || done.error().code != ErrorCode::timeout) co_return done;
    // The lease does not wait for it, and others are elected then.
    if (co_await runner.step("take_back", "cancel the promotion by stopping the server",
                             [&] { return take_back(site); }))
        done.error().hint = "the promotion was cancelled: the server was stopped and will restart as a standby";
    co_return done;
}

}  // namespace

asio::awaitable<Result<OperationReport>> promote(Site& site, PromoteRequest request) {
    OperationRunner runner{site, "promote", OperationFile{}, OperationRunner::Log::first_step};
    const auto executor = co_await asio::this_coro::executor;
    if (!request.connection) request.connection = std::make_shared<ServerConnection>(executor, site);
    auto& local = *request.connection;
    // Each takes a while, and nobody can write meanwhile.
    using namespace asio::experimental::awaitable_operators;
    auto asked = local.get("query", "SELECT pg_catalog.pg_is_in_recovery()");
    auto written = runner.begin("promote");
    const auto both = co_await (std::move(asked) && std::move(written));
    const auto& recovery = std::get<0>(both);
    Result<void> done = std::get<1>(both);
    if (done && !recovery) done = fail(recovery.error());
    if (!done) co_return co_await runner.finish(std::move(done));
    if (recovery->single() == "f")
        runner.skip("promote", "promote the local server", "it is a primary already");
    else
        done = co_await promote_standby(site, runner, local, request);
    if (done && request.only_mark)
        done = co_await runner.step("mark", "write the promotion marker", [&] { return leave_mark(local, request); });
    else if (done && !request.mark_id.empty())
        done =
            co_await runner.attempt("mark", "write the promotion marker", [&] { return leave_mark(local, request); });
    // What was asked of the last primary means nothing to this one.
    if (done && !request.only_mark)
        done = co_await runner.attempt("forget", "clear a request for a switchover",
                                       [&] { return forget_switchover(local); });
    if (done && !site.dry_run) co_await yield_to_first_commit(local);
    // The slots first: the peers come for them at once, and a checkpoint may take minutes.
    for (const auto& slot : request.slots)
        if (done)
            done = co_await runner.attempt("slot", "create replication slot " + slot,
                                           [&] { return provide_slot(local, slot); });
    const bool is_retried = !done && site.agent_resumes_archive;
    if (!site.dry_run && !is_retried && local.session().connected()) {
        // After a promotion that was taken back this fails, and the restarted server keeps the suspension.
        const auto resumed = co_await resume_archive(site, local);
        if (done && !resumed) runner.skip("resume_archive", "resume restore_command", resumed.error().what);
        if (done) co_await unpin_target_timeline(site, runner, local);
    }
    // So that pg_rewind sees the new timeline (FACTS.md 14). A marker alone begins none, and must not keep the agent
    // busy.
    if (done && !request.only_mark)
        done = co_await runner.attempt("checkpoint", "write a checkpoint",
                                       [&] { return checkpoint_within(local, site.command_timeout); });
    co_return co_await runner.finish(std::move(done));
}

}  // namespace pgcm::server
