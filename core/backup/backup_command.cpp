// `pgcm backup setup`, `off` and `now`.
#include <fmt/format.h>

#include "backup/commands.hpp"
#include "backup/inspection.hpp"
#include "backup/orders.hpp"
#include "commands/planned/plans.hpp"
#include "node/cipher.hpp"
#include "operation/follow.hpp"
#include "output/units.hpp"

namespace pgcm::backup {
namespace {

class BackupCommand : operation::Command {
  public:
    using Command::Command;

    Result<OperationReport> set_up(RepositoryRequest request, bool replaces) {
        const auto& settings = request.settings;
        auto done = find_all_nodes();
        if (done && !settings.is_off()) done = inspect(request);
        if (done) done = options_.agree(plan(request));
        if (done && !options_.dry_run) done = agents_.open(nodes_);
        if (done && !settings.is_off()) done = try_repository(settings, replaces);
        if (done) done = distribute(settings);
        if (done && !settings.is_off()) done = restart_if_needed();
        if (done && !settings.is_off()) done = settings.every > 0ms ? take_backup(false) : Result<void>{};
        return done.transform([this] { return report_; });
    }

    Result<OperationReport> back_up(bool is_full) {
        if (options_.dry_run)
            if (auto shown = options_.agree(describe_local_expiry(cluster_.config())); !shown)
                return fail(shown.error());
        return take_backup(is_full).transform([this] { return report_; });
    }

  private:
    Result<void> step(std::string name, std::string what, const std::function<Result<void>()>& work) {
        return server::run_blocking_step(report_, options_.progress, std::move(name), std::move(what), work);
    }

    Result<void> order(const NodeName& node, Order kind, const nlohmann::json& arguments) {
        return agents_.send(node, kind, arguments).transform([this](const nlohmann::json& answer) {
            answer_ = answer;
        });
    }

    // Adds what depends on the contents of the repository.
    Result<void> inspect(RepositoryRequest& request) {
        auto answered = agents_.open({nodes_.front()}).and_then([&] {
            return order(nodes_.front(), Order::inspect,
                         {{"settings", request.settings}, {"takes_over", request.takes_over}});
        });
        agents_.close(nodes_.front());
        if (!answered) return answered;

        const auto inspection = answer_.get<Inspection>();
        std::ranges::copy(inspection.implied, std::back_inserter(request.settings.options));
        std::ranges::copy(inspection.notes, std::back_inserter(request.notes));
        return {};
    }

    std::string plan(const RepositoryRequest& request) const {
        const auto& settings = request.settings;
        if (settings.is_off())
            return "All nodes stop archiving to the repository, and no more backups are taken. The repository stays as "
                   "it is, and so does an archive_command of your own.";
        auto text = "All nodes will archive their WAL to " + describe(settings) + ".";
        if (settings.every > 0ms)
            text += fmt::format("\nThe primary takes a backup now and every {}; a full one every {}.",
                                output::duration(settings.every), output::duration(settings.full_every));
        for (const auto& note : request.notes) text += "\n" + note;
        const auto servers = cluster_.view().servers();
        if (!std::ranges::all_of(servers, &Observation::archives))
            text += "\narchive_mode needs a restart of each server, which is done in turn, with a switchover.";
        return text;
    }

    Result<void> try_repository(const Settings& settings, bool replaces) {
        nlohmann::json arguments{{"settings", settings}, {"replaces", replaces}};
        auto done =
            step("create", "prepare the repository", [&] { return order(nodes_.front(), Order::create, arguments); });
        arguments["system"] = answer_;
        for (const auto& node : nodes_)
            if (done)
                done = step("test", "test the repository from " + node.str(),
                            [&] { return order(node, Order::test, arguments); });
        return done;
    }

    // Once they are stored, each agent also applies them by itself.
    Result<void> distribute(const Settings& settings) {
        nlohmann::json arguments{{"settings", settings}};
        auto done = step("store", "store the settings in the cluster",
                         [&] { return order(nodes_.front(), Order::store, arguments); });
        arguments["version"] = answer_;
        for (const auto& node : nodes_) {
            if (done)
                done = step("apply", "set archive_command and restore_command on " + node.str(),
                            [&] { return order(node, Order::apply, arguments); });
            agents_.close(node);
        }
        return done;
    }

    Result<void> restart_if_needed() {
        if (options_.dry_run) return step("restart", "restart the servers in turn, if needed", {});
        // Each backend notices the reload by itself.
        cluster_.sleep(500ms);
        return commands::plan_rolling_restart(cluster_, true)
            .and_then([this](const auto& operation) {
                return operation::run_operation(cluster_, operation, {options_.progress});
            })
            .transform([this](const operation::PlannedOperation& done) {
                std::ranges::copy(done.report().steps, std::back_inserter(report_.steps));
            });
    }

    Result<void> take_backup(bool is_full) {
        return step("backup", is_full ? "take a full backup" : "take a backup", [&]() -> Result<void> {
            cluster_.wait_until(cluster_.config().command_timeout,
                                [this](const View&) { return cluster_.primary().has_value(); });
            const auto primary = cluster_.primary();
            if (!primary) return fail(primary.error());

            const auto id = node::random_secret();
            return order(*primary, Order::request_backup, {{"id", id}, {"full", is_full}}).and_then([&] {
                return await_backup(*primary, id);
            });
        });
    }

    // The worker ends a backup that makes no progress.
    Result<void> await_backup(const NodeName& primary, const std::string& id) {
        constexpr milliseconds brief_backup = 30s;
        const auto& clock = cluster_.clock();
        for (const auto began = clock.now();; cluster_.sleep(500ms)) {
            // Other commands need the agent too.
            if (clock.now() > began + brief_backup) {
                agents_.close(primary);
                cluster_.sleep(5s);
            }
            auto asked = order(primary, Order::backup_status, {});
            if (!asked && asked.error().code == ErrorCode::busy) continue;
            if (!asked) return asked;

            const std::string error = answer_.at("error");
            if (answer_.at("served") == id)
                return error.empty() ? Result<void>{} : fail(error, "on " + primary.str() + ": pgcm history");
            if (!answer_.at("busy"))
                return fail("the backup on " + primary.str() + " was interrupted", "pgcm backup now");
            if (cluster_.probe().find(primary)->reach == Reach::accepting && !cluster_.view().find(primary)->archives)
                return fail(ErrorCode::refused, "archive_mode is not on on " + primary.str(),
                            "pgcm restart --rolling --pending");
        }
    }

    OperationReport report_{"backup", options_.dry_run, {}};
    nlohmann::json answer_;  // to the last order
};

}  // namespace

Result<OperationReport> set_up_backups(const config::Config& config, const RepositoryRequest& request, bool replaces,
                                       const CommandOptions& options) {
    return BackupCommand{config, options}.set_up(request, replaces);
}

Result<OperationReport> back_up_now(const config::Config& config, bool is_full, const CommandOptions& options) {
    return BackupCommand{config, options}.back_up(is_full);
}

}  // namespace pgcm::backup
