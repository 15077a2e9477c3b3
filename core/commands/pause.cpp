#include <fmt/format.h>
#include <fmt/ranges.h>

#include <filesystem>

#include "commands/cluster_wait.hpp"
#include "commands/commands.hpp"
#include "failover/membership/recovery.hpp"
#include "failover/site_lag.hpp"
#include "model/agent_status.hpp"
#include "monitor/observer.hpp"
#include "node/journal_writer.hpp"
#include "node/state_store.hpp"
#include "operation/preconditions.hpp"
#include "operation/request.hpp"
#include "os/blocking.hpp"
#include "os/clock.hpp"
#include "output/units.hpp"
#include "postgres/role_settings.hpp"
#include "server/server_connection.hpp"

namespace pgcm::commands {
namespace {

// Longer than the session of a lost host's agent remains visible on the other servers.
constexpr milliseconds resume_timeout = 20s;

bool runs_agent(const NodeName& node, const View& view) {
    return std::ranges::any_of(view.servers(),
                               [&](const Observation* server) { return has_session(*server, agent_session(node)); });
}

// The pause by which that node's agent abides. Standbys that lag may have different ones in their catalogs.
std::optional<Pause> pause_for_agent(const NodeName& node, View view) {
    view.local = node;
    auto pause = pause_of(view);
    if (!pause || !holds(*pause, view) || reports_resumed(node, *pause, view)) return std::nullopt;
    return pause;
}

// The nodes whose agents run and have not ended this pause.
std::vector<std::string> paused_agents(const Pause& pause, const View& view) {
    std::vector<std::string> nodes;
    for (const auto* server : view.servers())
        if (runs_agent(server->node, view) && pause_for_agent(server->node, view) == pause)
            nodes.push_back(server->node.str());
    return nodes;
}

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
        if (serving.size() > 1) co_return operation::many_primaries();
        if (serving.empty()) co_return co_await without_primary();
        co_return co_await on(*serving.front());
    }

  private:
    void tell(StepState state, std::string what, std::string detail) {
        if (state == StepState::done) note(what + "; " + detail);
        answer_.report.steps.push_back(server::step_of(answer_.action, std::move(what), state, std::move(detail)));
    }

    // Into the journal of this host's agent, where there is one: the setting does not tell who took it out.
    void note(const std::string& text) const {
        std::error_code ignored;
        if (!config_.local || !std::filesystem::exists(node::journal_path(config_.state_dir), ignored)) return;
        const OperationEvent event{
            clock_.wall(), *config_.local, answer_.action, {}, EventState::done, to_ms(clock_.now() - began_),
            text,          user_name()};
        (void)node::append_to_journal(config_.state_dir, output::write_event(event));
    }

    static std::string words_of(const Pause& pause) {
        auto text = fmt::format("by {} since {}", pause.by, output::time(pause.since));
        if (pause.until) text += " until " + output::time(*pause.until);
        return pause.why.empty() ? text : text + ": " + pause.why;
    }

    Pause wanted() const {
        const auto now = std::chrono::floor<milliseconds>(clock_.wall());
        Pause pause{operation::user_and_host(), request_.why, now, std::nullopt};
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

        const bool is_paused = now && holds(*now, answer_.view);
        auto pause = request_.ends || is_paused ? *now : wanted();
        if (!request_.ends && is_paused) {
            // Otherwise the agents would resume in the middle of the work for which this pause was requested.
            const auto until = wanted().until;
            if (until.value_or(WallTime::max()) <= pause.until.value_or(WallTime::max())) {
                tell(StepState::skipped, what, "it is paused already " + words_of(pause));
                co_return answer_;
            }
            pause.until = until;
        }
        if (!request_.dry_run) {
            server::ServerConnection peer{co_await asio::this_coro::executor, observer_.resolver(),
                                          config_.reach(*config_.find(primary.node)), primary.node.str(),
                                          config_.command_timeout};
            std::string text = request_.ends ? "" : postgres::pause_text(pause);
            const auto kept = co_await server::keep_role_setting(peer, postgres::pause_setting, std::move(text));
            if (!kept) co_return fail(kept.error());
        }
        const auto* state = request_.ends ? "it was paused " : is_paused ? "paused already, and extended: " : "";
        tell(request_.dry_run ? StepState::planned : StepState::done, what, state + words_of(pause));
        co_return answer_;
    }

