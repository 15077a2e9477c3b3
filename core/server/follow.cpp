#include <fmt/format.h>

#include <boost/asio/experimental/awaitable_operators.hpp>
#include <boost/asio/this_coro.hpp>

#include "model/promise_tag.hpp"
#include "server/alter_system.hpp"
#include "server/lost_node.hpp"
#include "server/operation_runner.hpp"
#include "server/postmaster_waker.hpp"
#include "server/rejoin/leftover_wal.hpp"
#include "server/rejoin/target_timeline.hpp"
#include "server/removed_wal.hpp"
#include "server/replay_progress.hpp"
#include "server/restore_wrapper.hpp"
#include "server/slow_archive.hpp"
#include "server/upstream.hpp"

namespace pgcm::server {
namespace {

// The name of a database is not for the stream of WAL.
bool streams_alike(Conninfo a, Conninfo b) {
    auto left = a.set("dbname", "").pairs(), right = b.set("dbname", "").pairs();
    std::sort(left.begin(), left.end());
    std::sort(right.begin(), right.end());
    return left == right;
}

class Follow {
  public:
    Follow(const asio::any_io_executor& executor, Site& site, FollowRequest request)
        : site_(site),
          request_(std::move(request)),
          runner_{site, "follow"},
          local_{executor, site},
          primary_{executor, site.resolver, request_.upstream, "the primary " + request_.to.str(),
                   site.command_timeout} {}

    asio::awaitable<Result<OperationReport>> run() {
        auto done = co_await unless_lost(check());
        if (done) done = co_await retarget_timeline(site_, runner_, local_, request_.to, primary_);
        if (done) done = co_await read_settings();
        if (done) done = co_await check_need_for_archive();
        if (done) done = co_await check_or_catch_up();
        if (!done) co_return fail(done.error());

        if (!request_.slot.empty())
            done = co_await runner_.step("slot", "create replication slot " + request_.slot,
                                         [this] { return unless_lost(provide_free_slot()); });
        if (done) done = co_await point_without_archive();
        if (done && request_.former && !request_.slot.empty())
            done = co_await runner_.attempt("drop_own_slot", "drop its slot on the previous upstream",
                                            [this] { return drop_former_slot(); });
        if (done && !request_.peer_slots.empty())
            done = co_await runner_.attempt("drop_slots", "drop the slots of other standbys",
                                            [this] { return drop_idle_slots(local_, request_.peer_slots); });
        if (done && !request_.of_candidate) done = co_await archive_leftover_wal(site_, runner_, request_.to);
        co_return co_await runner_.finish(std::move(done));
    }

  private:
    milliseconds patience() const { return request_.relays ? site_.follow_check_after : 0ms; }

    template <class T>
    asio::awaitable<Result<T>> unless_lost(asio::awaitable<Result<T>> work) {
        return server::unless_lost(site_, request_.to, std::move(work));
    }

    // Whether the upstream admits this standby, and has the WAL that it needs.
    Done check_upstream() {
        using namespace asio::experimental::awaitable_operators;
        // Each takes some logins, and until all are over nothing streams.
        auto chosen = choose_conninfo();
        auto compared = compare_wal(site_, primary_, patience());
        const auto both = co_await (std::move(chosen) && std::move(compared));
        auto done = std::get<0>(both);
        if (done && right_ && !request_.slot.empty()) done = co_await check_slot();
        // A standby that catches up from the archive ends at a segment that the primary may have removed. It keeps its
        // upstream, so the comparison is not needed.
        const auto& same_history = std::get<1>(both);
        const bool diverged = !same_history && same_history.error().code == ErrorCode::parted;
        if (done && (diverged || !only_slot_is_lost_)) done = same_history;
        co_return done;
    }

    // If the check fails because the primary has removed WAL, it is repeated once the archive has closed the gap.
    Done check_or_catch_up() {
        const auto checked = co_await unless_lost(check_upstream());
        if (checked || site_.dry_run || request_.of_candidate || settings_["restore_command"].empty())
            co_return checked;
        if (checked.error().code == ErrorCode::parted || checked.error().code == ErrorCode::interrupted)
            co_return checked;
        const auto is_removed = co_await unless_lost(is_last_wal_removed());
        if (!is_removed.value_or(false)) co_return checked;

        if (const auto resumed = co_await resume(); !resumed) co_return fail(resumed.error());
        const auto caught_up = co_await unless_lost(catch_up_from_archive(site_, local_, primary_));
        if (!caught_up) co_return fail(caught_up.error());
        if (!*caught_up) co_return checked;

        needs_archive_ = false;
        co_return co_await unless_lost(check_upstream());
    }

