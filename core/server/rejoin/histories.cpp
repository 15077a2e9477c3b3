// What the local data directory and the primary have of one history.
#include <fmt/format.h>

#include <algorithm>
#include <limits>

#include "failover/repair.hpp"
#include "postgres/role_settings.hpp"
#include "postgres/timeline_history.hpp"
#include "server/rejoin/rejoin.hpp"
#include "server/rejoin/target_timeline.hpp"

namespace pgcm::server {

std::string Rejoin::diagnostics() const {
    if (!visible()) return "no local data directory";
    const auto& host = survey_.host;
    const auto yes = [](bool is) { return is ? "yes" : "no"; };
    const auto ours = survey_.timeline ? to_string(*survey_.timeline) : "unknown";
    std::string text = "a pg_rewind or clone was interrupted";
    if (!host.rewinding) {
        const auto state = host.process == Process::running ? "running" : host.cluster_state.value_or("unknown");
        text = fmt::format("here: timeline {}, {}", ours, state);
        if (survey_.wal_tail) text += ", WAL up to " + to_string(survey_.wal_tail->end);
    }
    text += fmt::format("; there: timeline {}", to_string(*facts_.timeline));
    if (facts_.lsn) text += ", at " + to_string(*facts_.lsn);
    std::string history, fork;
    for (const auto& [timeline, end] : history_) {
        history += fmt::format("{}{} until {}", history.empty() ? "" : ", ", to_string(timeline), to_string(end));
        if (timeline == survey_.timeline) fork = "; its history forks off at " + to_string(end);
    }
    if (!history.empty()) text += fmt::format(" ({}){}", history, fork);
    if (!mark_.empty()) text += "; its promotion: " + mark_;
    text += fmt::format("; wal_log_hints or checksums: {}, full_page_writes: {}, restore_command: {}",
                        yes(survey_.traces_changes), yes(survey_.full_page_writes), yes(survey_.restore_command));
    if (survey_.free_bytes) text += fmt::format("; free for a clone: {} bytes", *survey_.free_bytes);
    return text;
}

asio::awaitable<void> Rejoin::read_history() {
    const auto file = co_await fetch_history(site_, primary_, *facts_.timeline);
    history_file_ = file.value_or("");
    history_ = postgres::read_history(history_file_);
}

// Why a new upstream alone would not do; empty when it does. The primary has the very bytes with which the local
// server ended its WAL: then all of that WAL is a part of the primary's, and it still has what comes after, too.
asio::awaitable<std::string> Rejoin::against_reattaching() {
    if (!visible()) co_return "there is no data directory";
    if (survey_.host.rewinding) co_return "an earlier pg_rewind or clone was interrupted";
    if (survey_.host.process != Process::stopped) co_return "the local server runs";
    const auto& tail = survey_.wal_tail;
    if (!tail) co_return "the local server was not shut down cleanly as a primary";
    if (survey_.timeline && *survey_.timeline != tail->timeline)
        co_return fmt::format("it has WAL of timeline {}, too", to_string(*survey_.timeline));
    postgres::Session session{executor_, site_.resolver};
    const auto conninfo = for_replication(request_.upstream);
    if (const auto opened = co_await session.connect(conninfo, site_.command_timeout); !opened)
        co_return opened.error().message;
    const auto theirs =
        co_await session.read_wal(tail->timeline, tail->begin, tail->bytes.size(), site_.command_timeout);
    if (!theirs) co_return theirs.error().message;
    if (*theirs == tail->bytes) co_return "";
    co_return fmt::format("its WAL of timeline {} up to {} is not in the primary's history", to_string(tail->timeline),
                          to_string(tail->end));
}

// Where pg_rewind takes the two histories to part: it compares the numbers of timelines and where they began.
std::optional<WalEnd> Rejoin::fork_by_numbers() const {
    if (!survey_.timeline || !facts_.lsn || survey_.wal_segment_bytes == 0) return std::nullopt;
    auto ours = survey_.history, theirs = history_;
    ours.push_back({*survey_.timeline, Lsn{std::numeric_limits<std::uint64_t>::max()}});
    theirs.push_back({*facts_.timeline, *facts_.lsn});
    std::optional<WalEnd> fork;
    for (std::size_t i = 0; i < std::min(ours.size(), theirs.size()); ++i) {
        const bool same_begin = i == 0 || ours[i - 1].end == theirs[i - 1].end;
        if (ours[i].timeline != theirs[i].timeline || !same_begin) break;
        fork = WalEnd{ours[i].timeline, std::min(ours[i].end, theirs[i].end), survey_.wal_segment_bytes};
    }
    return fork;
}

// pg_rewind would succeed, and the server would then wait for that WAL in vain.
Done Rejoin::check_wal_after_fork() {
    const auto fork = fork_by_numbers();
    if (!fork || survey_.restore_command) co_return Result<void>{};

    const auto later = std::ranges::upper_bound(history_, fork->timeline, {}, &TimelineSwitch::timeline);
    const auto timeline = later == history_.end() ? *facts_.timeline : later->timeline;
    const WalEnd first_byte{timeline, Lsn{fork->lsn.value + 1}, fork->segment_bytes};

    constexpr std::string_view undefined_file = "58P01";
    const auto read = co_await read_wal(site_, request_.upstream, first_byte, fork->lsn);
    if (read || read.error().sqlstate != undefined_file) co_return Result<void>{};
    co_return fail(primary_.called() + " has already removed the WAL after the fork point " + to_string(fork->lsn));
}

// Why they parted earlier than pg_rewind would see; empty when they did not, or when the WAL to tell it by is gone:
// then pg_rewind itself, or the start after it, fails for want of it.
asio::awaitable<std::string> Rejoin::against_the_fork() {
    const auto fork = fork_by_numbers();
    if (!fork || !visible()) co_return "";
    const bool same_number = survey_.timeline == facts_.timeline;
    if (same_number && fork->timeline != survey_.timeline) reused_timeline_ = survey_.timeline;
    if (const auto kept = co_await check_wal_after_fork(); !kept) co_return kept.error().what;

    const auto is_same = co_await has_same_wal_before(*fork);
    if (is_same.value_or(true)) co_return "";
    if (same_number) reused_timeline_ = survey_.timeline;
    co_return fmt::format("the servers diverged before {}, which pg_rewind cannot detect: both have a timeline {}",
                          to_string(fork->lsn), to_string(fork->timeline));
}

// Empty: one of the two servers no longer has that WAL.
asio::awaitable<std::optional<bool>> Rejoin::has_same_wal_before(WalEnd end) {
    const std::vector<Timeline> timelines{*survey_.timeline, end.timeline};
    for (const auto from : end.beginnings()) {
        const auto here = co_await data().read_wal(timelines, end.segment_bytes, from, end.lsn.value - from.value);
        if (!here || here->empty()) continue;
        const auto there = co_await read_wal(site_, request_.upstream, end, from);
        if (there) co_return *there == *here;
    }
    co_return std::nullopt;
}

// Two standbys that are promoted at one position begin timelines with the same number and history file. They have the
// same WAL before that position, and their first records differ in the time of the promotion.
asio::awaitable<std::optional<TimelineSwitch>> Rejoin::fork_of_two_promotions() {
    const auto by_numbers = fork_by_numbers();
    const bool is_one_timeline =
        by_numbers && by_numbers->timeline == survey_.timeline && by_numbers->timeline == facts_.timeline;
    if (!is_one_timeline || history_.empty()) co_return std::nullopt;

    constexpr std::uint64_t first_record_bytes = 96;  // with a page header in between
    const auto fork = history_.back();
    const WalEnd before{fork.timeline, fork.end, survey_.wal_segment_bytes};
    const WalEnd after{*facts_.timeline, std::min(Lsn{fork.end.value + first_record_bytes}, by_numbers->lsn),
                       survey_.wal_segment_bytes};
    const auto is_same_after = co_await has_same_wal_before(after);
    if (is_same_after.value_or(true)) co_return std::nullopt;
    const auto is_same_before = co_await has_same_wal_before(before);
    if (!is_same_before.value_or(false)) co_return std::nullopt;
    co_return fork;
}

// The server is stopped by now, so the survey shows every timeline that it has received.
Done Rejoin::mark_unusable(std::string why) {
    if (auto surveyed = co_await survey_again(); !surveyed) co_return surveyed;

    if (request_.rebuild_lock && !turn_) (void)co_await await_turn(false);

    auto limit = survey_.host.acknowledged;  // of an earlier attempt, which saw the data
    const auto source = postgres::parse_mark(mark_);
    if (request_.notes_acknowledged && !survey_.host.rewinding && source && survey_.timeline)
        limit = failover::acknowledged_limit(
            *source, history_,
            {*survey_.timeline, request_.wal_term, reused_timeline_ == source->timeline, survey_.history});

    if (limit) why += std::string{acknowledged_line} + to_string(*limit);
    co_return co_await data().mark_rewinding(std::move(why));
}

}  // namespace pgcm::server
