// `pgcm backup drill`: proves that the repository restores, without touching the cluster or its archive.
#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "backup/commands.hpp"
#include "backup/side_copy.hpp"
#include "bootstrap/host_server.hpp"
#include "model/json_reader.hpp"
#include "node/journal_writer.hpp"
#include "node/local_node.hpp"
#include "operation/blocking_cluster.hpp"
#include "operation/request.hpp"
#include "os/lock.hpp"
#include "os/removal.hpp"
#include "os/user.hpp"
#include "output/document.hpp"
#include "output/units.hpp"
#include "server/programs.hpp"

namespace pgcm::backup {
namespace {

std::string drill_path(const std::string& state_dir) {
    return state_dir + "/drill.json";
}

// pg_amcheck creates an extension. Before PostgreSQL 17, no setting keeps that from firing an event trigger that is
// enabled ALWAYS. This copy is removed after the check.
Result<void> disable_event_triggers(const node::HostServer& server) {
    const auto databases =
        node::query_as_superuser(server, "SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2");
    if (!databases) return fail(databases.error());
    for (const auto& row : databases->rows)
        if (const auto done = node::query_as_superuser(server, "UPDATE pg_event_trigger SET evtenabled = 'D'",
                                                       row.at(0).value_or(""));
            !done)
            return fail(done.error());
    return {};
}

// It checks tables and B-tree indexes, and prints what is damaged on standard output.
Result<void> run_amcheck(const node::HostServer& server) {
    if (auto disabled = disable_event_triggers(server); !disabled) return disabled;
    auto amcheck = server::installed_program(
        server.bin_dir, "pg_amcheck",
        {"--all", "--install-missing", "--heapallindexed", "--jobs=" + server::job_count(),
         "--host=" + server.socket_dir, "--port=" + server.port, "--username=" + server.owner, "--no-password"});
    amcheck.environment.emplace_back("PGOPTIONS", "-c statement_timeout=0 -c default_transaction_read_only=off");
    amcheck.timeout = no_deadline;  // the server ends if it does no work
    const auto outcome = run_watched(amcheck, {});
    if (!outcome) return fail(outcome.error());
    if (outcome->ok()) return {};
    if (outcome->output.empty()) return fail(to_error(*outcome, amcheck));

    constexpr std::size_t longest_finding = 400;
    return fail(
        "amcheck found damage in the restored copy: " + output::printable(outcome->output.substr(0, longest_finding)),
        "run pg_amcheck on the primary too, and take a full backup once that is sound");
}

// The steps of a drill, on any host.
class DrillSteps {
  public:
    // Configures the restored copy, and returns the plan of its recovery.
    using Prepare = std::function<Result<RestorePlan>()>;

    DrillSteps(const SideCopy& copy, DrillKind kind, const CommandOptions& options)
        : copy_(copy), kind_(kind), options_(options) {}

    const OperationReport& report() const { return report_; }

    Result<void> make_room(const RestorePlan& plan) const {
        if (copy_.is_running())
            return fail(ErrorCode::busy, "the copy of an earlier drill is running in " + copy_.path(),
                        "end it with `pgcm backup drill --remove`");
        // An interrupted drill has left its copy.
        return (options_.dry_run ? Result<void>{} : copy_.remove()).and_then([&] { return copy_.check_room(plan); });
    }

    Result<void> run(Repository& repository, const RestorePlan& draft, const Prepare& prepare) {
        auto plan = draft;
        auto done =
            step("restore", "restore " + describe(draft), [&] {
                return copy_.restore(repository, draft, {}).and_then(prepare).transform([&](const RestorePlan& final) {
                    plan = final;
                });
            }).and_then([&] {
                  return recover(repository, plan);
              }).and_then([this] { return start(); });
        if (done && kind_ == DrillKind::keep) return done;

        const auto removed = remove();
        return done ? removed : done;
    }

    Result<void> remove() {
        return step("remove_copy", "remove " + copy_.path(),
                    [this] { return copy_.stop().and_then([this] { return copy_.remove(); }); });
    }

  private:
    Result<void> step(std::string name, std::string what, const std::function<Result<void>()>& work) {
        return server::run_blocking_step(report_, options_.progress, std::move(name), std::move(what), work);
    }

