#include <fmt/format.h>

#include <boost/asio/this_coro.hpp>

#include "commands/shared.hpp"
#include "monitor/observer.hpp"
#include "os/clock.hpp"
#include "postgres/role_settings.hpp"
#include "server/alter_system.hpp"

namespace pgcm::commands {
namespace {

constexpr milliseconds between_questions = 500ms;

class RebuildCommand {
  public:
    RebuildCommand(asio::io_context& io, const config::Config& config, const RebuildOptions& options)
        : io_(io), config_(config), options_(options), observer_(io.get_executor(), config, clock_) {}

    asio::awaitable<Result<CommandResult>> run() {
        co_await observer_.look(false);
        answer_.view = observer_.view();
        const std::string name = options_.restarts ? "restart" : "rebuild";
        answer_.action = name + " " + options_.node.str();
        answer_.report = {name, options_.dry_run, {}};
        if (auto fit = choose(); !fit) co_return fail(fit.error());
        if (options_.agree && !options_.dry_run)
            if (auto agreed = options_.agree(plan()); !agreed) co_return fail(agreed.error());
        const auto began = clock_.now();
        const auto tell = [&](StepState state, std::string detail) {
            const auto what = options_.restarts
                                  ? fmt::format("restart the server of {}", options_.node.str())
                                  : fmt::format("re-clone {} from {}", options_.node.str(), primary_.str());
            auto step = step_of(name, what, state, std::move(detail), to_ms(clock_.now() - began));
            if (options_.progress) options_.progress(step);
            if (state != StepState::running) answer_.report.steps.push_back(std::move(step));
        };
        tell(options_.dry_run ? StepState::planned : StepState::running, "");
        if (options_.dry_run) co_return answer_;
        Result<void> done;
        if (options_.restarts)
            done = co_await restart_server(config_, observer_.resolver(), options_.node, primary_);
        else
            done = co_await ask_and_wait();
        tell(done ? StepState::done : StepState::failed, done ? "" : done.error().what);
        if (!done) co_return fail(done.error());
        co_return answer_;
    }

  private:
    Result<void> choose() {
        const auto serving = primaries(answer_.view, cluster_system(answer_.view));
        if (serving.size() > 1) return many_primaries();
        if (serving.empty()) return no_primary(answer_.view);
        primary_ = serving.front()->node;
        if (primary_ == options_.node && !options_.restarts)
            return fail(ErrorCode::refused, primary_.str() + " is the primary",
                        "make another node primary first: pgcm switchover");
        // What nobody works on any more gives way to this request.
        const auto& other = serving.front()->rebuild;
        if (other && has_session(*serving.front(), agent_session(other->node)))
            return fail(ErrorCode::refused, other->node.str() + " is being rebuilt already, asked by " + other->by,
                        "wait until that is done");
        if (!has_session(*serving.front(), agent_session(options_.node)))
            return fail(ErrorCode::refused,
                        "no agent of " + options_.node.str() + " is seen on the primary (agent_missing)",
                        options_.restarts ? "start its agent, or restart the server by hand"
                                          : "start its agent; or run pgcm demote --method basebackup on its host");
        return {};
    }

    std::string plan() const {
        if (options_.restarts)
            return fmt::format("The server of {} will be restarted.{}", options_.node.str(),
                               options_.node == primary_ ? " It is the primary: writes are interrupted." : "");
        return fmt::format("{} will be re-cloned from {}. Its server is restarted when the copy is complete.",
                           options_.node.str(), primary_.str());
    }

    // Its agent does the work, and withdraws the request when it has succeeded or failed.
    asio::awaitable<Result<void>> ask_and_wait() {
        server::ServerConnection primary{io_.get_executor(), observer_.resolver(),
                                         config_.reach(*config_.find(primary_)), primary_.str(),
                                         config_.command_timeout};
        const auto started_before = co_await standby_start_time();
        const RebuildRequest request{options_.node, user_and_host(), std::chrono::floor<milliseconds>(clock_.wall())};
        std::string text = postgres::rebuild_text(request);
        const auto kept = co_await server::keep_role_setting(primary, postgres::rebuild_setting, std::move(text));
        if (!kept) co_return kept;
        for (;;) {
            co_await server::pause_for(between_questions);
            std::string sql = postgres::read_setting(postgres::rebuild_setting);
            const auto stands = co_await primary.get("look at the request on", std::move(sql));
            if (!stands) co_return fail(stands.error());
            if (stands->rows.empty()) break;
        }

        const auto started = co_await standby_start_time();
        if (!started.empty() && started != started_before) co_return Result<void>{};
        co_return fail(fmt::format("could not rebuild {}: no new clone is streaming there", options_.node.str()),
                       "for the cause, run on that node's host: pgcm history");
    }

    // Empty unless the node's server is streaming.
    asio::awaitable<std::string> standby_start_time() {
        server::ServerConnection standby{io_.get_executor(), observer_.resolver(),
                                         config_.reach(*config_.find(options_.node)), options_.node.str(),
                                         config_.command_timeout};
        for (int attempts = 0; attempts < 10; ++attempts) {  // a cascading standby is repointed after its rebuild
            const auto table = co_await standby.ask(
                "SELECT pg_catalog.pg_postmaster_start_time() FROM pg_catalog.pg_stat_wal_receiver");
            if (table && !table->rows.empty()) co_return table->single().value_or("");
            co_await server::pause_for(between_questions);
        }
        co_return "";
    }

    asio::io_context& io_;
    const config::Config& config_;
    const RebuildOptions& options_;
    SystemClock clock_;
    monitor::Observer observer_;
    NodeName primary_;
    CommandResult answer_;
};

}  // namespace

Result<CommandResult> rebuild(config::Config config, const RebuildOptions& options) {
    return run_blocking([&](asio::io_context& io) -> asio::awaitable<Result<CommandResult>> {
        RebuildCommand command(io, config, options);  // its sessions end before the loop does
        co_return co_await command.run();
    });
}

}  // namespace pgcm::commands
