// follow() for a standby that admits no login until it gets more WAL. Files and signals take the place of SQL.
#include <boost/asio/this_coro.hpp>
#include <functional>

#include "failover/decide.hpp"
#include "server/alter_system.hpp"
#include "server/lost_node.hpp"
#include "server/operation_runner.hpp"
#include "server/recovery_progress.hpp"
#include "server/rejoin/target_timeline.hpp"
#include "server/upstream.hpp"

namespace pgcm::server {
namespace {

constexpr auto poll_interval = 200ms;

class FollowStarting {
  public:
    FollowStarting(const asio::any_io_executor& executor, Site& site, FollowRequest request)
        : site_(site),
          request_(std::move(request)),
          runner_{site, "follow"},
          local_{executor, site},
          source_{executor, site.resolver, request_.upstream, request_.to.str(), site.command_timeout} {}

    asio::awaitable<Result<OperationReport>> run() {
        auto done = co_await unless_lost(site_, request_.to, look());
        if (!done) co_return fail(done.error());

        // One call of restore_command may take long.
        const milliseconds patience = survey_.restore_command ? site_.follow_check_after : 2s;
        if (!co_await succeeds_during_recovery(&FollowStarting::needs_no_follow, patience)) {
            done = co_await unless_lost(site_, request_.to, compare());
            if (done) done = co_await runner_.run(steps());
        } else if (is_source_gone_) {
            done = fail(ErrorCode::interrupted, source_.called() + " is lost, or no longer the primary");
        }
        co_return co_await runner_.finish(std::move(done));
    }

  private:
    DataDirectory& data() const { return site_.server.data(); }

    Done look() {
        auto survey = co_await data().survey();
        if (!survey) co_return fail(survey.error());
        survey_ = std::move(*survey);
        const auto facts = co_await facts_of(source_);
        if (!facts) co_return fail(facts.error());
        if (facts->in_recovery && !request_.of_candidate)
            co_return fail(ErrorCode::refused, source_.called() + " is no longer the primary");
        if (facts->system_identifier != survey_.host.system_identifier)
            co_return fail(ErrorCode::refused, source_.called() + " belongs to another cluster");

        const auto timeline = co_await identify_timeline(site_, source_);
        if (!timeline) co_return fail(timeline.error());
        source_timeline_ = *timeline;
        const auto current = Conninfo::parse(survey_.primary_conninfo).value_or(Conninfo{});
        auto wanted = co_await conninfo_let_in(site_, current, request_.upstream);
        if (!wanted) co_return fail(wanted.error());
        wanted_ = std::move(*wanted);
        co_return Result<void>{};
    }

    // Gives up when the recovery has not advanced for `patience`.
    asio::awaitable<bool> succeeds_during_recovery(asio::awaitable<bool> (FollowStarting::*check)(),
                                                   milliseconds patience) {
        const auto& clock = data().clock();
        RecoveryProgress recovery{data().directory(), clock};
        for (auto deadline = clock.now() + patience; clock.now() < deadline;) {
            if (co_await std::invoke(check, this)) co_return true;  // GCC 15 crashes on ->* here
            if (co_await recovery.advanced()) deadline = clock.now() + patience;
            co_await pause_for(poll_interval);
        }
        co_return false;
    }

    // It admits logins, or has a fault that other rules deal with. Or an election may need this agent.
    asio::awaitable<bool> needs_no_follow() {
        const auto answer = co_await local_.ask("SELECT 1");
        if (answer || answer.error().sqlstate != failover::cannot_connect_now) co_return true;

        const auto facts = co_await unless_lost(site_, request_.to, facts_of(source_));
        is_source_gone_ = !facts || (facts->in_recovery && !request_.of_candidate);
        co_return is_source_gone_;
    }

    // A walsender that lacks the WAL exists too, but only for a moment.
    asio::awaitable<bool> is_served() {
        const auto name = postgres::Session::quote_literal(wanted_.get("application_name").value_or(""));
        const auto senders = co_await source_.ask(
            "SELECT FROM pg_catalog.pg_stat_replication WHERE backend_start < pg_catalog.now() - interval '1 s'"
            " AND application_name = " +
            name);
        if (senders && !senders->rows.empty()) co_return true;
        const auto login = co_await local_.ask("SELECT 1");
        co_return login.has_value();
    }

    Done compare() {
        const auto last = co_await data().end_of_wal_on_disk();
        if (!last) co_return fail(last.error());
        const WalEnd end{last->timeline, last->end, survey_.wal_segment_bytes, survey_.restore_command};
        co_return co_await compare_wal_before(site_, source_, end, LocalWal::from_files);
    }

    Steps steps() {
        Steps steps;
        if (!request_.slot.empty())
            steps.emplace_back("slot", "create replication slot " + request_.slot, [this] {
                return unless_lost(site_, request_.to, provide_slot(source_, request_.slot));
            });
        // An earlier upstream may still deliver WAL after the comparison, and the target timeline may be pinned.
        const bool reloads = survey_.major_version * 10'000 >= first_with_reload && !survey_.has_upstream &&
                             survey_.timeline == source_timeline_;
        steps.emplace_back("primary_conninfo", "point it at " + request_.to.str(),
                           [this, reloads] { return reloads ? point_by_reload() : point_by_restart(); });
        steps.emplace_back("prove_streaming", "verify that it streams from " + source_.called(),
                           [this] { return unless_lost(site_, request_.to, verify_streaming()); });
        return steps;
    }

    Done point_by_reload() {
        Parameters settings{{"primary_slot_name", request_.slot}, {"primary_conninfo", wanted_.str()}};
        if (auto written = co_await data().set_parameters(std::move(settings)); !written) co_return written;
        if (!reload_server(data().directory())) co_return fail("could not signal the local server");
        co_return Result<void>{};
    }

    Done point_by_restart() {
        const auto history = co_await unless_lost(site_, request_.to, fetch_history(site_, source_, source_timeline_));
        if (!history) co_return fail(history.error());
        auto done = co_await site_.server.stop(StopMode::clean, site_.command_timeout);
        if (done) done = co_await unless_lost(site_, request_.to, compare());
        const Upstream upstream{wanted_.str(), request_.slot};
        if (done) done = co_await data().prepare_standby(site_.server.settings().data_dir, upstream);
        if (done) done = co_await data().record_timeline(source_timeline_, *history);
        if (!done) co_return done;

        const auto started = co_await site_.server.start(true, site_.command_timeout);
        if (!started) co_return fail(started.error());
        co_return Result<void>{};
    }

    Done verify_streaming() {
        if (co_await succeeds_during_recovery(&FollowStarting::is_served, site_.follow_check_after))
            co_return Result<void>{};
        const auto error = co_await data().server_error();
        co_return fail(ErrorCode::timeout, "the standby does not stream" + (error.empty() ? "" : ": " + error),
                       "see the server log; pgcm rebuild replaces its data");
    }

    Site& site_;
    FollowRequest request_;
    OperationRunner runner_;
    ServerConnection local_, source_;
    Survey survey_;
    Timeline source_timeline_;
    Conninfo wanted_;
    bool is_source_gone_ = false;
};

}  // namespace

asio::awaitable<Result<OperationReport>> follow_before_login(Site& site, FollowRequest request) {
    FollowStarting follow{co_await asio::this_coro::executor, site, std::move(request)};
    co_return co_await follow.run();
}

}  // namespace pgcm::server