    asio::awaitable<Result<bool>> is_last_wal_removed() {
        co_return co_await lacks_last_segment(site_, local_, primary_);
    }

    // After a power loss of this host or an outage of its link, its old walsender holds the slot until the connection
    // times out. It is older than the local server, or that has no upstream any more. Ages are compared, because the
    // clocks may differ. The role may lack the privileges.
    asio::awaitable<void> end_stale_walsender() {
        const auto quoted = [](const auto& value) { return postgres::Session::quote_literal(value.value_or("0")); };
        std::string sql =
            "SELECT pid, extract(epoch FROM clock_timestamp() - backend_start) FROM pg_stat_replication"
            " JOIN pg_replication_slots ON active_pid = pid WHERE slot_type = 'physical' AND slot_name = " +
            postgres::Session::quote_literal(request_.slot);
        const auto holder = co_await primary_.ask(std::move(sql));
        if (!holder || holder->rows.empty()) co_return;

        sql =
            "SELECT current_setting('primary_conninfo') = ''"
            " OR extract(epoch FROM clock_timestamp() - pg_postmaster_start_time()) < " +
            quoted(holder->rows[0].at(1));
        const auto is_stale = co_await local_.ask(std::move(sql));
        if (!is_stale || is_stale->single() != "t") co_return;

        // On a full socket the first signal only makes it wait to send its error message; the next one ends it.
        sql = "SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots WHERE active_pid = " +
              quoted(holder->rows[0].at(0));
        for (int signals = 0; signals < 20; ++signals) {
            const auto signalled = co_await primary_.ask(sql);
            if (!signalled || signalled->rows.empty()) co_return;
            co_await pause_for(look_interval);
        }
    }

    Detail provide_free_slot() {
        co_await end_stale_walsender();
        co_return co_await provide_slot(primary_, request_.slot);
    }

    Detail drop_former_slot() {
        ServerConnection former{co_await asio::this_coro::executor, site_.resolver, *request_.former,
                                "its former upstream", site_.command_timeout};
        std::vector<std::string> own{request_.slot};
        co_return co_await drop_idle_slots(former, std::move(own));
    }

    // Refusals, before anything is touched.
    Done check() {
        using namespace asio::experimental::awaitable_operators;
        auto of_theirs = facts_of(primary_);
        auto of_ours = facts_of(local_);
        const auto facts = co_await (std::move(of_theirs) && std::move(of_ours));
        const auto& theirs = std::get<0>(facts);
        const auto& ours = std::get<1>(facts);
        if (!theirs) co_return fail(theirs.error());
        if (!ours) co_return fail(ours.error());
        if (theirs->in_recovery && !request_.of_candidate)
            co_return fail(ErrorCode::refused, primary_.called() + " is a standby itself",
                           "name the primary with --to NODE");
        if (!ours->in_recovery)
            co_return fail(ErrorCode::refused, "the local server is a primary",
                           "run pgcm demote to turn it into a standby");
        if (theirs->system_identifier != ours->system_identifier)
            co_return fail(
                ErrorCode::refused,
                fmt::format("{} belongs to another cluster: its system identifier is {}, the local server's is {}",
                            primary_.called(), theirs->system_identifier, ours->system_identifier),
                "check the conninfo of that node with pgcm config check");
        co_return Result<void>{};
    }

    // The pid of the walreceiver that streams; empty: none.
    Detail streaming() {
        const auto found = co_await local_.get(
            "query the WAL receiver of", "SELECT pid FROM pg_catalog.pg_stat_wal_receiver WHERE status = 'streaming'");
        if (!found) co_return fail(found.error());
        co_return found->single().value_or("");
    }

    Done read_settings() {
        const auto rows = co_await local_.get("read the settings of",
                                              "SELECT name, setting FROM pg_catalog.pg_settings WHERE name IN"
                                              " ('primary_conninfo', 'primary_slot_name',"
                                              " 'wal_retrieve_retry_interval', 'restore_command')");
        if (!rows) co_return fail(rows.error());
        for (const auto& row : rows->rows) settings_[row.at(0).value_or("")] = row.at(1).value_or("");
        auto walreceiver = co_await streaming();
        if (!walreceiver) co_return fail(walreceiver.error());
        walreceiver_ = std::move(*walreceiver);
        co_return Result<void>{};
    }

