#include "agent/archive_tracker.hpp"

#include <fmt/format.h>

#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/lexical_cast/try_lexical_convert.hpp>
#include <nlohmann/json.hpp>

#include "model/json_reader.hpp"
#include "node/child_call.hpp"
#include "node/local_node.hpp"
#include "node/state_store.hpp"

namespace pgcm::agent {
namespace {

constexpr milliseconds archive_step_interval = 1s, archive_retry_interval = 10s, gap_check_interval = 15s;
constexpr milliseconds backlog_budget = 20s, archiver_stuck_after = 5s, unblock_interval = 30s;

// A base backup leaves a history file with the name of its first segment, whichever tool has taken it.
constexpr std::string_view later_backup_sql = R"(SELECT FROM pg_catalog.pg_ls_waldir()
 WHERE CASE WHEN name LIKE '%.backup' AND name COLLATE "C" > '{}'
   THEN position('LABEL: {}' IN pg_catalog.pg_read_binary_file('pg_wal/' || name, 0, 4096, true)) = 0 END)";

}  // namespace

ArchiveTracker::ArchiveTracker(asio::any_io_executor executor, const config::Config& config, const Clock& clock,
                               postgres::Resolver& resolver, node::DiskWriter& disk, node::LoopPoster::Post post,
                               node::Log& log)
    : executor_(std::move(executor)), config_(config), clock_(clock), resolver_(resolver), disk_(disk), log_(log) {
    disk_.submit([this, path = node::archive_position_path(config_.state_dir), post = std::move(post)] {
        post([this, position = parse_archive_position(node::read_file(path).value_or(""))] { position_ = position; });
    });
}

void ArchiveTracker::observe(const View& view, bool is_operation_running) {
    const auto serving = primaries(view, cluster_system(view));
    if (!position_ || running_ || stopped_ || serving.size() != 1) return;
    const auto& primary = *serving.front();
    const bool is_local = primary.node == config_.local;
    if (!is_local) {
        backlog_error_.clear();
        visited_.reset();
        archived_at_refusal_.reset();
    }

    // An earlier probe does not show what the last step did. Without the history, the backlog is unknown.
    if (is_local && (is_operation_running || primary.asked_at < due_at_ || !primary.timeline || !primary.history))
        return;
    if (is_local && caught_up_on_ != primary.timeline)
        if (const auto begin = backlog_begin(*position_, primary)) return start(archive_backlog(primary, *begin));

    remember(position_after(*position_, primary, is_local, view.taken_at));
    if (auto sql = is_local ? archive_slot_sql(primary, position_->next, config_.policy) : ""; !sql.empty())
        return start(change_slot(std::move(sql)));
    if (is_local && primary.archive_stall >= archiver_stuck_after && view.at >= unblock_due_at_)
        return start(unblock_archiver());
    if (position_->gap && view.at >= gap_due_at_ && !is_operation_running) start(check_gap(primary.node));
}

void ArchiveTracker::start(Task task) {
    running_ = true;
    const auto ended = [this](const std::exception_ptr& bug) {
        running_ = false;
        if (bug && !stopped_) std::rethrow_exception(bug);
    };
    asio::co_spawn(executor_, std::move(task), asio::bind_cancellation_slot(cancel_.slot(), ended));
}

void ArchiveTracker::stop() {
    stopped_ = true;
    if (running_) cancel_.emit(asio::cancellation_type::terminal);
}

std::optional<Alert> ArchiveTracker::alert() const {
    const auto message = position_ && position_->gap ? gap_message(*position_->gap) : backlog_error_;
    if (message.empty()) return std::nullopt;
    return Alert{AlertCode::archive_gap, Severity::warning, config_.local, {{"message", message}}};
}

// Negative: unknown.
asio::awaitable<std::int64_t> ArchiveTracker::count_archived() {
    auto local = connection_to(*config_.local);
    const auto answer = co_await local.ask(
        "SELECT archived_count FROM pg_catalog.pg_stat_archiver WHERE (last_failed_time > last_archived_time) IS NOT "
        "TRUE");
    std::int64_t count = -1;
    if (answer && boost::conversion::try_lexical_convert(answer->single().value_or(""), count)) co_return count;
    co_return -1;
}