    // The local pause comes last, because this host's marker holds only one.
    std::vector<Pause> pauses_to_end() const {
        const auto& view = answer_.view;
        const auto own = pause_of(view, node::load_state(config_.state_dir, boot_id()).state.pause);
        std::vector<Pause> pauses;
        for (const auto* server : view.servers()) {
            const auto pause = runs_agent(server->node, view) ? pause_for_agent(server->node, view) : std::nullopt;
            if (pause && pause != own && !std::ranges::contains(pauses, *pause)) pauses.push_back(*pause);
        }
        if (own && holds(*own, view)) pauses.push_back(*own);
        return pauses;
    }

    // No catalog can be written. The local agent reads a marker and reports it, and the other agents adopt it.
    asio::awaitable<Result<CommandResult>> without_primary() {
        const auto& view = answer_.view;
        if (!request_.ends) co_return operation::no_primary(view);
        if (!config_.local) co_return operation::no_primary(view, "run `pgcm resume` on the host of a node");

        const std::string what = "resume the cluster through its agents, because there is no primary";
        const auto pauses = pauses_to_end();
        if (const auto awaited = failover::awaited_site_alert(view, config_.policy); awaited && pauses.empty())
            co_return co_await end_wait_for_site(*awaited);
        if (pauses.empty()) {
            if (auto error = operation::failed_login(view)) co_return fail(std::move(*error));
            tell(StepState::skipped, what, "it is not paused");
            co_return answer_;
        }

        for (const auto& pause : pauses)
            if (auto ended = co_await end_through_agents(pause); !ended) co_return fail(ended.error());

        auto detail = "it was paused " + words_of(pauses.back());
        for (const auto& node : view.nodes)
            if (!runs_agent(node.node, view)) detail += "; no agent of " + node.node.str() + " was reached";
        tell(request_.dry_run ? StepState::planned : StepState::done, what, std::move(detail));
        co_return answer_;
    }

    // The local agent reads a marker, and vouches for the site to the other agents.
    asio::awaitable<Result<CommandResult>> end_wait_for_site(Alert awaited) {
        const auto site = std::get<std::string>(awaited.facts.front().value);
        if (!request_.force)
            co_return fail(ErrorCode::refused, "cannot resume: site " + site + " may have taken over (site_awaited)",
                           "if you are sure that nobody has run `pgcm recover` there: pgcm resume --force");
        if (config_.find(*config_.local)->is_copy() || !runs_agent(*config_.local, answer_.view))
            co_return fail(ErrorCode::refused, "cannot resume here: " + config_.local->str() + " cannot lead",
                           "run it on a promotable node of the active site whose agent runs");

        const auto what = "go on without site " + site;
        if (request_.dry_run) {
            tell(StepState::planned, what, "");
            co_return answer_;
        }
        if (auto noted = node::write_site_confirmation(config_.state_dir, clock_.now()); !noted)
            co_return fail(noted.error());
        note(what);

        const std::function commits = [](const View& view) {
            return std::ranges::any_of(view.nodes, failover::can_commit);
        };
        if (!co_await probe_until(config_, config_.command_timeout, commits))
            co_return fail(ErrorCode::timeout,
                           "the agents wait no longer for site " + site + ", but no node commits yet",
                           "pgcm status; pgcm elect");
        answer_.report.steps.push_back(server::step_of(answer_.action, what, StepState::done, "a primary commits"));
        co_return answer_;
    }

    asio::awaitable<Result<void>> end_through_agents(Pause pause) {
        auto waiting = paused_agents(pause, answer_.view);
        if (!waiting.empty() && !runs_agent(*config_.local, answer_.view))
            co_return fail(ErrorCode::refused,
                           "cannot resume without a primary: the agent of " + config_.local->str() + " is not running",
                           "start it, or run `pgcm resume` on " + waiting.front());
        if (request_.dry_run) co_return Result<void>{};

        if (auto ready = node::prepare_state_dir(config_.state_dir); !ready) co_return ready;
        if (auto written = node::write_resume_marker(config_.state_dir, pause); !written) co_return written;

        const auto deadline = clock_.now() + std::min(resume_timeout, config_.command_timeout);
        while (!waiting.empty() && clock_.now() < deadline) {
            co_await server::pause_for(200ms);
            co_await observer_.look(false);
            answer_.view = observer_.view();
            waiting = paused_agents(pause, answer_.view);
        }
        if (waiting.empty()) co_return Result<void>{};

        const auto names = fmt::format("{}", fmt::join(waiting, ", "));
        co_return fail(ErrorCode::timeout, "could not confirm the end of the pause on " + names,
                       "run `pgcm resume` on " + names + "; an agent of an earlier release needs that");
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
    asio::io_context io{1};
    PauseCommand command(io, config, request);
    return block_on(io, command.run());
}

}  // namespace pgcm::commands