    Done choose_conninfo() {
        std::optional<std::string> setting;
        if (const auto found = settings_.find("primary_conninfo"); found != settings_.end()) setting = found->second;
        const auto current = co_await present_upstream(site_, setting);
        if (!current) co_return fail(current.error());
        auto wanted = co_await conninfo_let_in(site_, *current, request_.upstream);
        if (!wanted) co_return fail(wanted.error());
        wanted_ = std::move(*wanted);
        const bool set = !setting.value_or("").empty();
        right_ = set && streams_alike(*current, wanted_) && settings_["primary_slot_name"] == request_.slot;
        complete_ = current->get("dbname") == wanted_.get("dbname");
        elsewhere_ = current->addresses() != wanted_.addresses();
        co_return Result<void>{};
    }

    asio::awaitable<Result<bool>> has_upstream_next_segment() {
        co_return co_await has_next_segment(site_, local_, primary_);
    }

    // Before the comparison of WAL, which fails until the archive has closed the gap.
    Done check_need_for_archive() {
        if (settings_["restore_command"].empty()) co_return Result<void>{};
        const auto upstream_suffices = co_await unless_lost(has_upstream_next_segment());
        if (!upstream_suffices) co_return fail(upstream_suffices.error());
        needs_archive_ = !*upstream_suffices;
        if (!needs_archive_ || !parse_wrapper(settings_["restore_command"])) co_return Result<void>{};
        co_return co_await runner_.attempt("resume_archive", "resume restore_command", [this] { return resume(); });
    }

    // The startup process asks the archive before it starts a WAL receiver, and again at the end of each timeline.
    Done point_without_archive() {
        if (settings_["restore_command"].empty()) co_return co_await point();

        Result<void> done;
        if (!needs_archive_)
            done = co_await runner_.attempt("skip_archive", "stop calling restore_command", [this] { return skip(); });
        if (done) done = co_await point();
        if (site_.agent_resumes_archive && !needs_archive_) co_return done;

        // A streaming standby does not call the command, which may still hang.
        if (done && !site_.dry_run && !needs_archive_ && walreceiver_.empty()) (void)co_await verify_streaming();
        (void)co_await runner_.attempt("resume_archive", "resume restore_command", [this] { return resume(); });
        co_return done;
    }

    Detail skip() {
        const auto outcome = co_await skip_archive(site_, local_);
        if (!outcome) co_return fail(outcome.error());
        co_return std::string{describe(*outcome)};
    }

    Detail resume() {
        const auto resumed = co_await resume_archive(site_, local_);
        if (!resumed) co_return fail(resumed.error());
        co_return *resumed ? "resumed" : "it was not restricted";
    }

    // While WAL is missing, an invalidated slot is kept: it shows the others why the standby does not stream. Once the
    // archive has closed the gap it must be recreated, because PostgreSQL 18 refuses to stream from it.
    Done check_slot() {
        const auto lost = co_await primary_.get("read the replication slots of",
                                                "SELECT FROM pg_catalog.pg_replication_slots s WHERE slot_name = " +
                                                    postgres::Session::quote_literal(request_.slot) +
                                                    " AND pg_catalog.to_jsonb(s) ->> 'wal_status' = 'lost'");
        if (!lost) co_return fail(lost.error());
        if (lost->rows.empty()) co_return Result<void>{};
        only_slot_is_lost_ = co_await has_next_segment(site_, local_, primary_);
        if (only_slot_is_lost_) co_return Result<void>{};
        // For a moment a walreceiver says "streaming" before it learns that there is nothing for it.
        const auto streams =
            co_await local_.get("query the WAL receiver of",
                                "SELECT FROM pg_catalog.pg_stat_wal_receiver WHERE flushed_lsn > receive_start_lsn");
        if (!streams) co_return fail(streams.error());
        if (!streams->rows.empty()) co_return Result<void>{};
        co_return fail(
            ErrorCode::refused,
            fmt::format("the slot {} on {} has lost WAL that the standby needs", request_.slot, primary_.called()),
            "pgcm demote --method basebackup clones it");
    }

