#include <fmt/format.h>

#include <cinttypes>
#include <cstdio>
#include <cstdlib>

#include "model/view.hpp"
#include "server/rejoin/rejoin.hpp"

namespace pgcm::server {
namespace {

constexpr int first_with_config_file_option = 15;
constexpr int first_with_restore_option = 13;
constexpr int silence_factor = 10;
constexpr int longest_checkpoint_factor = 120;

}  // namespace

Placeholders Rejoin::placeholders(const std::string& directory) const {
    auto conninfo = conninfo_;
    conninfo.set_default("dbname", request_.upstream.get("dbname").value_or("postgres"));  // pg_rewind runs SQL
    auto values = placeholders_for(settings(), site_.node, conninfo);
    for (auto& [name, value] : values) {
        if (name == "data_dir") value = directory;
        if (name == "slot") value = request_.slot;
    }
    return values;
}

Conninfo Rejoin::for_tools(const Conninfo& conninfo, const std::string& application) const {
    auto made = conninfo.without_password();
    // Under the node's own name it could become the synchronous standby, and confirm nothing.
    made.set("application_name", application);

    // Settings of the database or the role must not restrict or end the session.
    auto options =
        made.get("options").value_or("") + " -c role=none -c statement_timeout=0 -c jit=off -c work_mem=32MB";
    if (primary_.version() >= 140000) options += " -c idle_session_timeout=0";
    if (primary_.version() >= 170000) options += " -c transaction_timeout=0";
    made.set("options", options);

    made.set_default("connect_timeout", "10").set_default("keepalives_idle", "10");
    return made.set_default("keepalives_interval", "5").set_default("keepalives_count", "3");
}

Invocation Rejoin::copying(Invocation invocation, const Conninfo& conninfo) const {
    if (const auto password = conninfo.get("password")) invocation.environment.emplace_back("PGPASSWORD", *password);
    invocation.c_locale = true;
    invocation.timeout = no_deadline;
    invocation.silence = site_.command_timeout * silence_factor;
    return invocation;
}

Invocation Rejoin::tool_invocation(std::string_view name, const Conninfo& conninfo) const {
    Invocation invocation;
    invocation.argv = {tool(settings().bin_dir, name)};
    invocation.run_as = settings().run_as;
    return copying(std::move(invocation), conninfo);
}

Detail Rejoin::run_to_end(Invocation invocation) {
    const auto outcome = co_await pgcm::run(invocation);
    if (!outcome) co_return fail(outcome.error());
    if (!outcome->ok()) co_return fail(to_error(*outcome, invocation));
    co_return outcome->last_words();
}

Detail Rejoin::run_with_progress(Invocation invocation) {
    // "  1234/5678 kB (21%) copied"
    invocation.on_line = [this](std::string_view line) {
        std::uint64_t done = 0, total = 0;
        int end = 0;
        std::sscanf(std::string{line}.c_str(), " %" SCNu64 "/%" SCNu64 " kB%n", &done, &total, &end);
        if (end > 0) return runner_.copied(done * 1024, total * 1024);
        // pgBackRest: "restore file /path (8KB, 12.50%) checksum ..."
        const auto sign = line.find("%)");
        const auto blank = sign == std::string_view::npos ? sign : line.rfind(' ', sign);
        if (blank == std::string_view::npos) return;
        const double percent = std::atof(std::string{line.substr(blank, sign - blank)}.c_str());
        const auto whole = runner_.total_bytes() > 0 ? runner_.total_bytes() : 100;
        runner_.copied(static_cast<std::uint64_t>(static_cast<double>(whole) * percent / 100), whole);
    };
    return run_to_end(std::move(invocation));
}

Detail Rejoin::run_command(const Command& command) {
    auto invocation = from(command, placeholders(settings().data_dir));
    invocation.timeout = no_deadline;
    return run_to_end(std::move(invocation));
}

// The environment ends where a container or a login shell begins: password and settings are on its standard input, too.
Detail Rejoin::run_copying_command(const Command& command, const std::string& directory) {
    auto invocation = copying(from(command, placeholders(directory)), conninfo_);
    invocation.input = conninfo_.get("password").value_or("") + "\n" + settings_of_standby(upstream());
    invocation.output_directories = {directory};
    return run_with_progress(std::move(invocation));
}

asio::awaitable<bool> Rejoin::primary_is_checkpointing() {
    const auto busy = co_await primary_.ask(
        "SELECT FROM pg_catalog.pg_stat_activity WHERE backend_type = 'checkpointer'"
        " AND wait_event IS DISTINCT FROM 'CheckpointerMain'");
    co_return busy && !busy->rows.empty();
}

// pg_rewind believes the primary's control file, which shows the old timeline until the first checkpoint (FACTS.md 14).
Detail Rejoin::checkpoint_primary() {
    const auto written = co_await checkpoint(primary_);
    const std::string trouble = written ? "" : written.error().what;
    const auto& clock = data().clock();
    // PostgreSQL shows that a checkpoint runs, but not how far it is. It writes shared_buffers at most.
    const auto limit = clock.now() + longest_checkpoint_factor * site_.command_timeout;
    auto deadline = clock.now() + site_.follow_check_after;
    for (;;) {
        const auto facts = co_await facts_of(primary_);
        if (!facts) co_return fail(facts.error());
        if (facts->timeline == facts_.timeline) facts_.lsn = facts->lsn;  // pg_rewind copies the WAL before it
        const auto timeline = facts_.in_recovery ? facts_.timeline : facts->timeline;
        if (facts->control_timeline && facts->control_timeline == timeline)
            co_return written ? "done" : "it has had one since its promotion; " + trouble;
        const bool checkpointing = co_await primary_is_checkpointing();
        if (checkpointing) deadline = std::min<BootTime>(limit, clock.now() + site_.follow_check_after);
        if (clock.now() >= deadline)
            co_return fail("the primary has not written a checkpoint since its promotion" +
                           (trouble.empty() ? "" : "; " + trouble));
        co_await pause_for(200ms);
    }
}

// pg_rewind wants a clean shutdown. It could see to it itself since 13, but not where the configuration lies elsewhere.
Detail Rejoin::recover_alone() {
    if (auto surveyed = co_await survey_again(); !surveyed) co_return fail(surveyed.error());
    if (survey_.shut_down) co_return "it was shut down cleanly";
    const auto cleared = co_await data().clear_signals();
    if (!cleared) co_return fail(cleared.error());
    if (auto prepared = co_await data().prepare_runtime_files(); !prepared) co_return fail(prepared.error());
    const auto recovered = co_await site_.server.recover_alone(survey_.major_version, site_.command_timeout);
    // A former primary's crash recovery can be repeated, for instance once its disk has space again.
    untouched_ = !recovered && survey_.host.directory_role == DataDirectoryRole::primary;
    if (!recovered) co_return fail(recovered.error());
    co_return "crash recovery completed";
}

// Without them the standby may have to be copied whole.
Detail Rejoin::keep_wal(bool again) {
    const auto fork = fork_by_numbers();
    if (!fork) co_return "the fork point is unknown";
    const auto kept = co_await data().keep_wal({fork->timeline, fork->lsn}, fork->segment_bytes, again);
    co_return kept ? "" : kept.error().what;
}

Done Rejoin::restore_node_files() {
    auto done = co_await data().restore_configuration();
    if (done) done = co_await data().restore_own_files();
    co_return done;
}

Done Rejoin::restore() {
    auto done = co_await restore_node_files();
    if (done) done = co_await data().restore_wal();
    if (done) done = co_await data().clear_copied_archive_status();
    co_return done;
}

Detail Rejoin::rewind() {
    if (visible()) {
        const auto saved = co_await data().set_own_files_aside();
        untouched_ = !saved;
        if (!saved) co_return fail(saved.error());
    }
    if (const auto& command = settings().commands.rewind; !command.empty()) {
        auto rewound = co_await run_copying_command(command, settings().data_dir);
        if (!rewound) co_return rewound;
        // The command may skip the sync, and pg_rewind's own crash recovery runs without fsync.
        co_return with_detail(co_await data().sync_data_directory(settings().data_dir), *rewound);
    }
    auto invocation = tool_invocation("pg_rewind", request_.upstream);
    auto source = for_tools(request_.upstream, rewind_session(site_.node));
    source.set_default("dbname", "postgres");
    auto& argv = invocation.argv;
    argv.insert(argv.end(),
                {"--target-pgdata=" + settings().data_dir, "--source-server=" + source.str(), "--progress"});
    const bool elsewhere = !settings().config_file.empty();
    const bool can_point = survey_.major_version >= first_with_config_file_option;
    if (elsewhere && can_point) argv.push_back("--config-file=" + settings().config_file);
    if (survey_.restore_command && survey_.major_version >= first_with_restore_option && (!elsewhere || can_point))
        argv.emplace_back("--restore-target-wal");
    const auto outcome = co_await pgcm::run(invocation);
    if (!outcome) co_return fail(outcome.error());
    if (outcome->ok()) co_return outcome->last_words();
    // It says so before it writes the first byte.
    untouched_ = outcome->exit_status > 0 && !outcome->timed_out && !outcome->truncated &&
                 !outcome->errors.contains("need to copy");
    co_return fail(to_error(*outcome, invocation));
}

// pg_rewind gave up before it changed anything: the directory is as good as it was.
Done Rejoin::clear_mark(bool was_standby) {
    auto done = co_await data().restore_own_files();
    if (done && was_standby) done = co_await data().prepare_standby(settings().data_dir, std::nullopt);
    if (done) done = co_await data().clear_rewinding();
    co_return done;
}

Detail Rejoin::make_standby() {
    auto done = co_await data().prepare_standby(settings().data_dir, upstream());
    if (done) done = co_await data().clear_rewinding();
    co_return with_detail(done, conninfo_.masked());
}

Done Rejoin::by_rewind() {
    const bool was_standby = survey_.host.directory_role == DataDirectoryRole::standby;
    const bool again = survey_.host.rewinding;
    // The checkpoint may take long. Meanwhile a standby keeps serving, but a second primary must not.
    auto done = co_await provide_our_slot();
    if (done && !was_standby) done = co_await stop_local();
    if (done)
        done = co_await runner_.step("checkpoint", "run a checkpoint on " + primary_.called(),
                                     [this] { return checkpoint_primary(); });
    if (done && visible()) done = co_await check_wal_after_fork();  // the checkpoint may have removed it
    if (done && was_standby) done = co_await stop_local();
    if (done) done = co_await preserve_wal();
    Steps steps;
    if (visible()) {
        steps.emplace_back("save", "save the configuration", [this] { return data().save_configuration(); });
        steps.emplace_back("mark", "mark the data directory as being rewound",
                           [this] { return mark_unusable("pg_rewind from " + request_.to.str()); });
        if (settings().commands.rewind.empty()) {
            steps.emplace_back("recover", "run crash recovery", [this] { return recover_alone(); });
            steps.emplace_back("keep_wal", "retain the WAL needed for recovery",
                               [this, again] { return keep_wal(again); });
        }
    }
    steps.emplace_back("pg_rewind", "rewind it to the fork point", [this] { return rewind(); });
    if (done) done = co_await runner_.run(std::move(steps));
    if (!done && untouched_) {
        const auto cleared =
            co_await runner_.step("unmark", "mark the data directory as usable: pg_rewind changed nothing",
                                  [this, was_standby] { return clear_mark(was_standby); });
        co_return cleared ? done : cleared;
    }
    if (done && visible()) {
        done = co_await runner_.step("restore", "restore the configuration and the WAL", [this] { return restore(); });
        if (done)
            done = co_await runner_.step("fetch_wal", "fetch the WAL that was written during the rewind",
                                         [this] { return complete_rewind(); });
        if (done)
            done = co_await runner_.step("standby", "configure it as a standby of " + primary_.called(),
                                         [this] { return make_standby(); });
    }
    if (done) done = co_await start_and_verify();
    co_return done;
}

}  // namespace pgcm::server
