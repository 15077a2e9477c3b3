#pragma once
// One node or witness under observation: a session that is kept open, and the latest look through it.
#include <bit>
#include <boost/asio/steady_timer.hpp>

#include "model/failover_delay.hpp"
#include "monitor/status_query.hpp"
#include "postgres/session.hpp"

namespace pgcm::monitor {

namespace asio = boost::asio;

struct Target {
    NodeName node;
    postgres::Conninfo conninfo;
    bool witness = false;           // asked for nothing but its vote, and never by a replication session
    std::optional<LeaseLock> lock;  // under quorum = "majority"
    std::string remark{};           // begins each statement, for those who look at pg_stat_activity
    bool local = false;             // the node of this host
    milliseconds agent_expiry = shortest_agent_expiry;
    milliseconds min_interval{0};  // between two probes of a server that is not the primary
    bool may_use_timer = false;    // its agent may be run by `watch --once`
    bool is_passive = false;       // without an upstream it may keep the commits that a takeover has lost
};

// How closely a primary on another host is watched between the looks.
struct Heartbeat {
    milliseconds every;  // after so long without a question a server that writes gets an empty statement
    // For each answer, those to looks included, in the place of the probe's own timeout. A server that has answered
    // late of late gets up to 3 s.
    milliseconds limit;
    std::optional<NodeName> standby{};  // is watched in the same way
    bool operator==(const Heartbeat&) const = default;
};

// How many of the last 20 looks were such.
class LastLooks {
  public:
    int add(bool such) {
        looks_ = ((looks_ << 1U) | (such ? 1U : 0U)) & 0xFFFFFU;
        return count();
    }
    int count() const { return std::popcount(looks_); }

  private:
    std::uint32_t looks_ = 0;
};

// A probe's session, and what it has read by further logins.
struct DetachedProbe {
    postgres::DetachedSession session;
    nanoseconds round_trip{0};
    std::optional<Inventory> inventory;
    BootTime inventory_due_at;
    std::optional<std::pair<Timeline, std::vector<TimelineSwitch>>> history;
};

class NodeProbe {
  public:
    NodeProbe(asio::any_io_executor executor, postgres::Resolver& resolver, const Clock& clock, Target target,
              milliseconds timeout);

    // Looks once, and never fails: what went wrong is the observation. It takes longer than the timeout only on a slow
    // network, where each statement gets a few of the measured round trips.
    asio::awaitable<void> observe(bool with_inventory);

    // Looks at each moment of `scans`, and at once after kick(), or when the server closes the session, sends a
    // notification (postgres/role_settings) or answers after all. Tells after each look whether anything but figures
    // changed. A primary that does not answer a heartbeat in time is `stalled` at once, and `looked` is called for
    // that, too. Runs until cancelled.
    asio::awaitable<void> watch(ScanSchedule scans, std::function<void(bool changed)> looked);
    // From the next question on.
    void beat(std::optional<Heartbeat> heartbeat) { heartbeat_ = heartbeat; }
    // Takes the inventory every `period`, by a session of its own, for it may be slow. Runs until cancelled.
    asio::awaitable<void> watch_inventory(milliseconds period);
    // Reads a primary's timeline history when watch() needs it and has not read the file. That takes a login, for
    // which the news of a promotion must not wait. Runs until cancelled.
    asio::awaitable<void> watch_history();
    // The stored membership, by the session of the last look. Not during watch(). Empty: none, or no answer.
    asio::awaitable<std::string> read_membership(milliseconds timeout);
    // The same during watch(), which calls `read` once, as soon as the server answers.
    void request_membership(std::function<void(const std::string&)> read);
    // For the next agent of this process. Both only while no coroutine runs.
    DetachedProbe detach();
    void attach(DetachedProbe detached);
    void watch_commits(bool wanted) { watches_commits_ = wanted; }
    void await_candidate(const std::optional<NodeName>& candidate);  // as Prober's
    void kick();
    void say(std::string remark) { target_.remark = std::move(remark); }

    const Observation& latest() const { return latest_; }
    // When the server last loaded its configuration, as it prints that; empty: unknown.
    std::string configuration_time() const { return settings_ ? settings_->loaded : ""; }
    // How much longer than usual a heartbeat may take, because of slow answers. Without an end if that is negligible.
    FailoverDelay added_patience() const;
    bool is_witness() const { return target_.witness; }
    // Whether the same server answered both: two addresses may lead to one.
    bool met_the_same_server(const NodeProbe& other) const;
    // latest(), as far as it is known when that answer was another node's.
    Observation without_answer(const NodeName& whose) const;

