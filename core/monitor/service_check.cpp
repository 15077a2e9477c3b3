#include "monitor/service_check.hpp"

#include <algorithm>
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/co_spawn.hpp>
#include "failover/decide.hpp"
#include "failover/service.hpp"
#include "failover/stuck_server.hpp"
#include "output/units.hpp"

namespace pgcm::monitor {
namespace {

// A login costs the server more than ten probes, so it is frequent only where clients have written lately.
constexpr milliseconds busy_period = 1500ms, idle_period = 15s, idle_after = 15s;
constexpr int most_databases = 10;
constexpr milliseconds database_period = 60s;
constexpr int errors_to_be_sure = 3;
constexpr milliseconds error_retry = 500ms;
// A server that is merely busy answers sooner.
constexpr milliseconds answer_patience = 5s;
// Longer, so that an attempt is answered in the moment in which the server goes on, and few wait for it.
constexpr milliseconds answer_timeout = 20s;

// age() reads the next transaction ID without taking it.
constexpr std::string_view activity_sql = R"(SELECT age('3'::xid), txid_snapshot_xmax(txid_current_snapshot()),
  pg_current_wal_flush_lsn(), EXISTS (SELECT FROM pg_stat_get_activity(NULL)
    WHERE backend_xid IS NOT NULL AND wait_event_type IN ('IO', 'LWLock', 'Buffer')))";
// Only a transaction that has written WAL is flushed, and any role may create a large object.
constexpr std::string_view commit_sql = R"(SELECT set_config('synchronous_commit', 'local', false),
  set_config('lock_timeout', '1s', false), lo_unlink(lo_creat(-1)))";

// Those with the most writes come first. A name in another encoding could not be read, and a login trigger may write.
constexpr std::string_view busiest_databases_sql = R"(SELECT datname FROM pg_database d
 WHERE datallowconn AND NOT datistemplate AND datname <> current_database() AND datname ~ '^[ -~]+$'
   AND has_database_privilege(oid, 'CONNECT') AND NOT to_jsonb(d) @> '{"dathasloginevt": true}'
 ORDER BY pg_stat_get_db_tuples_inserted(oid) + pg_stat_get_db_tuples_updated(oid) DESC, oid LIMIT )";

bool is_unanswered(const postgres::Failure& failure) {
    return failure.reach == Reach::stalled || failure.reach == Reach::silent;
}

}  // namespace

void ServiceCheck::update(View& view) {
    auto& group = config_.find(*config_.local)->is_copy() ? view.copies : view.nodes;
    auto& local = *std::ranges::find(group, *config_.local, &Observation::node);
    // What was asked of a server that is gone says nothing of the next one.
    if (local.reach == Reach::accepting && std::exchange(server_start_, local.started_at) != local.started_at) {
        if (std::exchange(pending_since_, std::nullopt)) tested_at_ = {};
        errors_ = 0;
        failure_ = {};
    }
    if (local.reach != Reach::accepting) {
        // A smart shutdown that began before this agent had a session never ends, because the other agents have theirs.
        // A primary may be in its shutdown checkpoint, and is left alone.
        if (failover::reports_shutdown(local) && view.host->directory_role == DataDirectoryRole::standby)
            local.sqlstate = failover::waits_for_clients;
        return;
    }
    if (is_due(view)) {
        is_running_ = true;
        const auto ended = [this](const std::exception_ptr& bug) {
            is_running_ = false;
            if (bug && !is_stopped_) std::rethrow_exception(bug);
        };
        boost::asio::co_spawn(executor_, test(local.role == Role::primary, !local.sqlstate.empty()),
                              boost::asio::bind_cancellation_slot(cancel_.slot(), ended));
    }
    report(local, *view.host);
}

void ServiceCheck::stop() {
    is_stopped_ = true;
    if (is_running_) cancel_.emit(boost::asio::cancellation_type::terminal);
}

bool ServiceCheck::is_due(const View& view) {
    const auto& written = view.local_node()->written;
    if (const auto before = std::exchange(written_, written); before && written > before) written_at_ = view.at;
    if (is_running_ || is_stopped_) return false;

    const auto waited = view.at - tested_at_;
    if (errors_ > 0 && errors_ < errors_to_be_sure) return waited >= error_retry;
    if (waited < busy_period) return false;
    // A failing primary is replaced only by a standby that has just passed the test.
    const auto fails = [&](const Observation& node) {
        return node.role == Role::primary && failover::reports_fault(node.node, view, config_.policy);
    };
    const bool is_suspected = pending_since_ || std::ranges::any_of(view.nodes, fails);
    if (!is_suspected && view.at < postponed_until_) return false;

    const bool is_urgent = is_suspected || view.at < written_at_ + idle_after;
    if (is_urgent || view.local_node()->replay_age.value_or(idle_after) < idle_after) databases_due_at_ = view.at;
    return is_urgent || waited >= idle_period;
}

void ServiceCheck::report(Observation& local, LocalHost& host) const {
    if (!pending_since_) return;
    const auto waited = clock_.now() - *pending_since_;
    if (failure_.sqlstate == failover::cannot_connect_now) {
        if (waited < answer_patience) return;
        local.reach = Reach::rejecting;
        local.sqlstate = failover::waits_for_clients;
        local.message = "a smart shutdown is waiting for clients to disconnect";
    } else if (errors_ >= errors_to_be_sure) {
        host.service_fault = {*pending_since_, false, failure_.sqlstate, failure_.message};
        if (failure_.reach == Reach::accepting || !failover::is_system_error(failure_.sqlstate)) return;
        local.sqlstate = failure_.sqlstate;
        local.message = failure_.message;
    } else if (errors_ == 0 && waited >= answer_patience) {
        host.service_fault = {*pending_since_, true, "",
                              is_logged_in_ ? "a commit does not end" : "a new login gets no answer"};
        if (is_logged_in_) return;
        local.sqlstate = failover::login_unanswered;
        local.message =
            "no answer to a new login for " + output::duration(waited) + ", while sessions that are open go on";
    }
}

