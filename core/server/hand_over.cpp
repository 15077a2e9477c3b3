#include <fmt/format.h>

#include <boost/asio/experimental/awaitable_operators.hpp>
#include <boost/asio/this_coro.hpp>

#include "model/view.hpp"
#include "server/operation_runner.hpp"
#include "server/prepare_switchover.hpp"
#include "server/rejoin/leftover_wal.hpp"
#include "server/stall_timer.hpp"
#include "server/upstream.hpp"
#include "server/wal_consumers.hpp"

namespace pgcm::server {
namespace {

// The record of a shutdown checkpoint: 114 bytes and what aligns them (12 to 18).
constexpr std::uint64_t checkpoint_record_bytes = 120;
constexpr int first_with_shutdown_timeout = 190000;

class HandOver {
  public:
    HandOver(asio::any_io_executor executor, Site& site, HandOverRequest request, OperationFile file)
        : site_(site),
          request_(std::move(request)),
          runner_{site, "switchover", std::move(file), OperationRunner::Log::first_step},
          local_{executor, site},
          target_{executor, site.resolver, request_.target, "the standby " + request_.to.str(), request_.patience} {}

    asio::awaitable<Result<OperationReport>> run() {
        auto done = co_await runner_.attempt("checkpoint", "write a checkpoint", [this] { return write_checkpoint(); });
        if (done) done = co_await runner_.run(steps());
        // Where that does not work, the rules see to it.
        if (done && upstream_)
            done = co_await runner_.attempt("return", "make the local server a standby of " + request_.to.str(),
                                            [this] { return come_back(); });
        if (done) done = co_await archive_leftover_wal(site_, runner_, request_.to);
        if (!done) {
            auto& code = done.error().code;
            // Before the permission it is certain that the target is no primary.
            if (code == ErrorCode::timeout && !permitted_) code = ErrorCode::failed;
            if (code != ErrorCode::timeout && code != ErrorCode::interrupted) co_await give_up();
        }
        co_return co_await runner_.finish(std::move(done));
    }

  private:
    Steps steps() {
        const auto& to = request_.to.str();
        return {
            {"meet", "connect to " + to, [this] { return meet(); }},
            {"stop", "stop the local server", [this] { return stop(); }},
            {"keep_down", "prevent the local server from starting as a primary", [this] { return keep_down(); }},
            {"received", "verify that " + to + " has received all WAL", [this] { return received(); }},
            {"hand_over", "hand over to " + to, [this] { return release(); }},
            {"promoted", "wait until " + to + " is primary", [this] { return wait_for_primary(); }},
        };
    }

    // The checkpoint of the shutdown is short then. Its record is also the first that a new segment is sure to get.
    Detail write_checkpoint() {
        has_switched_segment_ = co_await switch_segment(local_, !request_.cascading.empty());
        co_return co_await checkpoint_within(local_, site_.command_timeout);
    }

    Detail meet() {
        const auto there = co_await target_.get("query", "SELECT pg_catalog.pg_is_in_recovery()");
        if (!there) co_return fail(there.error());
        if (there->single() != "t") co_return fail(ErrorCode::refused, target_.called() + " is no longer a standby");
        co_await find_upstream();
        co_return "connected";
    }

    // How the local server will stream from the target. While it still serves, there is time for that.
    asio::awaitable<void> find_upstream() {
        const auto set =
            co_await local_.ask("SELECT setting FROM pg_catalog.pg_settings WHERE name = 'primary_conninfo'");
        if (!set) co_return;
        auto site = site_;
        site.command_timeout = request_.patience;
        const auto present = co_await present_upstream(site, set->single());
        if (!present) co_return;
        const auto wanted = co_await conninfo_let_in(site, *present, request_.target);
        if (wanted) upstream_ = Upstream{wanted->str(), request_.slot};
    }

    // As late as possible. Once the target has asked for promises, this node cannot simply start again.
    Done verify_promotion_can_begin() {
        if (request_.agents.nodes.empty()) co_return Result<void>{};
        auto ready = co_await wait_for_agents(local_, request_.agents, request_.patience / 4);
        if (ready) ready = co_await verify_replay_moves(target_, request_.patience / 4);
        co_return ready;
    }

