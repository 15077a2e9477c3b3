// `pgcm backup drill`: proves that the repository restores, without touching the cluster or its archive.
#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "backup/commands.hpp"
#include "backup/side_copy.hpp"
#include "node/journal_writer.hpp"
#include "node/local_node.hpp"
#include "operation/blocking_cluster.hpp"
#include "operation/request.hpp"
#include "os/lock.hpp"
#include "output/document.hpp"
#include "output/units.hpp"
#include "upgrade/programs.hpp"

namespace pgcm::backup {
namespace {

std::string drill_path(const std::string& state_dir) {
    return state_dir + "/drill.json";
}

// It checks tables and B-tree indexes, and prints what is damaged on standard output.
Result<void> run_amcheck(const bootstrap::HostServer& server) {
    const upgrade::Copy copy{0, {server.data_dir, server.bin_dir, ""}};
    auto amcheck = upgrade::server_program(
        copy, "pg_amcheck",
        {"--all", "--install-missing", "--heapallindexed", "--jobs=" + upgrade::job_count(),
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

class DrillCommand {
  public:
    DrillCommand(const config::Config& config, const CommandOptions& options)
        : config_(config), options_(options), copy_(node::server_files(config), "drill", config.state_dir + "/drill") {}

    Result<OperationReport> run(const Target& target) {
        auto repository = local_repository(config_);
        if (!repository) return fail(repository.error());
        repository_ = std::move(*repository);
        const auto lock = FileLock::take(config_.state_dir + "/drill.lock", "drill");
        if (!lock) return fail(lock.error());

        const auto plan = current_timeline().and_then(
            [&](Timeline current) { return plan_restore(config_, *repository_, target, current); });
        if (!plan) return fail(plan.error());
        // An interrupted drill has left its copy.
        auto done =
            (options_.dry_run ? Result<void>{} : copy_.remove()).and_then([&] { return copy_.check_room(*plan); });
        if (!done) return fail(done.error());

        done = restore_and_check(*plan);
        const auto removed = step("remove_copy", "remove " + copy_.path(), [this] { return copy_.remove(); });
        if (done) done = removed;
        if (!options_.dry_run) record(done, describe(*plan));
        return done.map([this] { return report_; });
    }

  private:
    Result<void> step(std::string name, std::string what, const std::function<Result<void>()>& work) {
        return operation::run_blocking_step(report_, options_.progress, std::move(name), std::move(what), work);
    }

    Result<Timeline> current_timeline() const {
        operation::BlockingCluster cluster{config_};
        cluster.probe();
        return cluster.primary().map(
            [&](const NodeName& primary) { return cluster.view().find(primary)->timeline.value_or(Timeline{1}); });
    }

    Result<void> restore_and_check(const RestorePlan& plan) {
        auto done = step("restore", "restore " + describe(plan), [&] {
            return copy_.restore(*repository_, plan, {}).and_then([this] { return copy_.adopt_configuration(); });
        });
        if (!done) return done;

        operation::StepRunner recovery{report_, options_.progress, "recover", "replay the WAL"};
        if (!recovery.begin()) return check({});
        bool has_recovered = false;
        const auto work = [&](const bootstrap::HostServer& server) {
            has_recovered = true;
            return recovery.end({}).and_then([&] { return check(server); });
        };
        done = copy_.promote(*repository_, plan.target, work, {});
        return has_recovered ? done : recovery.end(done);
    }

    Result<void> check(const bootstrap::HostServer& server) {
        constexpr const char* what = "check all tables and indexes with amcheck";
        if (!refusal(server::tool(config_.server.bin_dir, "pg_amcheck"), to_run))
            return step("amcheck", what, [&] { return run_amcheck(server); });

        report_.steps.push_back(
            operation::step_of("amcheck", what, StepState::skipped, "pg_amcheck comes with PostgreSQL 14"));
        if (options_.progress) options_.progress(report_.steps.back());
        return {};
    }

    milliseconds time_of(std::string_view name) const {
        const auto found = std::ranges::find(report_.steps, name, &Step::name);
        return found == report_.steps.end() ? 0ms : found->took;
    }

    void record(const Result<void>& outcome, const std::string& target) const {
        const auto now = SystemClock{}.wall();
        const auto took = time_of("restore") + time_of("recover");
        const auto text =
            "drill of " + target + ": " + (outcome ? "restored in " + output::duration(took) : outcome.error().what);
        const OperationEvent event{now,
                                   *config_.local,
                                   "drill",
                                   {},
                                   outcome ? EventState::done : EventState::failed,
                                   took,
                                   text,
                                   operation::user_and_host()};
        (void)node::append_to_journal(config_.state_dir, output::write_event(event));
        if (!outcome) return;

        const nlohmann::json document{{"schema", "pgcm.drill/1"},
                                      {"at", format_time(now)},
                                      {"target", target},
                                      {"restore_ms", time_of("restore").count()},
                                      {"recovery_ms", time_of("recover").count()},
                                      {"check_ms", time_of("amcheck").count()}};
        (void)write_file(drill_path(config_.state_dir), json_text(document) + "\n");
    }

    const config::Config& config_;
    const CommandOptions& options_;
    SideCopy copy_;
    std::unique_ptr<Repository> repository_;
    OperationReport report_{"drill", options_.dry_run, {}};
};

}  // namespace

Result<OperationReport> run_drill(const config::Config& config, const Target& target, const CommandOptions& options) {
    return DrillCommand{config, options}.run(target);
}

std::optional<Drill> last_drill(const std::string& state_dir) try {
    const auto document = nlohmann::json::parse(read_file(drill_path(state_dir)).value().value());
    const auto duration = [&](const char* key) { return milliseconds{document.at(key).get<std::int64_t>()}; };
    return Drill{parse_time(document.at("at").get<std::string>()).value(), document.at("target"),
                 duration("restore_ms"), duration("recovery_ms"), duration("check_ms")};
} catch (const std::exception&) {
    return std::nullopt;
}

}  // namespace pgcm::backup