ServiceCheck::Task<void> ServiceCheck::test(bool is_primary, bool is_full) {
    const auto server = server_start_;
    const bool was_working = !pending_since_;
    if (was_working) {
        pending_since_ = clock_.now();
        is_logged_in_ = false;
    }
    postgres::Session session(executor_, resolver_);
    auto done = co_await log_in(session, is_full);
    is_logged_in_ = done.has_value();
    if (done && is_primary) done = co_await test_commit(session);
    if (done && (!was_working || clock_.now() >= databases_due_at_) && !(is_primary && has_progress_))
        done = co_await test_databases(session, is_primary ? 1 : most_databases);
    if (server != server_start_) co_return;

    tested_at_ = clock_.now();
    // An error that is no fault, such as a full server's, does not count towards the next one.
    const auto failure = done ? postgres::Failure{} : done.error();
    const bool was_excepted = errors_ > 0 && !failover::is_server_fault(failure_.sqlstate, failure_.message);
    if (was_excepted && failure.sqlstate != failure_.sqlstate) pending_since_ = tested_at_;
    if (done) pending_since_.reset();
    errors_ = done || is_unanswered(failure) ? 0 : errors_ + 1;
    failure_ = failure;
}

ServiceCheck::Task<postgres::Answer<void>> ServiceCheck::log_in(postgres::Session& session, bool is_full) {
    auto conninfo = config_.reach(*config_.find(*config_.local));
    conninfo.set("application_name", "pgcm login");
    if (is_full) conninfo.set("replication", "database");  // which takes none of max_connections
    auto opened = co_await session.connect(conninfo, answer_timeout);
    if (opened || opened.error().sqlstate.empty() ||
        !failover::is_server_fault(opened.error().sqlstate, opened.error().message))
        co_return opened;

    // If another database admits it, new clients are not shut out.
    conninfo.set("dbname", conninfo.get("dbname") == "postgres" ? "template1" : "postgres");
    const auto other = co_await session.connect(conninfo, answer_timeout);
    if (other) opened.error().reach = Reach::accepting;
    co_return opened;
}

// Only if clients try to write and none is seen to succeed: with archive_timeout, any commit costs a WAL segment.
ServiceCheck::Task<postgres::Answer<void>> ServiceCheck::test_commit(postgres::Session& session) {
    std::string sql{activity_sql};
    auto tables = co_await session.query(sql, answer_timeout);
    if (!tables) co_return std::unexpected(tables.error());
    const auto read = [&tables] {
        const auto& row = tables->back().rows.at(0);
        return Activity{row.at(0).value_or(""), row.at(1).value_or(""), row.at(2).value_or("")};
    };

    const auto now = read(), before = activity_.value_or(now);
    const bool has_waiting_writer = tables->back().rows.at(0).at(3) == "t";
    has_progress_ = now.completed_xid != before.completed_xid && now.flushed != before.flushed;
    const bool has_failed = failure_.reach != Reach::unknown;
    if (has_progress_ ? has_failed : has_waiting_writer || now.next_xid != before.next_xid) {
        // Nothing has been committed since the last test.
        if (!has_failed) pending_since_ = std::max<BootTime>(tested_at_, clock_.now() - 2s);
        std::string commit{commit_sql};
        tables = co_await session.query(std::move(commit), answer_timeout);
        if (tables) tables = co_await session.query(sql, answer_timeout);
        // The next test commits again only if this was a fault.
        if (!tables && !failover::is_server_fault(tables.error().sqlstate, tables.error().message)) activity_.reset();
        if (!tables) co_return std::unexpected(tables.error());
    }
    activity_ = read();
    co_return postgres::Answer<void>{};
}

// The application's database may be damaged while pgcm's is not. Only errors count: a lock can delay a login.
ServiceCheck::Task<postgres::Answer<void>> ServiceCheck::test_databases(postgres::Session& session, int most) {
    databases_due_at_ = clock_.now() + database_period;
    auto sql = std::string{busiest_databases_sql} + std::to_string(most);
    const auto tables = co_await session.query(std::move(sql), config_.policy.probe_timeout);
    if (!tables) co_return postgres::Answer<void>{};

    auto conninfo = config_.reach(*config_.find(*config_.local));
    conninfo.set("options", "-c local_preload_libraries=");  // or any owner of a database could cause a fault
    for (const auto& row : tables->back().rows) {
        conninfo.set("application_name", "pgcm login").set("dbname", row.at(0).value_or(""));
        const auto opened = co_await session.connect(conninfo, config_.policy.probe_timeout);
        if (opened) continue;

        const auto& [reach, sqlstate, message] = opened.error();
        if (sqlstate.empty()) break;
        if (failover::is_server_fault(sqlstate, message))
            co_return std::unexpected(postgres::Failure{Reach::accepting, sqlstate, message});
    }
    co_return postgres::Answer<void>{};
}

}  // namespace pgcm::monitor