    Detail stop() {
        co_await wait_for_cascade(target_, request_.cascading, request_.patience / 20);
        auto consumers = (co_await other_wal_consumers(local_, target_, request_.to)).value_or(WalConsumers{});
        co_await add_archiver(local_, consumers);
        if (has_switched_segment_) co_await wait_for_new_segment(local_, target_, request_.patience / 10);
        if (const auto ready = co_await verify_promotion_can_begin(); !ready) co_return fail(ready.error());
        if (request_.pause_clients) {
            const auto paused = co_await request_.pause_clients();
            if (!paused) co_return fail(paused.error());
        }
        // The request may be given up until here, and not be begun too late.
        if (request_.allowed && !request_.allowed())
            co_return fail(ErrorCode::refused, "the switchover request or the lease has expired");
        local_.session().close();
        timed_from_ = site_.server.data().clock().now();

        using namespace asio::experimental::awaitable_operators;
        std::vector<WalConsumer> stalled;
        auto shutdown = site_.server.stop(StopMode::clean, request_.patience * 3 / 2);
        auto watchdog = disconnect_stalled_consumers(site_, consumers, request_.patience / 6, stalled);
        const auto stopped = co_await (std::move(shutdown) || std::move(watchdog));
        // A long shutdown checkpoint must not use up the time of the following steps.
        if (has_lease()) timed_from_ = site_.server.data().clock().now();

        std::string detail = "no process of it is left";
        if (!stalled.empty())
            detail += "; disconnected the WAL consumers that had not confirmed all WAL: " + describe_consumers(stalled);
        co_return with_detail(std::get<0>(stopped), detail);
    }

    // Without a lease, only the deadline that runs from the start of the shutdown prevents an election meanwhile, and
    // the promotion may use all of it (failover::promotion_patience).
    bool has_lease() const { return request_.promoted_within < request_.patience; }

    // Whoever starts the local server from here on, the host's services or a person, gets a standby, which writes
    // nothing. One that was started a moment before shows in the look after that, or its WAL counts, too.
    Detail keep_down() {
        auto& data = site_.server.data();
        const auto laid = co_await data.prepare_standby(data.settings().data_dir, std::nullopt);
        if (!laid) co_return fail(laid.error());
        kept_down_ = true;
        const auto host = co_await data.inspect(request_.patience);
        if (!host) co_return fail(host.error());
        if (host->process != Process::stopped) co_return fail("a process of the server is left");
        if (host->cluster_state != "shut down" || !host->checkpoint)
            co_return fail(fmt::format("the server did not shut down cleanly: pg_control says \"{}\"",
                                       host->cluster_state.value_or(host->message)));
        end_ = *host->checkpoint;
        co_return "created standby.signal; the shutdown checkpoint is at " + to_string(end_);
    }

    // Gives up as soon as the target's stream has ended, while the lease still lets the local server start again.
    Detail received() {
        const std::string sql =
            "SELECT pg_catalog.pg_last_wal_receive_lsn(), pg_catalog.pg_last_wal_replay_lsn(),"
            " NOT EXISTS (SELECT FROM pg_catalog.pg_stat_wal_receiver)";
        const auto& clock = site_.server.data().clock();
        const auto deadline = timed_from_ + request_.patience;
        std::string last = "nothing";
        bool has_stream_ended = false;
        do {
            const auto table = co_await target_.get("query", sql);
            if (!table) co_return fail(table.error());
            const auto& row = table->rows.at(0);
            const auto received = row[0] ? parse_lsn(*row[0]) : std::nullopt;
            const auto replayed = row[1] ? parse_lsn(*row[1]) : std::nullopt;
            if ((replayed && *replayed > end_) ||
                (received && bytes_between(end_, *received) >= checkpoint_record_bytes))
                co_return "it has all WAL";
            if (received) last = to_string(*received);
            // A WAL receiver flushes before it exits, so only positions that are read after that are final.
            if (has_stream_ended) break;
            has_stream_ended = row[2] == "t";
            co_await pause_for(brief_pause);
        } while (clock.now() < deadline);

        const bool may_be_timeout =
            has_stream_ended && target_.session().server_version() >= first_with_shutdown_timeout;
        co_return fail(fmt::format("{} did not receive the last checkpoint, at {}; it has {}{}", target_.called(),
                                   to_string(end_), last,
                                   may_be_timeout ? "; check that wal_sender_shutdown_timeout is -1" : ""));
    }