    Result<void> recover(Repository& repository, const RestorePlan& plan) {
        server::StepRunner recovery{report_, options_.progress, "recover", "replay the WAL"};
        if (!recovery.begin()) return check({});
        bool has_recovered = false;
        const auto work = [&](const node::HostServer& server, const std::string& reached) {
            has_recovered = true;
            return recovery.end({}, reached).and_then([&] { return check(server); });
        };
        const auto done = copy_.promote(repository, plan, work, {});
        return has_recovered ? done : recovery.end(done);
    }

    Result<void> check(const node::HostServer& server) {
        if (kind_ != DrillKind::check) return {};
        constexpr const char* what = "check all tables and indexes with amcheck";
        if (!refusal(server::tool(copy_.files().bin_dir, "pg_amcheck"), to_run))
            return step("amcheck", what, [&] { return run_amcheck(server); });

        server::StepRunner{report_, options_.progress, "amcheck", what}.end_as(StepState::skipped,
                                                                               "pg_amcheck comes with PostgreSQL 14");
        return {};
    }

    Result<void> start() {
        if (kind_ != DrillKind::keep) return {};
        server::StepRunner start{report_, options_.progress, "start", "start the copy, which runs until --remove"};
        if (!start.begin()) return {};
        const auto server = copy_.start();
        if (!server) return start.end(fail(server.error()));
        return start.end({}, fmt::format("psql -h {} -p {} -U {}", shell_quoted(server->socket_dir), server->port,
                                         shell_quoted(server->owner)));
    }

    const SideCopy& copy_;
    DrillKind kind_;
    const CommandOptions& options_;
    OperationReport report_{"drill", options_.dry_run, {}};
};

// Only the primary knows whether the last segments are missing from the archive.
Result<RestorePlan> plan_drill(const config::Config& config, Repository& repository, const Target& target) {
    operation::BlockingCluster cluster{config};
    cluster.probe();
    const auto primary = cluster.primary();
    if (!primary) return fail(primary.error());
    const auto archived = cluster.query(*primary, "SELECT last_archived_wal FROM pg_catalog.pg_stat_archiver");
    if (!archived) return fail(archived.error());
    const auto timeline = cluster.view().find(*primary)->timeline.value_or(Timeline{1});
    return plan_restore(config, repository, target, timeline, archived->single().value_or(""));
}

void record_drill(const config::Config& config, DrillKind kind, const OperationReport& report,
                  const Result<void>& outcome, const std::string& target) {
    const auto time_of = [&](std::string_view name) {
        const auto found = std::ranges::find(report.steps, name, &Step::name);
        return found == report.steps.end() ? 0ms : found->took;
    };
    const auto now = SystemClock{}.wall();
    const auto took = time_of("restore") + time_of("recover");
    const auto text =
        "drill of " + target + ": " + (outcome ? "restored in " + output::duration(took) : outcome.error().what);
    const OperationEvent event{now,
                               *config.local,
                               "drill",
                               {},
                               outcome ? EventState::done : EventState::failed,
                               took,
                               text,
                               operation::user_and_host()};
    (void)node::append_to_journal(config.state_dir, output::write_event(event));
    if (!outcome || kind != DrillKind::check) return;

    const nlohmann::json document{{"schema", "pgcm.drill/1"},
                                  {"at", format_time(now)},
                                  {"target", target},
                                  {"restore_ms", time_of("restore").count()},
                                  {"recovery_ms", time_of("recover").count()},
                                  {"check_ms", time_of("amcheck").count()}};
    (void)write_file(drill_path(config.state_dir), json_text(document) + "\n");
}

// A drill on a host that need not be a node. All its files are in one directory of its own.
class SpareDrill {
  public:
    SpareDrill(const std::string& parent, DrillKind kind, const CommandOptions& options)
        : directory_(parent + "/pgcm-drill"), kind_(kind), options_(options) {}

    Result<OperationReport> run(const Settings& settings, const Target& target) {
        if (auto entered = enter(); !entered) return fail(entered.error());
        const auto lock = FileLock::take(lock_path(), "drill");
        if (!lock) return fail(lock.error());

        auto report = kind_ == DrillKind::remove ? remove() : restore(settings, target);
        // The repository's configuration has secrets.
        const auto removed = remove_tree(side_copy("").exists() ? directory_ + "/backup" : directory_);
        return report && !removed ? fail(removed.error()) : report;
    }

  private:
    std::string lock_path() const { return directory_ + "/drill.lock"; }

    SideCopy side_copy(const std::string& bin_dir) const {
        return {{directory_ + "/data", bin_dir, "", directory_ + "/backup/server"},
                "drill",
                directory_ + "/run",
                SideCopy::Host::spare};
    }

