#include <fmt/format.h>

#include <filesystem>

#include "agent/journal_writer.hpp"
#include "agent/state_store.hpp"
#include "commands/shared.hpp"
#include "failover/manual_checks.hpp"
#include "monitor/observer.hpp"
#include "os/clock.hpp"
#include "output/units.hpp"
#include "postgres/role_settings.hpp"
#include "server/server_connection.hpp"

namespace pgcm::commands {
namespace {

class PauseCommand {
  public:
    PauseCommand(asio::io_context& io, const config::Config& config, const PauseRequest& request)
        : config_(config), request_(request), observer_(io.get_executor(), config, clock_) {}

    asio::awaitable<Result<CommandResult>> run() {
        co_await observer_.look(false);
        answer_.view = observer_.view();
        answer_.action = request_.ends ? "resume" : "pause";
        answer_.report = {answer_.action, request_.dry_run, {}};
        const auto serving = primaries(answer_.view, cluster_system(answer_.view));
        if (serving.size() > 1) co_return many_primaries();
        if (serving.empty()) co_return without_primary();
        co_return co_await on(*serving.front());
    }

  private:
    void tell(StepState state, std::string what, std::string detail) {
        if (state == StepState::done) note(what + "; " + detail);
        answer_.report.steps.push_back(step_of(answer_.action, std::move(what), state, std::move(detail)));
    }

    // Into the journal of this host's agent, where there is one: the setting does not tell who took it out.
    void note(const std::string& text) const {
        std::error_code ignored;
        if (!config_.local || !std::filesystem::exists(agent::journal_path(config_.state_dir), ignored)) return;
        const OperationEvent event{
            clock_.wall(), *config_.local, answer_.action, {}, EventState::done, to_ms(clock_.now() - began_),
            text,          user_name()};
        (void)agent::append_to_journal(config_.state_dir, output::write_event(event));
    }

    static std::string words_of(const Pause& pause) {
        auto text = fmt::format("by {} since {}", pause.by, output::time(pause.since));
        if (pause.until) text += " until " + output::time(*pause.until);
        return pause.why.empty() ? text : text + ": " + pause.why;
    }

    Pause wanted() const {
        const auto now = std::chrono::floor<milliseconds>(clock_.wall());
        Pause pause{user_and_host(), request_.why, now, std::nullopt};
        if (request_.lasts) pause.until = now + *request_.lasts;
        return pause;
    }

    asio::awaitable<Result<CommandResult>> on(const Observation& primary) {
        const auto what = fmt::format("{} the cluster, by a setting on {}", answer_.action, primary.node.str());
        const auto& now = primary.pause;
        if (request_.ends && !now) {
            tell(StepState::skipped, what, "it is not paused");
            co_return answer_;
        }
        if (!request_.ends && now && holds(*now, answer_.view)) {
            tell(StepState::skipped, what, "it is paused already " + words_of(*now));
            co_return answer_;
        }
        if (!request_.ends && primary.switchover && stands(*primary.switchover, answer_.view))
            co_return fail(ErrorCode::refused, "a switchover to " + primary.switchover->to.str() + " is under way",
                           "retry when it has finished");
        const auto pause = request_.ends ? *now : wanted();
        if (!request_.dry_run) {
            server::ServerConnection peer{co_await asio::this_coro::executor, observer_.resolver(),
                                          config_.reach(*config_.find(primary.node)), primary.node.str(),
                                          config_.command_timeout};
            std::string text = request_.ends ? "" : postgres::pause_text(pause);
            const auto kept = co_await server::keep_role_setting(peer, postgres::pause_setting, std::move(text));
            if (!kept) co_return fail(kept.error());
        }
        tell(request_.dry_run ? StepState::planned : StepState::done, what,
             (request_.ends ? "it was paused " : "") + words_of(pause));
        co_return answer_;
    }

    // There is nobody to write it to. What stands in this host's own catalog or state is ended here.
    Result<CommandResult> without_primary() {
        if (!request_.ends) return no_primary(answer_.view);
        if (!config_.local)
            return no_primary(answer_.view, "run `pgcm resume` on each node, starting with the best standby");
        const auto pause = pause_of(answer_.view, agent::load_state(config_.state_dir, boot_id()).state.pause);
        const auto what = fmt::format("resume on {} only, because there is no primary", config_.local->str());
        if (!pause || !holds(*pause, answer_.view)) {
            if (auto error = failed_login(answer_.view)) return fail(std::move(*error));
            tell(StepState::skipped, what, "it is not paused");
            return answer_;
        }
        if (!request_.dry_run) {
            if (auto ready = agent::prepare_state_dir(config_.state_dir); !ready) return fail(ready.error());
            if (auto written = agent::write_resume_marker(config_.state_dir, *pause); !written)
                return fail(written.error());
        }
        auto told = "it was paused " + words_of(*pause) + "; a new primary ends it for all";
        // Nobody is elected while a paused agent keeps the lease for its own server.
        if (const auto holder = failover::lease_holder(answer_.view, config_.policy); holder && holder != config_.local)
            told += "; the agent of " + holder->str() + " has the lease: resume there, too";
        tell(request_.dry_run ? StepState::planned : StepState::done, what, std::move(told));
        return answer_;
    }

    const config::Config& config_;
    const PauseRequest& request_;
    SystemClock clock_;
    const BootTime began_ = clock_.now();
    monitor::Observer observer_;
    CommandResult answer_;
};

}  // namespace

Result<CommandResult> pause(config::Config config, const PauseRequest& request) {
    return run_blocking([&](asio::io_context& io) -> asio::awaitable<Result<CommandResult>> {
        PauseCommand command(io, config, request);  // its sessions end before the loop does
        co_return co_await command.run();
    });
}

}  // namespace pgcm::commands