    // The target is not promoted for certain: the local server may be a primary again, unless it runs as a standby.
    asio::awaitable<void> give_up() {
        if (!kept_down_) co_return;
        const auto host = co_await site_.server.data().inspect(request_.patience);
        if (host && host->process == Process::stopped) (void)co_await site_.server.data().clear_signals();
    }

    // As long as this session lives the target may promote itself.
    Detail release() {
        if (request_.leads && !request_.leads())
            co_return fail(ErrorCode::refused, "the lease has expired, and another node may have been elected");
        permitted_ = true;
        promoted_by_ = std::min(timed_from_ + request_.patience * 3 / 2,
                                site_.server.data().clock().now() + request_.promoted_within);
        if (request_.release) request_.release();
        const auto name = postgres::Session::quote_literal(handover_session(request_.id));
        const auto said = co_await target_.order("permit the promotion of", "SET application_name = " + name);
        if (!said) co_return fail(ErrorCode::timeout, said.error().what);
        co_return "it may promote itself";
    }

    // Error: timeout, where nobody knows whether it is being promoted; failed, where it is certain that it is not.
    Detail wait_for_primary() {
        const auto& clock = site_.server.data().clock();
        StallTimer replay{clock, site_.command_timeout};
        for (bool withdrawn = false;;) {
            // The target may have what it was told of, but not what is written here from now on.
            if (request_.still_stopped && !request_.still_stopped())
                co_return fail("the local server was started outside pgcm, so the permission to promote is withdrawn");
            const auto still =
                co_await target_.ask("SELECT pg_catalog.pg_is_in_recovery(), pg_catalog.pg_last_wal_replay_lsn()");
            if (!still)
                co_return fail(ErrorCode::timeout,
                               to_error(still.error(), "no response from " + target_.called()).what);
            if (still->single() == "f") co_return "it is primary";
            co_await pause_for(look_interval);
            replay.observe(still->rows.at(0).at(1).value_or(""));
            if (withdrawn ? !replay.expired() : clock.now() < promoted_by_) continue;
            if (withdrawn) co_return fail(ErrorCode::timeout, target_.called() + " is still being promoted");
            withdrawn = true;
            if (auto promoting = co_await withdraw_permission(); !promoting)
                co_return fail(ErrorCode::timeout, promoting.error().what);
            else if (!*promoting)
                co_return fail(request_.to.str() + " did not promote itself in time", "see the log of its agent");
        }
    }

    // Whether it comes too late: the target is being promoted.
    asio::awaitable<Result<bool>> withdraw_permission() {
        const auto gone =
            co_await target_.order("withdraw the permission to promote from", "SET application_name = 'pgcm'");
        if (!gone) co_return fail(gone.error());
        const auto name = postgres::Session::quote_literal(promoting_session(handover_session(request_.id)));
        std::string sql =
            "SELECT 1 FROM pg_catalog.pg_stat_activity WHERE usename = current_user AND application_name = " + name;
        const auto there = co_await target_.get("query", std::move(sql));
        if (!there) co_return fail(there.error());
        co_return !there->rows.empty();
    }

    // The target has all of its WAL and was promoted with it: there is nothing to compare.
    Detail come_back() {
        co_await yield_to_first_commit(target_);
        const auto started = co_await site_.server.start_below(*upstream_, site_.command_timeout);
        if (!started) co_return fail(started.error());
        if (request_.peer_slots.empty()) co_return "it is started";
        const auto dropped = co_await drop_idle_slots(local_, request_.peer_slots);
        if (!dropped) co_return fail(dropped.error());
        co_return "it is started; slots of other standbys: " + *dropped;
    }

    Site& site_;
    HandOverRequest request_;
    OperationRunner runner_;
    ServerConnection local_, target_;
    Lsn end_;
    std::optional<Upstream> upstream_;  // empty: it is not known how the target lets the local server in
    bool has_switched_segment_ = false;
    bool kept_down_ = false;
    bool permitted_ = false;
    BootTime timed_from_{}, promoted_by_{};
};

}  // namespace

asio::awaitable<Result<OperationReport>> hand_over(Site& site, HandOverRequest request) {
    OperationFile file;
    file.to = request.to.str();
    file.why = "request " + request.id;
    HandOver task{co_await asio::this_coro::executor, site, std::move(request), std::move(file)};
    co_return co_await task.run();
}

}  // namespace pgcm::server