    Result<void> enter() const {
        const node::HostServer server;
        const auto facts = facts_of(directory_, Links::themselves);
        if (!facts && kind_ == DrillKind::remove)
            return fail(ErrorCode::refused, "there is no drill in " + parent_of(directory_));
        const bool is_own = facts && facts->kind == FileKind::directory && owner_name(directory_) == server.owner &&
                            exists(lock_path()).value_or(false);
        if (facts && !is_own)
            return fail(ErrorCode::refused, directory_ + " exists, and is not a drill's", "move it away");
        return bootstrap::create_directory_for(server, directory_).and_then([&] {
            return is_superuser() ? switch_user(server.owner) : Result<void>{};
        });
    }

    Result<OperationReport> remove() const {
        const auto version = server::major_version(side_copy("").path());
        const auto installation = server::find_installation(version ? std::to_string(*version) : "");
        if (!installation) return fail(installation.error());
        const auto copy = side_copy(installation->bin_dir);
        DrillSteps steps{copy, kind_, options_};
        return steps.remove().transform([&] { return steps.report(); });
    }

    Result<OperationReport> restore(const Settings& settings, const Target& target) const {
        const auto repository = open_repository(settings, directory_ + "/backup");
        if (!repository) return fail(repository.error());
        const auto draft = plan_without_server(**repository, target);
        if (!draft) return fail(draft.error());
        const auto installation = server::find_installation(std::to_string(draft->backup.version));
        if (!installation) return fail(installation.error());

        const auto copy = side_copy(installation->bin_dir);
        const auto prepare = [&] {
            const bool is_shared_host = !running_data_directories().empty();
            return configure(copy).and_then(
                [&] { return complete_plan(**repository, *draft, target, copy.files(), is_shared_host); });
        };
        DrillSteps steps{copy, kind_, options_};
        return steps.make_room(*draft)
            .and_then([&] { return steps.run(**repository, *draft, prepare); })
            .transform([&] { return steps.report(); });
    }

    // A backup of Debian's layout has no configuration files.
    static Result<void> configure(const SideCopy& copy) {
        const auto path = copy.path() + "/postgresql.conf";
        if (exists(path).value_or(true)) return {};
        std::string text;
        for (const auto& [name, value] : server::needed_settings(copy.files()))
            text += fmt::format("{} = {}\n", name, value);
        return write_file(path, text);
    }

    std::string directory_;
    DrillKind kind_;
    const CommandOptions& options_;
};

}  // namespace

Result<OperationReport> run_drill(const config::Config& config, DrillKind kind, const Target& target,
                                  const CommandOptions& options) {
    const auto lock = FileLock::take(config.state_dir + "/drill.lock", "drill");
    if (!lock) return fail(lock.error());
    const SideCopy copy{node::server_files(config), "drill", config.state_dir + "/drill"};
    DrillSteps steps{copy, kind, options};
    if (kind == DrillKind::remove) {
        if (!copy.exists()) return fail(ErrorCode::refused, "there is no drill in " + copy.path());
        return steps.remove().transform([&] { return steps.report(); });
    }

    const auto repository = local_repository(config);
    if (!repository) return fail(repository.error());
    const auto plan = plan_drill(config, **repository, target);
    if (!plan) return fail(plan.error());
    if (auto room = steps.make_room(*plan); !room) return fail(room.error());

    const auto done =
        steps.run(**repository, *plan, [&] { return copy.adopt_configuration().transform([&] { return *plan; }); });
    if (!options.dry_run)
        record_drill(config, kind, steps.report(), done,
                     describe(*plan) + (target.accepts_partial ? ", with --partial" : ""));
    return done.transform([&] { return steps.report(); });
}

Result<OperationReport> run_drill_in(const std::string& directory, const Settings& settings, DrillKind kind,
                                     const Target& target, const CommandOptions& options) {
    return SpareDrill{directory, kind, options}.run(settings, target);
}

std::optional<Drill> last_drill(const std::string& state_dir) try {
    const auto document = read_json(read_file(drill_path(state_dir)).value().value());
    const auto duration = [&](const char* key) { return milliseconds{document.at(key).get<std::int64_t>()}; };
    return Drill{parse_time(document.at("at").get<std::string>()).value(), document.at("target"),
                 duration("restore_ms"), duration("recovery_ms"), duration("check_ms")};
} catch (const std::exception&) {
    return std::nullopt;
}

}  // namespace pgcm::backup