  private:
    asio::awaitable<postgres::Answer<void>> open(BootTime give_up_at);
    using Tables = std::vector<postgres::Table>;
    asio::awaitable<postgres::Answer<Tables>> ask(std::string sql, BootTime give_up_at);
    asio::awaitable<postgres::Answer<void>> ask_status(Observation& seen, BootTime give_up_at);
    asio::awaitable<void> look(Observation& seen, BootTime give_up_at);
    asio::awaitable<void> take_inventory(postgres::Session& session, BootTime give_up_at);
    void add_inventory(Observation& seen) const;
    asio::awaitable<bool> has_no_later_timeline(BootTime give_up_at);
    asio::awaitable<void> find_timeline(Observation& seen, BootTime give_up_at);
    asio::awaitable<void> find_history(Observation& seen, BootTime give_up_at);
    asio::awaitable<void> read_history(postgres::Session& session, Timeline timeline, BootTime give_up_at);
    asio::awaitable<void> read_history_file(Timeline timeline, BootTime give_up_at);
    asio::awaitable<void> find_hba_rules(Observation& seen, BootTime give_up_at);
    asio::awaitable<void> check_archiver(Observation& seen, BootTime give_up_at);
    asio::awaitable<void> find_last_commit(Observation& seen, BootTime give_up_at);
    asio::awaitable<void> find_timer_run(Observation& seen, BootTime give_up_at);
    // Its answer's second column, as IDENTIFY_SYSTEM and TIMELINE_HISTORY have it; may be empty.
    asio::awaitable<postgres::Answer<std::string>> replication_command(postgres::Session& session, std::string command,
                                                                       BootTime give_up_at);
    asio::awaitable<void> listen();
    asio::awaitable<void> read_requested_membership();
    asio::awaitable<postgres::Answer<Tables>> ask_between_looks(std::string sql);
    asio::awaitable<void> rest(ScanSchedule scans);
    asio::awaitable<void> space_notifications();
    asio::awaitable<void> spare_server();
    asio::awaitable<void> space_probes(milliseconds scan_period);
    bool is_bystander() const;
    bool is_watched_as(Role role) const;
    bool beats() const;
    milliseconds heartbeat_interval() const;
    milliseconds limit() const;
    void measure_round_trip(nanoseconds took);
    void miss(Observation& seen);
    void heard(BootTime asked_at);
    milliseconds left(BootTime give_up_at) const;
    Observation blank() const;

    const Clock& clock_;
    Target target_;
    const std::string status_sql_;
    milliseconds timeout_;
    postgres::Session session_;
    postgres::Session replication_;  // only for the moments that need it; closed again at once
    postgres::Session inventory_session_;
    asio::steady_timer tick_;
    postgres::Session history_session_;
    asio::steady_timer history_wanted_, history_read_;  // each is cancelled as a signal
    bool watches_history_ = false;
    std::optional<Timeline> wanted_history_;  // that watch_history() is to read, or reads
    bool history_forbidden_ = false;
    nanoseconds round_trip_{0};  // of this session
    BootTime sent_at_;           // its last statement
    bool watches_commits_ = false;
    bool kicked_ = false;
    bool listens_ = false;
    bool is_writing_ = true;   // its WAL grew between the last two probes
    std::string probed_with_;  // the last remark that was sent
    std::optional<NodeName> candidate_;
    BootTime postponed_at_;  // Target::min_interval begins again then
    std::optional<Heartbeat> heartbeat_;
    std::optional<BootTime> unanswered_since_;
    Role known_as_ = Role::unknown;  // in its last answer
    nanoseconds slowest_{0};         // answer, which counts for less and less
    BootTime slowest_at_;
    std::function<void(bool changed)> looked_;
    std::function<void(const std::string&)> membership_read_;  // empty: not requested
    BootTime rejecting_since_;
    BootTime spared_until_;  // no probe begins before
    BootTime notified_at_;   // when a notification last led to a look
    bool crowded_ = false;   // let in only as a replication session (FACTS.md 10)
    BootTime opened_at_;     // the session
    LastLooks late_, lossy_;
    bool reply_was_lost_ = false;     // during the present probe
    BootTime due_ = BootTime::max();  // when the next look was to begin
    Observation latest_;

    std::optional<Inventory> inventory_;
    std::string inventory_problem_;
    BootTime inventory_due_at_{};

    // what need not be asked again
    std::optional<ServerSettings> settings_;
    BootTime settings_at_;
    std::optional<BootTime> hba_read_for_;  // the value of settings_at_ then
    std::optional<std::vector<HbaDigest>> hba_rules_;
    BootTime archive_due_at_{};
    std::optional<milliseconds> archive_stall_;
    std::optional<Lsn> unarchived_;
    struct KnownTimeline {
        std::optional<Lsn> received, replayed;
        Timeline timeline;
    };
    std::optional<KnownTimeline> known_timeline_;
    std::optional<Timeline> streamed_;  // the last received_tli seen
    std::optional<std::pair<Timeline, std::vector<TimelineSwitch>>> known_history_;
};

}  // namespace pgcm::monitor
