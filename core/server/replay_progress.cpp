#include "server/replay_progress.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "os/process_tree.hpp"

namespace pgcm::server {
namespace {

// A failing restore_command may be called for ever, so activity alone extends a wait by at most this factor.
constexpr int max_timeouts_without_replay = 10;

// Changes when the process or a descendant does I/O, starts or ends.
std::string activity_below(int root) {
    constexpr std::size_t max_processes = 64;
    std::string activity;
    std::vector<int> tree{root};
    for (std::size_t i = 0; i < std::min(tree.size(), max_processes); ++i) {
        activity += fmt::format("{}:{} ", tree[i], io_bytes(tree[i]));
        const auto children = child_processes(tree[i]);
        tree.insert(tree.end(), children.begin(), children.end());
    }
    return activity;
}

}  // namespace

asio::awaitable<Result<ReplayState>> read_replay_state(Site& site, ServerConnection& local) {
    const auto table = co_await local.get(
        "read the replay position of",
        "SELECT pg_last_wal_replay_lsn(), pg_last_wal_receive_lsn(), max(pid),"
        " bool_or(wait_event IN ('RecoveryRetrieveRetryInterval', 'RecoveryWalStream', 'RecoveryWalAll'))"
        " FROM pg_stat_activity WHERE backend_type = 'startup'");
    if (!table) co_return fail(table.error());
    const auto& row = table->rows.at(0);

    ReplayState state;
    state.replayed = parse_lsn(row.at(0).value_or("")).value_or(Lsn{});
    state.received = parse_lsn(row.at(1).value_or("")).value_or(Lsn{});
    state.waits_for_wal = row.at(3) == "t";
    if (const int pid = std::stoi(row.at(2).value_or("0")); is_server_process(pid, site.server.data().directory())) {
        state.startup_pid = pid;
        if (const auto children = child_processes(pid); !children.empty()) state.restore_pid = children.back();
    }
    co_return state;
}

ReplayProgress::ReplayProgress(Site& site, ServerConnection& local, milliseconds timeout)
    : site_(site),
      local_(local),
      clock_(site.server.data().clock()),
      timeout_(timeout),
      replay_(clock_, max_timeouts_without_replay * timeout),
      activity_(clock_, timeout),
      updated_at_(clock_.now()) {}

asio::awaitable<void> ReplayProgress::update() {
    const auto elapsed = clock_.now() - updated_at_;
    if (elapsed < 200ms) co_return;
    updated_at_ += elapsed;

    const auto state = co_await read_replay_state(site_, local_);
    if (!state) co_return;
    const auto position = to_string(state->replayed);
    replay_.observe(position);
    activity_.observe(state->startup_pid == 0 ? position : position + activity_below(state->startup_pid));
    restoring_ = state->restore_pid != 0;
    if (state->waits_for_wal) idle_ += std::min<nanoseconds>(elapsed, 1s);  // the caller may have been busy
}

bool ReplayProgress::stalled() const {
    const bool restore_has_time = restoring_ && activity_.stalled_for() < site_.command_timeout;
    return idle_ >= timeout_ || replay_.expired() || (activity_.expired() && !restore_has_time);
}

}  // namespace pgcm::server
