#include <fmt/format.h>

#include "model/view.hpp"
#include "server/data_directory/archive_backlog.hpp"
#include "server/data_directory/clone_directory.hpp"
#include "server/rejoin/leftover_wal.hpp"
#include "server/rejoin/rejoin.hpp"
#include "server/rejoin/retry.hpp"

namespace pgcm::server {

asio::awaitable<bool> Rejoin::slot_is_free(milliseconds patience) {
    const auto& clock = data().clock();
    const auto deadline = clock.now() + patience;
    const auto sql = "SELECT 1 FROM pg_catalog.pg_replication_slots WHERE NOT active AND slot_name = " +
                     postgres::Session::quote_literal(request_.slot);
    for (;;) {
        const auto rows = co_await primary_.ask(sql);
        if (rows && !rows->rows.empty()) co_return true;
        if (!rows || clock.now() >= deadline) co_return false;
        co_await pause_for(200ms);
    }
}

Upstream Rejoin::upstream() const {
    Upstream upstream{conninfo_.str(), request_.slot, {}};
    // The WAL since the backup may be gone from the primary.
    if (clones_by_ == RejoinMethod::pgbackrest)
        upstream.restore_command = fmt::format("pgbackrest --stanza={} archive-get %f \"%p\"", settings().stanza);
    return upstream;
}

// Old and new copy exist side by side for a while, so that each has places of its own.
asio::awaitable<Result<void>> Rejoin::place_outside(bool in_place) {
    // With milliseconds: a small database can be cloned twice in one second.
    const auto stamp = precise_stamp(data().clock().wall());
    tablespaces_.clear();
    wal_directory_ = survey_.wal_directory;
    if (!wal_directory_.empty()) {
        const auto wal = co_await data().wal_place_for_clone(wal_directory_, stamp, in_place);
        if (!wal) co_return fail(wal.error());
        wal_directory_ = *wal;
    }
    const auto found = co_await primary_.get(
        "list the tablespaces of",
        "SELECT spcname, pg_catalog.pg_tablespace_location(oid) FROM pg_catalog.pg_tablespace WHERE"
        " pg_catalog.pg_tablespace_location(oid) LIKE '/%'");
    if (!found) co_return fail(found.error());
    for (const auto& row : found->rows) {
        const auto there = row.at(1).value_or("");
        const auto here = co_await data().place_for_clone(there, stamp);
        if (!here) co_return fail(here.error());
        tablespaces_.push_back({row.at(0).value_or(""), there, *here});
    }
    co_return Result<void>{};
}

// The copy is about to replace data with acknowledged commits, and not every program syncs what it writes.
Detail Rejoin::copy(std::string directory, bool in_place) {
    auto copied = co_await copy_unsynced(directory, in_place);
    if (!copied) co_return copied;
    co_return with_detail(co_await data().sync_data_directory(directory), *copied);
}

Detail Rejoin::copy_unsynced(std::string directory, bool in_place) {
    if (clones_by_ == RejoinMethod::basebackup && !settings().commands.basebackup.empty())
        co_return co_await run_copying_command(settings().commands.basebackup, directory);
    if (auto placed = co_await place_outside(in_place); !placed) co_return fail(placed.error());
    if (clones_by_ != RejoinMethod::basebackup) co_return co_await restore_backup(directory);
    auto done = co_await copy_server(directory);
    const bool in_the_way = !done && done.error().what.contains("not empty");
    if (done || !request_.copied || in_the_way || done.error().code == ErrorCode::interrupted) co_return done;
    request_.copied.reset();  // what a standby does not give, the primary does
    co_return co_await copy_server(directory);
}

Detail Rejoin::copy_server(std::string directory) {
    const bool from_standby = request_.copied.has_value();
    auto source = conninfo_;
    if (from_standby)
        for (const auto* keyword : {"host", "hostaddr", "port"})
            source.set(keyword, request_.copied->get(keyword).value_or(""));
    auto invocation = tool_invocation("pg_basebackup", source);
    auto& argv = invocation.argv;
    argv.insert(argv.end(), {"-D", directory, "-d", for_tools(source, clone_session(site_.node)).str()});
    argv.insert(argv.end(), {"-X", "stream", "-c", "fast", "-P", "--no-password", "--no-sync"});
    argv.push_back(fmt::format("--label={}", clone_label));
    if (const auto& rate = settings().max_rate) argv.push_back(fmt::format("--max-rate={}", *rate / 1024));
    for (const auto& [name, there, here] : tablespaces_) argv.push_back("--tablespace-mapping=" + there + "=" + here);
    if (!wal_directory_.empty()) argv.push_back("--waldir=" + wal_directory_);
    bool slot_used = false;
    // A connection that was cut off holds it until the primary misses it. It is on the primary only.
    const bool has_slot = !request_.slot.empty() && !from_standby && !streams_during_copy_;
    if (has_slot) slot_used = co_await slot_is_free(10s);
    if (slot_used) argv.insert(argv.end(), {"-S", request_.slot});
    auto done = co_await run_with_progress(std::move(invocation));
    if (!done) co_return done;
    // pg_basebackup has dropped its own temporary slot, and the sync may take minutes: ours has to follow at once.
    if (streams_during_copy_ && !wal_reservation_)
        if (auto reserved = co_await reserve_wal(); !reserved) co_return fail(reserved.error());
    if (has_slot && !slot_used) co_return "without the replication slot, which is still active";
    co_return fmt::format("{} kB{}", runner_.total_bytes() / 1024, from_standby ? ", from a standby" : "");
}

// The node's own slot advances with the old standby, past the WAL that the clone will ask for.
Done Rejoin::reserve_wal() {
    wal_reservation_.emplace(executor_, site_.resolver, request_.upstream, primary_.called(), site_.command_timeout);
    return wal_reservation_->order("create a temporary replication slot on",
                                   "SELECT pg_catalog.pg_create_physical_replication_slot("
                                   "pg_catalog.concat('clone_by_pgcm_', pg_catalog.pg_backend_pid()), true, true)");
}

Detail Rejoin::discard_clone() {
    const auto begun = co_await data().is_restored_in_part();
    goes_on_ = clones_by_ == RejoinMethod::pgbackrest && begun.value_or(false);
    if (goes_on_) co_return "pgBackRest resumes its restore";
    co_return with_detail(co_await data().discard_clone(), "");
}

// pgBackRest wants the directory to be there; Barman makes it.
Detail Rejoin::restore_backup(std::string directory) {
    Invocation invocation;
    invocation.run_as = settings().run_as;
    auto& argv = invocation.argv;
    if (clones_by_ == RejoinMethod::pgbackrest) {
        auto made = co_await data().make_place(directory);
        if (!made) co_return fail(made.error());
        argv = {"pgbackrest",     "--stanza=" + settings().stanza, "--pg1-path=" + directory,
                "--type=standby", "--log-level-console=detail",    "--delta"};
        for (const auto& [name, there, here] : tablespaces_) argv.push_back("--tablespace-map=" + name + "=" + here);
        argv.emplace_back("restore");
    } else {
        argv = settings().barman_recover;
        for (const auto& [name, there, here] : tablespaces_)
            argv.insert(argv.end(), {"--tablespace", name + ":" + here});
        argv.insert(argv.end(), {settings().barman, "latest", directory});
    }
    invocation.output_directories = {directory};
    for (const auto& tablespace : tablespaces_) invocation.output_directories.push_back(tablespace.here);
    auto done = co_await run_with_progress(copying(std::move(invocation), Conninfo{}));
    if (!done && goes_on_) (void)co_await data().discard_clone();  // it may be that which is in its way
    if (!done) co_return done;
    done = clones_by_ == RejoinMethod::pgbackrest ? "stanza " + settings().stanza : settings().barman;
    if (wal_directory_.empty()) co_return done;
    co_return with_detail(co_await data().move_wal(directory, wal_directory_), *done);
}

Done Rejoin::clone_into(std::string directory, bool in_place) {
    const auto program = program_of(clones_by_);
    const bool restores = clones_by_ != RejoinMethod::basebackup;
    const auto what = restores ? "restore the last backup into " + directory
                               : fmt::format("clone {} into {}", primary_.called(), directory);
    const auto began = data().clock().now();
    const auto done = co_await runner_.step(program, what, [&] { return copy(directory, in_place); });
    const bool was_costly = runner_.total_bytes() > 0 || data().clock().now() - began > site_.command_timeout;
    if (done || !was_costly) co_return done;
    co_return fail(as_failed_copy(done.error(), last_failure_));
}

Done Rejoin::start_clone() {
    const auto done = co_await start_and_verify();
    if (done) co_return done;
    co_return fail(as_unusable_clone(done.error()));
}

// A second primary must not run during the copy. A standby keeps running, unless the copy needs its slot.
Done Rejoin::stop_if_in_the_way() {
    streams_during_copy_ = follows_primary_ = false;
    if (survey_.host.process != Process::running) co_return Result<void>{};
    if (survey_.host.directory_role == DataDirectoryRole::primary) co_return co_await stop_local();
    if (request_.slot.empty() || runner_.dry_run()) co_return Result<void>{};

    // Even if its slot is free now, it may connect at any moment.
    const auto spare = co_await primary_.get("count the replication slots of",
                                             "SELECT pg_catalog.current_setting('max_replication_slots')::int"
                                             " - pg_catalog.count(*) >= 2 FROM pg_catalog.pg_replication_slots");
    if (!spare) co_return fail(spare.error());
    const bool from_archive = clones_by_ == RejoinMethod::pgbackrest;  // which also has the WAL
    const bool by_command = clones_by_ == RejoinMethod::basebackup && !settings().commands.basebackup.empty();
    streams_during_copy_ = from_archive || (!by_command && spare->single() == "t");
    if (!streams_during_copy_) {
        if (co_await slot_is_free(0ms)) co_return Result<void>{};
        co_return co_await stop_local();
    }

    const auto active =
        co_await primary_.ask("SELECT FROM pg_catalog.pg_replication_slots WHERE active AND slot_name = " +
                              postgres::Session::quote_literal(request_.slot));
    follows_primary_ = active && !active->rows.empty();

    // Only pg_basebackup from the primary is certain to bring the WAL that is written during the copy.
    const bool brings_wal = clones_by_ == RejoinMethod::basebackup && !request_.copied;
    if (from_archive || brings_wal) co_return Result<void>{};
    co_return co_await reserve_wal();
}

// A backup tool, or a command of the site, may bring older data than the node has acknowledged.
void Rejoin::note_replacement() {
    if (clones_by_ != RejoinMethod::basebackup || !settings().commands.basebackup.empty())
        runner_.note_commits_may_lack();
}

Done Rejoin::by_clone_beside() {
    const auto path = co_await data().clone_path();
    if (!path) co_return fail(path.error());
    auto done = co_await runner_.step("discard", "remove any incomplete clone", [this] { return discard_clone(); });
    if (done) done = co_await provide_our_slot();
    if (done) done = co_await stop_if_in_the_way();
    // A former primary's WAL goes to the archive before the long copy.
    const bool was_primary = survey_.host.directory_role == DataDirectoryRole::primary;
    if (done && was_primary) done = co_await preserve_wal();
    if (done) done = co_await clone_into(*path, false);
    Steps configure{
        {"adopt", "copy this node's configuration into the clone", [&] { return data().adopt_configuration(*path); }},
        {"standby", "configure it as a standby of " + primary_.called(),
         [&] { return data().prepare_standby(*path, upstream()); }},
    };
    if (done) done = co_await runner_.run(std::move(configure));
    if (done && streams_during_copy_ && clones_by_ == RejoinMethod::basebackup) {
        done = co_await stop_local();
        if (done)
            done = co_await runner_.step("fetch_wal", "fetch the WAL that was written since the copy",
                                         [&] { return complete_clone(*path); });
    }
    if (done)
        done = co_await runner_.step("accept", "mark the clone as complete", [this] { return data().accept_clone(); });
    if (done) done = co_await stop_local();
    if (done) done = co_await preserve_wal();
    if (done) note_replacement();
    Steps replace{
        {"swap", "replace the data directory with the clone",
         [this] { return data().swap_in(request_.keeps_old_data); }},
        {"unmark", "mark the data directory as usable", [this] { return data().clear_rewinding(); }},
    };
    if (request_.keeps_old_data)
        replace.emplace_back("keep_old", "set the old data directory aside", [this] { return data().keep_old(); });
    if (done) done = co_await runner_.run(std::move(replace));
    if (!done) co_return done;
    done = co_await start_clone();
    if (done || done.error().code == ErrorCode::interrupted) co_return done;
    const std::string what =
        settings().keep_old ? "remove old data directories but the first" : "remove old data directories";
    const auto dropped = co_await runner_.attempt("drop_old", what, [this] { return drop_old(settings().keep_old); });
    co_return dropped ? done : dropped;
}

Done Rejoin::empty_place() {
    const auto& commands = settings().commands;
    Steps steps;
    if (commands.remove_dirs.empty())
        steps.emplace_back("remove", "remove the contents of the data directory",
                           [this] { return data().empty_in_place(); });
    else
        steps.emplace_back("remove", "remove the directories",
                           [this] { return run_command(settings().commands.remove_dirs); });
    if (!commands.create_dirs.empty())
        steps.emplace_back("create", "create the directories",
                           [this] { return run_command(settings().commands.create_dirs); });
    return runner_.run(std::move(steps));
}

// The clone is asked for while the directory is still full. pg_basebackup connects first, and then says that it is not
// empty; whatever else it fails with, it would also fail with once the data are gone.
Detail Rejoin::rehearse() {
    const auto made = co_await copy(settings().data_dir, true);
    cloned_ = made.has_value();
    if (cloned_) co_return "the directory was empty, so the clone is complete";
    if (!made.error().what.contains("not empty")) co_return fail(made.error());
    co_return "it can, once the old data is removed";
}

Done Rejoin::by_clone_in_place() {
    const bool was_visible = visible();
    const bool commands_only = !was_visible && !settings().commands.basebackup.empty();
    auto done = co_await provide_our_slot();
    if (done) done = co_await stop_local();
    if (done) done = co_await preserve_wal();
    Steps before;
    if (was_visible)
        before.emplace_back("save", "save the configuration", [this] { return data().save_configuration(); });
    // Other tools would write over the data that are still there.
    if ((was_visible || commands_only) && clones_by_ == RejoinMethod::basebackup)
        before.emplace_back("rehearse", "check that pg_basebackup can run", [this] { return rehearse(); });
    if (!commands_only)
        before.emplace_back("mark", "mark the data directory as being replaced",
                            [this] { return mark_unusable("clone in place from " + request_.to.str()); });
    if (done) note_replacement();
    if (done) done = co_await runner_.run(std::move(before));
    if (done && !cloned_) done = co_await empty_place();
    if (done && !cloned_) done = co_await clone_into(settings().data_dir, true);
    if (done && !commands_only) {
        const auto restore = [this] { return restore_node_files(); };
        if (was_visible)
            done = co_await runner_.step("restore", "restore the configuration", restore);
        else  // an earlier attempt may have saved it before it was cut short
            done = co_await runner_.attempt("restore", "restore the configuration", restore);
        if (done)
            done = co_await runner_.step("standby", "configure it as a standby of " + primary_.called(),
                                         [this] { return make_standby(); });
    }
    if (done) done = co_await start_clone();
    co_return done;
}

}  // namespace pgcm::server
