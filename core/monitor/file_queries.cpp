// What a probe reads from the server's data directory. Each is a statement of its own, because it may fail.
#include <fmt/format.h>

#include <boost/lexical_cast/try_lexical_convert.hpp>

#include "model/agent_status.hpp"
#include "model/wal_names.hpp"
#include "monitor/node_probe.hpp"
#include "postgres/timeline_history.hpp"

namespace pgcm::monitor {
namespace {

// This also finds a command that hangs. A new primary may have old files, but its promotion came with a reload.
// The current segment is read first: one that is completed meanwhile is then either that one, or listed as ready.
constexpr std::string_view archiver_sql = R"(SELECT stall, least(ready, current),
    pg_size_bytes(current_setting('wal_segment_size'))
  FROM (SELECT CASE WHEN NOT pg_is_in_recovery() THEN pg_walfile_name(pg_current_wal_lsn()) END AS current OFFSET 0) c,
  LATERAL (SELECT min(left(name, 24) COLLATE "C") FILTER (WHERE length(name) = 30 AND current IS NOT NULL) AS ready,
    CASE WHEN count(*) > 0 THEN (1000 * extract(epoch FROM now() - greatest(min(modification),
      (SELECT greatest(last_archived_time, CASE WHEN last_failed_time IS NULL THEN pg_conf_load_time() END)
         FROM pg_stat_archiver))))::int8 END AS stall
    FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready') r)";
constexpr milliseconds archive_check_period = 10s;

constexpr std::string_view timer_run_sql = R"(SELECT (1000 * extract(epoch FROM now() - modification))::int8,
  encode(pg_read_binary_file('{0}', 0, 4096, true), 'escape') FROM pg_stat_file('{0}', true))";

// The name of a restore point in it may have any encoding.
constexpr std::string_view history_file_sql = R"(SELECT encode(pg_read_binary_file(path, 0, size, true), 'escape')
  FROM CAST('pg_wal/{:08X}.history' AS text) path, pg_stat_file(path, true) WHERE size > 0)";

std::optional<milliseconds> age_in(const std::vector<postgres::Table>& tables) {
    std::int64_t count = 0;
    if (tables.empty() || !boost::conversion::try_lexical_convert(tables.back().single().value_or(""), count))
        return {};
    return std::max(milliseconds{count}, 0ms);
}

std::optional<Lsn> unarchived_in(const std::vector<postgres::Table>& tables) {
    if (tables.empty() || tables.back().rows.empty()) return {};
    const auto& row = tables.back().rows.front();
    std::uint64_t segment_bytes = 0;
    if (!boost::conversion::try_lexical_convert(row.at(2).value_or(""), segment_bytes)) return {};
    return segment_begin(row.at(1).value_or(""), segment_bytes);
}

}  // namespace

asio::awaitable<void> NodeProbe::check_archiver(Observation& seen, BootTime give_up_at) {
    const auto mode = settings_ ? settings_->archive_mode : "off";
    seen.archives = mode == "on";
    seen.unarchived.reset();
    if (mode != "always" && (mode != "on" || seen.role != Role::primary)) {
        archive_stall_.reset();
        unarchived_.reset();
        // The news of a promotion must not wait for this.
        archive_due_at_ = clock_.now() + archive_check_period;
        co_return;
    }
    if (clock_.now() >= archive_due_at_) {
        archive_due_at_ = clock_.now() + archive_check_period;
        const auto tables = co_await ask(std::string(archiver_sql), give_up_at);
        archive_stall_ = tables ? age_in(*tables) : std::nullopt;
        unarchived_ = tables ? unarchived_in(*tables) : std::nullopt;
    }
    seen.archive_stall = archive_stall_;
    if (seen.archives) seen.unarchived = unarchived_;
}

asio::awaitable<void> NodeProbe::find_timer_run(Observation& seen, BootTime give_up_at) {
    if (!target_.may_use_timer || !settings_ || !settings_->reads_files) co_return;
    if (has_session(seen, agent_session(seen.node))) co_return;

    auto sql = fmt::format(timer_run_sql, timer_run_file);
    const auto tables = co_await ask(std::move(sql), give_up_at);
    if (const auto age = tables ? age_in(*tables) : std::nullopt)
        seen.timer_run = TimerRun{*age, tables->back().rows.at(0).at(1).value_or("")};
}

// Saves a replication login from each agent just when a new primary awaits its first commit.
asio::awaitable<void> NodeProbe::read_history_file(Timeline timeline, BootTime give_up_at) {
    if (!settings_ || !settings_->reads_files) co_return;

    auto sql = fmt::format(history_file_sql, timeline.value);
    const auto tables = co_await ask(std::move(sql), give_up_at);
    const auto text = tables && !tables->empty() ? tables->back().single().value_or("") : "";
    if (!text.empty()) known_history_ = {timeline, postgres::read_history(text)};
}

asio::awaitable<void> NodeProbe::find_last_commit(Observation& seen, BootTime give_up_at) {
    std::string sql = R"(SELECT max(id) FROM txid_snapshot_xmax(txid_current_snapshot()) next,
  generate_series(next - 200, next - 1) id WHERE txid_status(id) = 'committed')";
    const auto tables = co_await ask(std::move(sql), give_up_at);
    if (tables && !tables->empty()) seen.last_commit = std::stoull(tables->back().single().value_or("0"));
}

}  // namespace pgcm::monitor