    // What streamed before is not given up for what does not.
    Done point() {
        if (right_ && complete_ && settings_["wal_retrieve_retry_interval"] == "100") {
            runner_.skip("primary_conninfo", "point it at " + request_.to.str(), "already set");
            if (!walreceiver_.empty()) co_return Result<void>{};
            // A startup process that has paused for a setting that is too low starts no WAL receiver either.
            co_return co_await runner_.step("settings", "check the settings that hot standby requires",
                                            [this] { return raise_settings(site_, local_); });
        }
        auto done = co_await runner_.run(steps());
        if (done || !changed_ || walreceiver_.empty() || done.error().code == ErrorCode::interrupted) co_return done;
        (void)co_await runner_.attempt("put_back", "restore the previous primary_conninfo",
                                       [this] { return put_back(); });
        co_return done;
    }

    Steps steps() {
        Steps steps;
        const bool reloads = local_.version() >= first_with_reload;
        if (elsewhere_ && !walreceiver_.empty() && reloads)
            steps.emplace_back("stream", "stop streaming from the previous upstream",
                               [this] { return leave_upstream(); });
        steps.emplace_back("settings", "check the settings that hot standby requires",
                           [this] { return raise_settings(site_, local_); });
        steps.emplace_back("primary_conninfo", "point it at " + request_.to.str(),
                           [this] { return set_all(wanted_, request_.slot); });
        steps.emplace_back(reloads ? "reload" : "restart",
                           reloads ? "reload the configuration" : "restart the local server",
                           [this] { return load(request_.slot); });
        if (!walreceiver_.empty() && !right_)
            steps.emplace_back("prove_streaming", "verify that it streams from " + primary_.called(),
                               [this] { return unless_lost(verify_streaming()); });
        return steps;
    }

    // What it had received when its WAL was compared may have grown since.
    Detail leave_upstream() {
        changed_ = true;
        const auto ended = co_await end_stream(site_, local_);
        if (!ended) co_return fail(ended.error());
        const auto compared = co_await unless_lost(compare_wal(site_, primary_, patience()));
        co_return with_detail(compared, "its WAL is a part of the primary's");
    }

    Detail set_all(const Conninfo& conninfo, const std::string& slot) {
        changed_ = true;
        // Opened anew where the server was restarted.
        auto done = co_await local_.order("log in to", "SELECT 1");
        const Parameters settings{{"wal_retrieve_retry_interval", "100ms"},
                                  {"primary_slot_name", slot},
                                  {"primary_conninfo", conninfo.str()}};
        if (done) done = co_await write_upstream_settings(site_, local_, settings);
        co_return with_detail(done, conninfo.masked());
    }

    Detail load(const std::string& slot) {
        if (local_.version() < first_with_reload && !right_)
            co_return with_detail(co_await restart_standby(site_, local_),
                                  "before PostgreSQL 13, primary_conninfo needs a restart");
        auto done = co_await reload(local_.session(), site_.command_timeout);
        if (done) done = co_await wait_until_set(local_.session(), "primary_slot_name", slot, site_.command_timeout);
        co_return with_detail(done, "the WAL receiver will reconnect");
    }

    Detail put_back() {
        const auto old = Conninfo::parse(settings_["primary_conninfo"]).value_or(Conninfo{});
        const auto slot = settings_["primary_slot_name"];
        const auto set = co_await set_all(old, slot);
        if (!set) co_return fail(set.error());
        co_return co_await load(slot);
    }

    // A walreceiver that is sent away shows as streaming for a moment, too.
    Detail verify_streaming() {
        constexpr auto lasting = 300ms;
        const auto& clock = site_.server.data().clock();
        // A walreceiver is started only after the WAL that was already received has been replayed.
        ReplayProgress progress{site_, local_, site_.follow_check_after};
        PostmasterWaker waker{site_, local_};
        std::string last;
        auto since = clock.now();
        while (!progress.stalled()) {
            co_await progress.update();
            const auto now = co_await streaming();
            if (!now) co_return fail(now.error());
            if (*now != last) since = clock.now();
            last = *now;
            if (!last.empty() && last != walreceiver_ && clock.now() - since >= lasting)
                co_return "its walreceiver streams";
            co_await waker.wake_if_due();
            co_await pause_for(look_interval);
        }
        co_return fail(ErrorCode::timeout, "the standby does not stream with the new primary_conninfo",
                       "see the log of the local server");
    }

