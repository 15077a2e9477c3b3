// What a probe reads from the server's data directory. Each is a statement of its own, because it needs a privilege.
#include <fmt/format.h>

#include <boost/lexical_cast/try_lexical_convert.hpp>

#include "model/agent_status.hpp"
#include "monitor/node_probe.hpp"

namespace pgcm::monitor {
namespace {

// This also finds a command that hangs. A new primary may have old files, but its promotion came with a reload.
constexpr std::string_view archive_stall_sql = R"(SELECT (1000 * extract(epoch FROM now() - greatest(min(modification),
    (SELECT greatest(last_archived_time, CASE WHEN last_failed_time IS NULL THEN pg_conf_load_time() END)
       FROM pg_stat_archiver))))::int8
  FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready' HAVING count(*) > 0)";
constexpr milliseconds archive_check_period = 10s;

constexpr std::string_view timer_run_sql = R"(SELECT (1000 * extract(epoch FROM now() - modification))::int8,
  encode(pg_read_binary_file('{0}', 0, 4096, true), 'escape') FROM pg_stat_file('{0}', true))";

std::optional<milliseconds> age_in(const std::vector<postgres::Table>& tables) {
    std::int64_t count = 0;
    if (tables.empty() || !boost::conversion::try_lexical_convert(tables.back().single().value_or(""), count))
        return {};
    return std::max(milliseconds{count}, 0ms);
}

}  // namespace

asio::awaitable<void> NodeProbe::find_archive_stall(Observation& seen, BootTime give_up_at) {
    const auto mode = settings_ ? settings_->archive_mode : "off";
    if (mode != "always" && (mode != "on" || seen.role != Role::primary)) {
        archive_stall_.reset();
        // The news of a promotion must not wait for this.
        archive_due_at_ = clock_.now() + archive_check_period;
        co_return;
    }
    if (clock_.now() >= archive_due_at_) {
        archive_due_at_ = clock_.now() + archive_check_period;
        const auto tables = co_await ask(std::string(archive_stall_sql), give_up_at);
        archive_stall_ = tables ? age_in(*tables) : std::nullopt;
    }
    seen.archive_stall = archive_stall_;
}

asio::awaitable<void> NodeProbe::find_timer_run(Observation& seen, BootTime give_up_at) {
    if (!target_.may_use_timer || !settings_ || !settings_->reads_files) co_return;
    if (has_session(seen, agent_session(seen.node))) co_return;

    auto sql = fmt::format(timer_run_sql, timer_run_file);
    const auto tables = co_await ask(std::move(sql), give_up_at);
    if (const auto age = tables ? age_in(*tables) : std::nullopt)
        seen.timer_run = TimerRun{*age, tables->back().rows.at(0).at(1).value_or("")};
}

}  // namespace pgcm::monitor
