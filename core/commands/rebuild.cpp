// `pgcm rebuild` and `pgcm restart NODE`: ask the node's agent, and wait for it.
#include <fmt/format.h>

#include "commands/restart.hpp"
#include "failover/sites.hpp"
#include "model/request_expiry.hpp"
#include "operation/blocking_cluster.hpp"
#include "operation/preconditions.hpp"
#include "operation/request.hpp"
#include "output/units.hpp"
#include "postgres/role_settings.hpp"

namespace pgcm::commands {
namespace {

constexpr milliseconds rebuild_poll_interval = 500ms;

class RebuildCommand {
  public:
    RebuildCommand(config::Config config, const RebuildOptions& options)
        : cluster_(std::move(config)), options_(options), node_(options.node) {}

    Result<CommandResult> run() {
        const std::string name = options_.restarts ? "restart" : "rebuild";
        CommandResult answer{cluster_.probe(), {}, name + " " + node_.str(), {name, options_.dry_run, {}}};
        if (auto possible = check(); !possible) return fail(possible.error());
        if (options_.agree && !options_.dry_run)
            if (auto agreed = options_.agree(plan()); !agreed) return fail(agreed.error());

        const auto what = options_.restarts ? fmt::format("restart the server of {}", node_.str())
                                            : fmt::format("re-clone {} from {}", node_.str(), primary_.str());
        const auto work = [this] { return options_.restarts ? restart() : ask_and_wait(); };
        return server::run_blocking_step(answer.report, options_.progress, name, what, work).transform([&] {
            return answer;
        });
    }

  private:
    const config::Config& config() const { return cluster_.config(); }

    Result<void> check() {
        const auto primary = operation::require_primary(cluster_.view());
        if (!primary) return fail(primary.error());
        primary_ = (*primary)->node;
        if (primary_ == node_ && !options_.restarts)
            return fail(ErrorCode::refused, primary_.str() + " is the primary",
                        "make another node primary first: pgcm switchover");

        if (!options_.restarts)
            if (auto expendable = check_keeps_no_commits(); !expendable) return expendable;

        auto ready = operation::check_agent_can_act(cluster_.view(), node_);
        if (!ready && !options_.restarts)
            ready.error().hint += "; without an agent, run `pgcm demote --method basebackup` on its host";
        return ready;
    }

    Result<void> check_keeps_no_commits() const {
        const auto* node = cluster_.view().find(node_);
        if (node == nullptr || !failover::may_keep_lost_commits(*node, cluster_.view(), config().policy)) return {};
        return fail(ErrorCode::refused,
                    node_.str() + " may have commits that the takeover has left behind (commits_kept)",
                    "copy the rows that you need, then run `pgcm demote` on its host");
    }

    std::string plan() const {
        if (options_.restarts)
            return fmt::format("The server of {} will be restarted.{}", node_.str(),
                               node_ == primary_ ? " It is the primary: writes are interrupted." : "");
        return fmt::format("{} will be re-cloned from {}. Its server is restarted when the copy is complete.",
                           node_.str(), primary_.str());
    }

    Result<void> restart() {
        const auto before = cluster_.probe();  // the confirmation may have taken long
        return cluster_.run(restart_server(config(), cluster_.resolver(), node_, primary_)).and_then([&] {
            return cluster_.run(wait_for_replication(config(), before));
        });
    }

    // Its agent does the work, and then withdraws the request or replaces it by its error. One of 0.2.0 only withdraws.
    Result<void> ask_and_wait() {
        const auto started_before = standby_start_time();
        const RebuildRequest request{node_, operation::user_and_host(),
                                     std::chrono::floor<milliseconds>(cluster_.clock().wall())};
        server::ServerConnection primary{cluster_.executor(), cluster_.resolver(),
                                         config().reach(*config().find(primary_)), primary_.str(),
                                         config().command_timeout};
        operation::AgentRequest stored{primary, postgres::rebuild_setting};
        auto done = cluster_.run(stored.submit(postgres::rebuild_text(request)));

        auto able_at = cluster_.clock().now();
        const auto poll = [&] { return poll_agent(stored, request, able_at); };
        if (done) done = cluster_.run(stored.await(rebuild_poll_interval, poll));
        if (!done) return done;

        const auto started = standby_start_time();
        if (!started.empty() && started != started_before) return {};
        return fail(fmt::format("could not rebuild {}: no new clone is streaming there", node_.str()),
                    "for the cause, run on that node's host: pgcm history");
    }

    // The agent watches the progress of the clone itself.
    asio::awaitable<Result<operation::AgentRequest::State>> poll_agent(operation::AgentRequest& stored,
                                                                       const RebuildRequest& request,
                                                                       BootTime& able_at) {
        using enum operation::AgentRequest::State;
        co_await cluster_.refresh();
        const auto text = co_await stored.read();
        if (const auto failure = postgres::parse_declined(text.value_or("")))
            co_return fail(fmt::format("could not rebuild {}: {}", node_.str(), failure->what),
                           failure->hint.empty() ? "on that node's host: pgcm history" : failure->hint);
        if (text && postgres::parse_rebuild(*text) != request) co_return taken;
        // A server that was down at the request shows this only once its agent has started it.
        if (auto expendable = check_keeps_no_commits(); !expendable) co_return fail(expendable.error());

        const auto now = cluster_.clock().now();
        const auto ready = text ? operation::check_agent_can_act(cluster_.view(), node_) : fail(text.error());
        if (ready && stands(request, cluster_.view())) able_at = now;
        if (now < able_at + config().command_timeout) co_return pending;

        const auto cause =
            ready ? "its agent has not begun within " + output::duration(request_lifetime) : ready.error().what;
        const auto fate =
            text ? "the request was withdrawn" : "the request expires after " + output::duration(request_lifetime);
        co_return fail(ErrorCode::timeout, fmt::format("could not rebuild {}: {}; {}", node_.str(), cause, fate),
                       "pgcm status; on that node's host: pgcm history");
    }

    // Empty unless the node's server is streaming.
    std::string standby_start_time() {
        for (int attempts = 0; attempts < 10; ++attempts) {  // a cascading standby is repointed after its rebuild
            const auto table = cluster_.query(
                node_, "SELECT pg_catalog.pg_postmaster_start_time() FROM pg_catalog.pg_stat_wal_receiver");
            if (table && !table->rows.empty()) return table->single().value_or("");
            cluster_.sleep(rebuild_poll_interval);
        }
        return "";
    }

    operation::BlockingCluster cluster_;
    const RebuildOptions& options_;
    NodeName node_, primary_;
};

}  // namespace

Result<CommandResult> rebuild(config::Config config, const RebuildOptions& options) {
    return RebuildCommand{std::move(config), options}.run();
}

}  // namespace pgcm::commands