asio::awaitable<void> ArchiveTracker::archive_backlog(Observation primary, Lsn begin) {
    due_at_ = clock_.now() + archive_retry_interval;
    server::BacklogRequest request{*primary.timeline, visited_.value_or(begin)};
    if (archived_at_refusal_) {
        const auto count = co_await count_archived();
        if (count <= *archived_at_refusal_) co_return;
        request.trusts_refusals = true;
    }

    const auto timeout = config_.command_timeout;
    const auto work = [place = node::server_files(config_), request, timeout] {
        return server::archive_backlog(place, request, backlog_budget, timeout).transform([](const auto& result) {
            return nlohmann::json(result).dump(-1, ' ', true, nlohmann::json::error_handler_t::replace);
        });
    };
    const auto answer = co_await node::call_in_child(config_.server.run_as, work, backlog_budget + 3 * timeout);
    if (stopped_) co_return;
    if (!answer) {
        backlog_error_ = answer.error().what;
        co_return;
    }

    const auto result = read_json(*answer).get<server::BacklogResult>();
    record(result, primary, request.from, begin);
    const bool has_refusals = result.is_at_end && result.error.empty() && caught_up_on_ != primary.timeline;
    if (has_refusals && !archived_at_refusal_) archived_at_refusal_ = co_await count_archived();
    due_at_ = clock_.now() + (result.error.empty() ? 0ms : archive_retry_interval);
}

// `from` is where this call has begun, and `begin` is the first WAL that was unresolved before it.
void ArchiveTracker::record(const server::BacklogResult& result, const Observation& primary, Lsn from, Lsn begin) {
    const auto log_files = [this](node::Level level, std::string_view text, const std::vector<std::string>& names) {
        if (!names.empty())
            log_.say(level, "archive", std::string{text},
                     {{"files", std::ssize(names)}, {"first", names.front()}, {"last", names.back()}});
    };
    log_files(node::Level::info, "archived WAL that a former primary had left", result.archived);
    log_files(node::Level::info, "archive_command refuses only these files, so the archive has them", result.presumed);

    auto position = position_after(*position_, primary, true, clock_.wall());
    const bool is_contiguous = from == begin;
    position.next = is_contiguous ? result.resolved : begin;
    position.advanced_at = position_->advanced_at;
    if (!result.lost.empty()) {
        if (!position.gap) position.gap = ArchiveGap{result.lost.front(), {}, position_->advanced_at};
        position.gap->last = std::max(position.gap->last, result.lost.back());
    }
    remember(position);

    backlog_error_ = result.error;
    visited_ = result.is_at_end ? std::nullopt : std::optional{result.visited};
    if (result.is_at_end && result.error.empty() && position.next == result.visited) {
        caught_up_on_ = primary.timeline;
        archived_at_refusal_.reset();
    }
}

asio::awaitable<void> ArchiveTracker::change_slot(std::string sql) {
    auto local = connection_to(*config_.local);
    const auto done = co_await local.order("change the slot for the WAL archive on", std::move(sql));
    due_at_ = clock_.now() + (done ? archive_step_interval : archive_retry_interval);

    const auto error = done ? std::string{} : done.error().what;
    if (std::exchange(slot_error_, error) != error && !done && !stopped_)
        log_.say(node::Level::warning, "archive", error);
}

asio::awaitable<void> ArchiveTracker::unblock_archiver() {
    const auto skip = [place = node::server_files(config_), timeout = config_.command_timeout] {
        return server::skip_archived_duplicate(place, timeout);
    };
    const auto skipped = co_await node::call_in_child(config_.server.run_as, skip, 3 * config_.command_timeout);
    const bool has_skipped = skipped && !skipped->empty();
    unblock_due_at_ = clock_.now() + (has_skipped ? archive_step_interval : unblock_interval);
    if (has_skipped) log_.say(node::Level::info, "archive", *skipped + " is in the archive already; marked it as done");
}

// A former primary that returns archives its WAL in order, so the first and the last segment show that.
asio::awaitable<void> ArchiveTracker::check_gap(NodeName primary) {
    gap_due_at_ = clock_.now() + gap_check_interval;
    const auto gap = *position_->gap;
    auto connection = connection_to(primary);
    auto sql = fmt::format(later_backup_sql, gap.last, server::clone_label);
    const auto backups = co_await connection.ask(std::move(sql));

    if (!backups || backups->rows.empty()) {
        const auto check = [place = node::server_files(config_), gap,
                            timeout = config_.command_timeout]() -> Result<std::string> {
            if (server::is_in_archive(place, gap.last, timeout) && server::is_in_archive(place, gap.first, timeout))
                return "";
            return fail("the gap remains");
        };
        const auto is_closed = co_await node::call_in_child(config_.server.run_as, check, 3 * config_.command_timeout);
        if (!is_closed) co_return;
    }

    auto position = *position_;
    position.gap.reset();
    remember(position);
}

void ArchiveTracker::remember(const ArchivePosition& position) {
    if (std::exchange(position_, position) == position) return;
    // After a failure the file has an earlier position, which only repeats work.
    disk_.submit([path = node::archive_position_path(config_.state_dir), text = archive_position_document(position)] {
        (void)node::write_durably(path, text);
    });
}

server::ServerConnection ArchiveTracker::connection_to(const NodeName& node) {
    return {executor_, resolver_, config_.reach(*config_.find(node)), node.str(), 2 * config_.policy.probe_timeout};
}

}  // namespace pgcm::agent