    Site& site_;
    FollowRequest request_;
    OperationRunner runner_;
    ServerConnection local_, primary_;
    // What the local standby was told before. A primary_conninfo that may not be read is not among them.
    std::map<std::string, std::string> settings_;
    std::string walreceiver_;  // its pid, while it streamed; else empty
    Conninfo wanted_;
    bool right_ = false;      // the standby is told so already
    bool complete_ = false;   // also which database has the logical slots
    bool elsewhere_ = false;  // it is told to stream from another place
    bool changed_ = false;
    bool needs_archive_ = false;      // it has a restore_command, and the upstream lacks its next segment
    bool only_slot_is_lost_ = false;  // its slot is invalidated, but no WAL is missing
};

// What its present primary_conninfo says beside host and port stays: who the standby logs in as, and with what.
Detail point_here(Site& site, ServerConnection& standby, const AdoptRequest& request) {
    const auto present =
        co_await standby.get("read the upstream of", "SELECT pg_catalog.current_setting('primary_conninfo')");
    if (!present) co_return fail(present.error());
    if (standby.version() < first_with_reload)
        co_return fail(ErrorCode::refused,
                       fmt::format("before PostgreSQL 13, {} needs a restart for this", standby.called()),
                       "start its agent, or point it at this node by hand");
    const auto current = Conninfo::parse(present->single().value_or("")).value_or(Conninfo{});
    auto wanted = replication_conninfo(current, request.self, "", request.node);
    if (!request.tag.empty()) {
        if (current.get(promise_tag_keyword) != request.tag && tagged_term(current.str()) >= tagged_term(request.tag))
            co_return fail(ErrorCode::refused, fmt::format("another candidate has adopted {}", standby.called()),
                           "the agent will repeat the election");
        wanted.set(promise_tag_keyword, request.tag);
    }
    const Parameters settings{{"primary_slot_name", request.slot}, {"primary_conninfo", wanted.str()}};
    const auto set = co_await alter_and_reload(standby.session(), settings, site.command_timeout);
    if (!set) co_return fail(set.error());
    co_return wanted.masked();
}

// A standby has one walreceiver: the one that streams from there has taken the place of the old primary's.
Done see_it_stream(Site& site, ServerConnection& standby, Address address, milliseconds patience) {
    const auto sql = fmt::format(
        "SELECT EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming' AND sender_host = {}"
        " AND sender_port = {}), pg_last_wal_replay_lsn()",
        postgres::Session::quote_literal(address.host), address.port);
    const auto& clock = site.server.data().clock();
    // The new walreceiver starts only after the WAL that was already received has been replayed.
    StallTimer replay{clock, patience};
    PostmasterWaker waker{site, standby};
    const auto began = clock.now(), deadline = began + std::max<milliseconds>(patience, 2s);
    while (!replay.expired() && clock.now() < deadline) {
        const auto receiver = co_await standby.get("query the WAL receiver of", sql);
        if (!receiver) co_return fail(receiver.error());
        if (receiver->single() == "t") co_return Result<void>{};
        replay.observe(receiver->rows.at(0).at(1).value_or(""));
        co_await waker.wake_if_due();
        // On a busy host these queries delay the WAL receiver's login.
        co_await pause_for(std::clamp(to_ms(clock.now() - began) / 4, brief_pause, look_interval));
    }
    co_return fail(ErrorCode::timeout, fmt::format("{} does not stream from {}", standby.called(), address.host));
}

// Who the standby logs in as stays: the old upstream let it in.
asio::awaitable<Result<Conninfo>> write_upstream(Site& site, ServerConnection& local, const FollowRequest& request) {
    const auto set = co_await local.get(
        "read the upstream of", "SELECT current_setting('primary_conninfo'), current_setting('primary_slot_name')");
    if (!set) co_return fail(set.error());
    const auto current = Conninfo::parse(set->single().value_or("")).value_or(Conninfo{});
    auto wanted = replication_conninfo(current, request.upstream, "", site.node);

    Parameters changed;  // each takes several fsyncs
    if (set->rows.at(0).at(1) != request.slot) changed.emplace_back("primary_slot_name", request.slot);
    changed.emplace_back("primary_conninfo", wanted.str());
    const auto written = co_await write_upstream_settings(site, local, changed);
    if (!written) co_return fail(written.error());
    co_return wanted;
}

// Saves the login and the queries, about nine round trips, where the slot is known to exist.
Detail provide_missing_slot(ServerConnection& upstream, const FollowRequest& request, bool& finished) {
    Result<std::string> slot;
    if (!request.slot.empty() && !request.slot_exists) slot = co_await provide_slot(upstream, request.slot);
    finished = true;
    co_return slot;
}

// For the login of the WAL receiver: TCP, TLS and SCRAM take up to seven round trips. Nobody is promoted meanwhile.
milliseconds time_to_connect(const FollowRequest& request) {
    return std::min<milliseconds>(500ms + 8 * request.round_trip, 4s);
}

Detail switch_stream(Site& site, ServerConnection& local, const FollowRequest& request, const bool& slot_provided) {
    // A walreceiver that finds no slot has to log in again. It asks for the slot after seven round trips, and creating
    // one takes nine, so on a slow network the reload need not wait for all of that.
    const auto& clock = site.server.data().clock();
    const auto reload_by = clock.now() + 100ms + 2 * request.round_trip;
    const auto wanted = co_await write_upstream(site, local, request);
    if (!wanted) co_return fail(wanted.error());
    while (!slot_provided && clock.now() < reload_by) co_await pause_for(brief_pause);

    // The candidate has all WAL of this standby and more. If it has removed some, follow() resumes the archive.
    const auto archive = co_await skip_archive(site, local);
    if (!archive) co_return fail(archive.error());
    const bool restarted = *archive == ArchiveOutcome::restarted;

    auto done = co_await reload(local.session(), site.command_timeout);
    // The candidate is probably being restarted for the same reason.
    const auto patience = time_to_connect(request) + (restarted ? 2s : 0s);
    const auto address = wanted->addresses().front();
    if (done) done = co_await see_it_stream(site, local, address, patience);
    co_return with_detail(done, restarted ? std::string{describe(*archive)} : wanted->masked());
}

Detail turn(Site& site, ServerConnection& local, ServerConnection& candidate, const FollowRequest& request) {
    using namespace asio::experimental::awaitable_operators;
    bool slot_provided = false;
    auto provided = unless_lost(site, request.to, provide_missing_slot(candidate, request, slot_provided));
    auto switched = switch_stream(site, local, request, slot_provided);
    const auto both = co_await (std::move(provided) && std::move(switched));
    if (!std::get<0>(both)) co_return std::get<0>(both);
    co_return std::get<1>(both);
}

}  // namespace

asio::awaitable<Result<OperationReport>> follow(Site& site, FollowRequest request) {
    Follow follow{co_await asio::this_coro::executor, site, std::move(request)};
    co_return co_await follow.run();
}

asio::awaitable<Result<OperationReport>> turn_to(Site& site, FollowRequest request) {
    const auto executor = co_await asio::this_coro::executor;
    OperationRunner runner{site, "follow"};
    ServerConnection local{executor, site};
    ServerConnection candidate{executor, site.resolver, request.upstream, "the candidate " + request.to.str(),
                               site.command_timeout};
    auto done = co_await runner.step("primary_conninfo", "point it at " + request.to.str(),
                                     [&] { return turn(site, local, candidate, request); });
    co_return co_await runner.finish(std::move(done));
}

asio::awaitable<Result<OperationReport>> adopt(Site& site, AdoptRequest request) {
    const auto executor = co_await asio::this_coro::executor;
    OperationRunner runner{site, "adopt"};
    ServerConnection local{executor, site};
    ServerConnection standby{executor, site.resolver, request.standby, "the standby " + request.node.str(),
                             site.command_timeout};
    Steps steps;
    if (!request.slot.empty())
        steps.emplace_back("slot", "create replication slot " + request.slot,
                           [&] { return provide_slot(local, request.slot); });
    steps.emplace_back("primary_conninfo", "point it at this node",
                       [&] { return unless_lost(site, request.node, point_here(site, standby, request)); });
    steps.emplace_back("stream", "verify that it streams from this node", [&] {
        return unless_lost(site, request.node,
                           see_it_stream(site, standby, request.self.addresses().front(), site.follow_check_after));
    });
    auto done = co_await runner.run(std::move(steps));
    co_return co_await runner.finish(std::move(done));
}

}  // namespace pgcm::server
