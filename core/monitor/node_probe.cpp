#include "monitor/node_probe.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/experimental/awaitable_operators.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <charconv>

#include "model/view.hpp"
#include "postgres/role_settings.hpp"
#include "postgres/timeline_history.hpp"

namespace pgcm::monitor {
namespace {

// Sizes of many databases on a slow disk take their time; nothing waits for them.
constexpr milliseconds inventory_timeout = 30s;
constexpr milliseconds inventory_retry = 5s;
constexpr milliseconds full_server_retry = 5s;
constexpr nanoseconds slow_answer_half_life = 5min;
// A reload of the configuration tells itself. What the role was granted since does not.
constexpr milliseconds settings_last = 60s;
// A GRANT needs no reload, and promises are not used until the agent has seen it.
constexpr milliseconds incomplete_settings_last = 5s;
constexpr milliseconds inventory_patience = 5s;  // of somebody who waits for it
// Anybody who may log in may NOTIFY, and as often as they like.
constexpr milliseconds between_notifications = 100ms;
// A statement gets at least so many round trips, even if those before it have used up the probe's timeout.
constexpr int round_trips_per_statement = 3;
constexpr int round_trips_per_login = 6;          // with SCRAM
constexpr milliseconds history_patience = 100ms;  // of a probe for watch_history(); enough on a local network

// A late answer, a full disk or a lack of WAL senders tells nothing of a privilege.
bool is_forbidden(const postgres::Answer<std::string>& answer) {
    constexpr std::string_view invalid_authorization = "28", insufficient_privilege = "42501";
    if (answer) return false;
    const auto& sqlstate = answer.error().sqlstate;
    return sqlstate.starts_with(invalid_authorization) || sqlstate == insufficient_privilege;
}

// A lost reply is retransmitted by the server's host, so no local counter shows it. It arrives a retransmission timeout
// later than the round trip and the server's own time explain.
bool was_retransmitted(milliseconds reply_delay, std::string_view execution_ms, nanoseconds round_trip) {
    constexpr auto shortest_timeout = 180ms;  // Linux has 200 ms; round_trip includes some time of the server
    milliseconds::rep executed = 0;
    std::from_chars(execution_ms.data(), execution_ms.data() + execution_ms.size(), executed);
    return reply_delay - milliseconds{executed} >= round_trip + shortest_timeout;
}

// A primary that stops for a switchover is left alone for this long: rejected logins would delay its shutdown, and no
// agent waits for a probe to show the end of that.
constexpr milliseconds switchover_pause = 250ms;

bool stops_for_switchover(const Observation& before, const Observation& now) {
    const bool was_asked =
        accepts_as(Role::primary, before) && before.switchover && before.switchover->declined.empty();
    return was_asked && (now.reach == Reach::rejecting || now.reach == Reach::refused);
}

}  // namespace

NodeProbe::NodeProbe(asio::any_io_executor executor, postgres::Resolver& resolver, const Clock& clock, Target target,
                     milliseconds timeout)
    : clock_(clock),
      target_(std::move(target)),
      status_sql_(target_.witness ? witness_sql(target_.lock) : status_sql(target_.lock, target_.agent_expiry)),
      timeout_(timeout),
      session_(executor, resolver),
      replication_(executor, resolver),
      inventory_session_(executor, resolver),
      tick_(executor),
      history_session_(executor, resolver),
      history_wanted_(executor, asio::steady_timer::time_point::max()),
      history_read_(executor) {
    latest_ = blank();
}

Observation NodeProbe::blank() const {
    Observation seen;
    seen.node = target_.node;
    const auto addresses = target_.conninfo.addresses();
    seen.host = addresses.front().host;
    seen.port = addresses.front().port;
    seen.last_contact = latest_.last_contact;
    return seen;
}

bool NodeProbe::met_the_same_server(const NodeProbe& other) const {
    const bool both = latest_.reach == Reach::accepting && other.latest_.reach == Reach::accepting;
    return both && settings_ && other.settings_ && !settings_->server.empty() &&
           settings_->server == other.settings_->server;
}

Observation NodeProbe::without_answer(const NodeName& whose) const {
    auto seen = blank();
    seen.last_contact.reset();
    seen.asked_at = latest_.asked_at;
    seen.took = latest_.took;
    seen.reach = Reach::unresolved;
    seen.message =
        fmt::format("its address {}:{} leads to the server of {}: correct its conninfo or the name resolution",
                    seen.host, seen.port, whose.str());
    return seen;
}

milliseconds NodeProbe::left(BootTime give_up_at) const {
    return std::max(to_ms(give_up_at - clock_.now()), milliseconds{1});
}

asio::awaitable<postgres::Answer<void>> NodeProbe::open(BootTime give_up_at) {
    // Another server may answer now, or the same one with another past.
    settings_.reset();
    known_timeline_.reset();
    streamed_.reset();
    listens_ = false;
    const auto began = clock_.now();
    opened_at_ = began;
    auto opened = co_await session_.connect(target_.conninfo, left(give_up_at), postgres::Delay::waits);
    round_trip_ = (clock_.now() - began) / round_trips_per_login;
    crowded_ = !target_.witness && !opened && opened.error().sqlstate == postgres::too_many_connections;
    if (!crowded_) co_return opened;
    auto conninfo = postgres::Conninfo{target_.conninfo}.set("replication", "database");
    const auto aside = co_await session_.connect(std::move(conninfo), left(give_up_at));
    if (aside && replication_takes_status(session_.server_version())) co_return aside;
    session_.close();
    co_return opened;
}

asio::awaitable<postgres::Answer<NodeProbe::Tables>> NodeProbe::ask(std::string sql, BootTime give_up_at) {
    if (!target_.remark.empty()) sql.insert(0, "/* " + target_.remark + " */ ");
    sent_at_ = clock_.now();
    give_up_at = std::max(give_up_at, sent_at_ + round_trips_per_statement * round_trip_);
    auto answer = co_await session_.query(std::move(sql), left(give_up_at), postgres::Delay::waits);
    if (answer) measure_round_trip(clock_.now() - sent_at_);
    co_return answer;
}

// Follows a faster answer at once, and slower ones gradually: a single one is more likely that of a busy server.
void NodeProbe::measure_round_trip(nanoseconds took) {
    round_trip_ = std::min({took, round_trip_ + (took - round_trip_) / 64, nanoseconds{timeout_} / 2});
}

asio::awaitable<postgres::Answer<void>> NodeProbe::ask_status(Observation& seen, BootTime give_up_at) {
    const auto nonsense = [this](std::string what) {
        session_.close();
        return std::unexpected(postgres::Failure{Reach::rejecting, {}, std::move(what)});
    };
    const auto lifetime = settings_ && !settings_->seen.missing.empty() ? incomplete_settings_last : settings_last;
    bool anew = !settings_ || clock_.now() - settings_at_ >= lifetime;
    std::string status;
    BootTime answered_at;
    for (bool asks = true; asks;) {
        auto sql = settings_ ? session_.planned_once(status_sql_) : status_sql_;
        if (anew) sql.insert(0, settings_sql(target_.witness) + ";");
        const auto answer = co_await ask(std::move(sql), give_up_at);
        if (!answer) co_return std::unexpected(answer.error());
        answered_at = clock_.now();
        if (answer->empty() || answer->back().rows.size() != 1 || answer->back().rows[0].size() != 3)
            co_return nonsense("unexpected result of the status query");
        if (anew) {
            auto read = read_settings(answer->front().single().value_or(""));
            if (!read) co_return nonsense(read.error().what);
            settings_ = std::move(*read);
            settings_at_ = answered_at;
        }
        // Settings that came later than the rest would lie: a standby that streamed until it was detached has more WAL
        // than was seen before. So both are asked for at once.
        const auto& row = answer->back().rows[0];
        asks = !anew && row[0] != settings_->loaded;
        anew = true;
        status = row[1].value_or("");
        if (was_retransmitted(session_.reply_delay(), row[2].value_or(""), round_trip_)) reply_was_lost_ = true;
    }
    const auto half_way = (answered_at - seen.asked_at) / 2;
    const auto wall = clock_.wall() - std::chrono::duration_cast<std::chrono::microseconds>(half_way);
    seen.server_version = session_.server_version();
    const auto read = target_.witness ? read_witness(status, *settings_, wall, seen, target_.lock)
                                      : read_status(status, *settings_, wall, seen, target_.lock);
    if (!read) co_return nonsense(read.error().what);
    co_return postgres::Answer<void>{};
}

asio::awaitable<void> NodeProbe::look(Observation& seen, BootTime give_up_at) {
    // A session from before may have died with its server: then the server is looked for once more.
    for (const bool reused : {session_.connected(), false}) {
        postgres::Answer<void> done;
        if (!session_.connected()) done = co_await open(give_up_at);
        if (done) done = co_await ask_status(seen, give_up_at);
        if (done) {
            seen.reach = Reach::accepting;
            if (!crowded_) co_return;
            // There may be room again, and a standby may need this WAL sender.
            if (seen.sqlstate.empty() && clock_.now() >= opened_at_ + full_server_retry) session_.close();
            seen.sqlstate = postgres::too_many_connections;
            seen.message = "all connection slots are taken; seen through a replication session";
            co_return;
        }
        const auto& failure = done.error();
        seen.reach = failure.reach == Reach::accepting ? Reach::rejecting : failure.reach;
        seen.sqlstate = failure.sqlstate;
        seen.message = failure.message;
        if (!reused || failure.reach != Reach::refused) co_return;
    }
}

asio::awaitable<postgres::Answer<std::string>> NodeProbe::replication_command(postgres::Session& session,
                                                                              std::string command,
                                                                              BootTime give_up_at) {
    auto conninfo = target_.conninfo;
    conninfo.set("replication", "database");
    const auto opened = co_await session.connect(std::move(conninfo), left(give_up_at), postgres::Delay::waits);
    if (!opened) co_return std::unexpected(opened.error());
    give_up_at = std::max(give_up_at, clock_.now() + round_trips_per_statement * round_trip_);
    const auto tables = co_await session.query(std::move(command), left(give_up_at));
    session.close();
    if (!tables) co_return std::unexpected(tables.error());
    const bool told = !tables->empty() && !tables->front().rows.empty() && tables->front().rows[0].size() > 1;
    co_return told ? tables->front().rows[0][1].value_or("") : std::string{};
}

// Than the last one that it was seen to stream. A server replays only from pg_wal, where the name of each segment and
// history file begins with its timeline.
asio::awaitable<bool> NodeProbe::has_no_later_timeline(BootTime give_up_at) {
    if (!streamed_) co_return false;

    std::string sql = R"(SELECT CASE WHEN has_function_privilege('pg_ls_waldir()', 'EXECUTE') THEN
  (SELECT max(left(name, 8) COLLATE "C") FROM pg_ls_waldir() WHERE name ~ '^[0-9A-F]{8}') END)";
    const auto tables = co_await ask(std::move(sql), give_up_at);
    co_return tables && !tables->empty() && tables->back().single() == fmt::format("{:08X}", streamed_->value);
}

// SQL alone does not tell a standby's timeline while nothing streams; IDENTIFY_SYSTEM does (FACTS.md 25).
asio::awaitable<void> NodeProbe::find_timeline(Observation& seen, BootTime give_up_at) {
    if (seen.wal_receiver && seen.wal_receiver->timeline) {
        streamed_ = seen.timeline = seen.wal_receiver->timeline;
        co_return;
    }
    if (!known_timeline_ || known_timeline_->received != seen.received || known_timeline_->replayed != seen.replayed) {
        // A login from every agent to every standby would delay each election.
        const bool unchanged = co_await has_no_later_timeline(give_up_at);
        if (unchanged) {
            known_timeline_ = KnownTimeline{seen.received, seen.replayed, *streamed_};
            seen.timeline = streamed_;
            co_return;
        }
        const auto told = co_await replication_command(replication_, "IDENTIFY_SYSTEM", give_up_at);
        if (!told || told->empty()) {
            seen.timeline = streamed_;
            if (!streamed_ && is_forbidden(told)) seen.missing.push_back({"timeline", "REPLICATION"});
            co_return;
        }
        const auto replayed = Timeline{static_cast<std::uint32_t>(std::stoul(*told))};
        known_timeline_ = KnownTimeline{seen.received, seen.replayed, replayed};
    }
    // It tells the timeline that is replayed; what was received may be of a later one.
    seen.timeline = std::max(known_timeline_->timeline, streamed_.value_or(Timeline{}));
}

asio::awaitable<void> NodeProbe::read_history(postgres::Session& session, Timeline timeline, BootTime give_up_at) {
    std::string command = "TIMELINE_HISTORY " + to_string(timeline);
    const auto told = co_await replication_command(session, std::move(command), give_up_at);
    history_forbidden_ = is_forbidden(told);
    if (told && !told->empty()) known_history_ = {timeline, postgres::read_history(*told)};
}

asio::awaitable<void> NodeProbe::find_history(Observation& seen, BootTime give_up_at) {
    if (!seen.timeline) co_return;
    const auto is_known = [&] { return known_history_ && known_history_->first == *seen.timeline; };
    if (*seen.timeline <= Timeline{1}) known_history_ = {*seen.timeline, {}};
    // On a slow network, the news of a promotion must not wait for another round trip.
    const bool has_time = !watches_history_ || round_trip_ < history_patience;
    if (!is_known() && has_time) co_await read_history_file(*seen.timeline, give_up_at);

    if (!is_known() && !watches_history_) {
        co_await read_history(replication_, *seen.timeline, give_up_at);
    } else if (!is_known() && !wanted_history_) {
        wanted_history_ = seen.timeline;
        history_wanted_.cancel();
        history_read_.expires_after(history_patience);
        boost::system::error_code ignored;
        co_await history_read_.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
    }

    if (is_known())
        seen.history = known_history_->second;
    else if (history_forbidden_)
        seen.missing.push_back({"history", "REPLICATION"});
}

asio::awaitable<void> NodeProbe::watch_history() {
    watches_history_ = true;
    for (;;) {
        boost::system::error_code ignored;
        if (!wanted_history_) co_await history_wanted_.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
        if (!wanted_history_) continue;

        const auto timeline = *wanted_history_;
        co_await read_history(history_session_, timeline, clock_.now() + timeout_);
        wanted_history_.reset();
        const bool was_awaited = history_read_.cancel() > 0;
        if (!was_awaited && known_history_ && known_history_->first == timeline) kick();
    }
}

// The size of the databases may take too long, which must not hide the slots or a wraparound.
asio::awaitable<void> NodeProbe::take_inventory(postgres::Session& session, BootTime give_up_at) {
    auto latest = inventory_;
    std::string problem;
    for (const auto size : {DatabaseSize::omitted, DatabaseSize::measured}) {
        const auto tables = co_await session.query(inventory_sql(session.server_version(), size), left(give_up_at));
        if (!tables) {
            problem = tables.error().message;
            break;
        }
        const auto text = tables->empty() ? std::string{} : tables->back().single().value_or("");
        auto inventory = read_inventory(text, clock_.now());
        if (!inventory) {
            problem = inventory.error().what;
            break;
        }
        if (size == DatabaseSize::omitted && latest) inventory->database_bytes = latest->database_bytes;
        latest = std::move(*inventory);
    }
    inventory_ = std::move(latest);
    inventory_problem_ = std::move(problem);
}

void NodeProbe::add_inventory(Observation& seen) const {
    seen.inventory = inventory_;
    if (!inventory_problem_.empty()) seen.missing.push_back({"inventory", inventory_problem_});
    if (!inventory_) return;
    if (!inventory_->database_bytes && inventory_problem_.empty())
        seen.missing.push_back({"database_bytes", "pg_monitor"});
    if (!inventory_->wal_bytes) seen.missing.push_back({"wal_bytes", "pg_monitor"});
}

asio::awaitable<void> NodeProbe::observe(bool with_inventory) {
    auto seen = blank();
    seen.asked_at = clock_.now();
    const auto give_up_at = seen.asked_at + limit();
    const bool had_session = session_.connected();  // a login takes longer than an answer
    const auto resent = session_.resent();
    reply_was_lost_ = false;
    co_await look(seen, give_up_at);
    if (seen.reach == Reach::stalled && beats()) miss(seen);
    // Of a server that has led only since: what kept its answer back was the network of this node, or its own.
    const bool answers = seen.reach == Reach::accepting || seen.reach == Reach::rejecting;
    const auto before = seen.reach == Reach::accepting ? std::exchange(known_as_, seen.role) : known_as_;
    if (before != known_as_ || !is_watched_as(known_as_))
        slowest_ = {}, unanswered_since_.reset();
    else if (had_session && answers)
        heard(std::max(seen.asked_at, sent_at_));  // a probe may take several statements
    if (seen.reach == Reach::accepting) {
        seen.last_contact = clock_.now();
        seen.round_trip = to_ms(round_trip_);
    }
    if (seen.reach == Reach::accepting && !target_.witness) {
        if (seen.role == Role::standby) co_await find_timeline(seen, give_up_at);
        const bool may_keep_commits = target_.is_passive && seen.detached;
        if (seen.role == Role::primary || may_keep_commits)
            co_await find_history(seen, give_up_at);
        else
            known_history_.reset();  // after a rewind, the same number may be that of another timeline
        co_await find_hba_rules(seen, give_up_at);
        co_await check_archiver(seen, give_up_at);
        co_await find_timer_run(seen, give_up_at);
        if (watches_commits_) co_await find_last_commit(seen, give_up_at);
        // watch_inventory() does that for an agent.
        const bool must_warn = !looked_ && seen.role == Role::primary && settings_ && settings_->nears_wraparound;
        if ((with_inventory || must_warn) && session_.connected())
            co_await take_inventory(session_, clock_.now() + std::max(timeout_, inventory_patience));
        add_inventory(seen);
    }
    // A statement may have run for long before its commit began to wait.
    if (seen.commit_wait && latest_.reach == Reach::accepting)
        seen.commit_wait = std::min(
            *seen.commit_wait, latest_.commit_wait.value_or(milliseconds{0}) + to_ms(seen.asked_at - latest_.asked_at));
    seen.took = clock_.now() - seen.asked_at;
    // Of a host that stands still now and then, the agent itself comes too late.
    if (seen.reach == Reach::accepting || seen.reach == Reach::stalled)
        seen.late = late_.add(clock_.now() - std::min(seen.asked_at, due_) >= timeout_ / 2);
    // A reply that is still missing may be lost or only slow, so that probe does not count either way.
    const bool lost_packet = session_.resent() > resent || session_.resends() || reply_was_lost_;
    seen.lossy = lost_packet || seen.reach != Reach::stalled ? lossy_.add(lost_packet) : lossy_.count();
    if (latest_.reach != Reach::rejecting) rejecting_since_ = seen.asked_at;
    latest_ = std::move(seen);
}

bool NodeProbe::is_watched_as(Role role) const {
    return role == Role::primary || (heartbeat_ && heartbeat_->standby == target_.node);
}

bool NodeProbe::beats() const {
    return heartbeat_ && !target_.witness && !target_.local && latest_.reach == Reach::accepting &&
           is_watched_as(latest_.role);
}

milliseconds NodeProbe::limit() const {
    if (!beats()) return timeout_;
    constexpr milliseconds longest = 3s;
    const auto forgotten = 1 + (clock_.now() - slowest_at_) / slow_answer_half_life;
    const auto jitter = std::max(slowest_ / forgotten - round_trip_, nanoseconds{0});
    return std::clamp(to_ms(round_trip_ + 2 * jitter), heartbeat_->limit, std::max(longest, heartbeat_->limit));
}

FailoverDelay NodeProbe::added_patience() const {
    constexpr milliseconds step = 100ms;
    if (!beats() || limit() < heartbeat_->limit + step) return {};

    const auto half_lives = 2 * slowest_ / (heartbeat_->limit + round_trip_);
    const auto remaining = std::max(slowest_at_ + half_lives * slow_answer_half_life - clock_.now(), 0ns);
    return {DelayCause::slow_answers, (limit() - heartbeat_->limit) / step * step,
            std::chrono::ceil<std::chrono::seconds>(clock_.wall() + remaining)};
}

// An answer that is late says how long the next one may take, but not that of a host that was frozen for longer.
void NodeProbe::heard(BootTime asked_at) {
    const auto now = clock_.now();
    const nanoseconds took = now - std::exchange(unanswered_since_, std::nullopt).value_or(asked_at);
    if ((heartbeat_ && took > 2 * heartbeat_->limit) ||
        took < slowest_ / (1 + (now - slowest_at_) / slow_answer_half_life))
        return;
    slowest_ = took;
    slowest_at_ = now;
}

// The server may only be late: the next look begins at once, and has the usual timeout to wait for that answer.
void NodeProbe::miss(Observation& seen) {
    if (!unanswered_since_) unanswered_since_ = seen.asked_at;
    seen.reach = Reach::stalled;
    seen.message = fmt::format("no answer within {} ms", limit().count());
    kicked_ = true;
}

asio::awaitable<postgres::Answer<NodeProbe::Tables>> NodeProbe::ask_between_looks(std::string sql) {
    const auto asked_at = clock_.now();
    auto answer = co_await ask(std::move(sql), asked_at + limit());
    if (answer || answer.error().reach == Reach::accepting) {
        heard(asked_at);
    } else if (answer.error().reach == Reach::stalled && beats()) {
        auto seen = blank();
        seen.asked_at = asked_at;
        seen.took = clock_.now() - asked_at;
        miss(seen);
        latest_ = std::move(seen);
        looked_(true);
    }
    co_return answer;
}

// Only a primary lets anybody listen, and no replication session does.
asio::awaitable<void> NodeProbe::listen() {
    const bool may = latest_.reach == Reach::accepting && latest_.role == Role::primary && !target_.witness;
    if (!may || listens_ || crowded_ || !session_.connected()) co_return;
    const auto begun = co_await ask_between_looks(postgres::listen_sql());
    listens_ = begun.has_value();
}

asio::awaitable<std::string> NodeProbe::read_membership(milliseconds timeout) {
    if (!session_.connected()) co_return "";
    std::string sql = postgres::read_setting(postgres::members_setting);
    const auto tables = co_await ask(std::move(sql), clock_.now() + timeout);
    if (!tables || tables->empty()) co_return "";
    co_return tables->back().single().value_or("");
}

void NodeProbe::request_membership(std::function<void(const std::string&)> read) {
    membership_read_ = std::move(read);
    kick();
}

asio::awaitable<void> NodeProbe::read_requested_membership() {
    if (!membership_read_ || latest_.reach != Reach::accepting) co_return;
    std::string sql = postgres::read_setting(postgres::members_setting);
    const auto tables = co_await ask_between_looks(std::move(sql));
    if (tables && !tables->empty()) std::exchange(membership_read_, nullptr)(tables->back().single().value_or(""));
}

DetachedProbe NodeProbe::detach() {
    // A failed inventory is repeated at once, so that its error stays visible.
    const auto due_at = inventory_problem_.empty() ? inventory_due_at_ : BootTime{};
    return {session_.detach(), round_trip_, inventory_, due_at, known_history_};
}

void NodeProbe::attach(DetachedProbe detached) {
    if (!session_.attach(std::move(detached.session), target_.conninfo)) return;
    round_trip_ = detached.round_trip;
    inventory_ = detached.inventory;
    if (inventory_) inventory_due_at_ = detached.inventory_due_at;
    known_history_ = std::move(detached.history);
}

void NodeProbe::kick() {
    kicked_ = true;
    tick_.cancel();
}

asio::awaitable<void> NodeProbe::watch(ScanSchedule scans, std::function<void(bool)> looked) {
    looked_ = std::move(looked);
    for (;;) {
        co_await read_requested_membership();
        kicked_ = false;
        const auto before = latest_;
        probed_with_ = target_.remark;
        co_await observe(false);
        is_writing_ = position(before) != position(latest_);
        if (stops_for_switchover(before, latest_))
            spared_until_ = clock_.now() + std::min(switchover_pause, timeout_ / 2);
        looked_(shows_news(before, latest_));
        co_await listen();
        co_await rest(scans);
        co_await spare_server();
        co_await space_probes(scans.period);
    }
}

// Each answer costs a server that starts or stops a process: the longer it takes, the less often it is asked.
asio::awaitable<void> NodeProbe::spare_server() {
    const nanoseconds least = target_.local ? 0ms : 20ms;
    const auto next = latest_.asked_at + std::clamp<nanoseconds>((latest_.asked_at - rejecting_since_) / 4, least, 1s);
    const auto until = latest_.reach == Reach::rejecting ? std::max(next, spared_until_) : spared_until_;
    while (clock_.now() < until) {
        tick_.expires_after(until - clock_.now());
        boost::system::error_code ignored;
        co_await tick_.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
    }
}

void NodeProbe::await_candidate(const std::optional<NodeName>& candidate) {
    candidate_ = candidate;
    if (is_bystander()) postponed_at_ = clock_.now();
}

// A standby whose part in the election shows in its agent's status message, which the local server has too.
bool NodeProbe::is_bystander() const {
    return candidate_ && candidate_ != target_.node && !target_.local && accepts_as(Role::standby, latest_) &&
           has_session(latest_, agent_session(target_.node));
}

// A new status message is never held back: the other agent reads it from its own server. An empty statement carries it,
// unless the last probe is probably outdated too, as that of a stream is once the primary is lost.
asio::awaitable<void> NodeProbe::space_probes(milliseconds scan_period) {
    while (latest_.role != Role::primary) {
        const auto spaced = std::max(latest_.asked_at, postponed_at_) + target_.min_interval;
        const auto next = std::min(spaced, latest_.asked_at + scan_period);
        if (clock_.now() >= next) co_return;

        if (probed_with_ == target_.remark) {
            tick_.expires_after(next - clock_.now());
            boost::system::error_code ignored;
            co_await tick_.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
            continue;
        }
        const bool may_be_outdated = target_.local || (latest_.wal_receiver && !is_bystander());
        if (may_be_outdated || latest_.reach != Reach::accepting || !session_.connected()) co_return;

        probed_with_ = target_.remark;
        const auto delivered = co_await ask({}, next);
        if (!delivered) co_return;
    }
}

// Heartbeats are most of an idle agent's CPU time, and nobody waits for a primary that writes nothing.
milliseconds NodeProbe::heartbeat_interval() const {
    return is_writing_ ? heartbeat_->every : 5 * heartbeat_->every;
}

// Until the next look is due.
asio::awaitable<void> NodeProbe::rest(ScanSchedule scans) {
    using namespace asio::experimental::awaitable_operators;
    // A look that took longer than the period is followed by the next one at once.
    const auto now = clock_.now();
    const auto left = std::max<nanoseconds>(scans.period - (now - latest_.asked_at), milliseconds{1});
    const auto next_look = now + std::min(left, scans.until_next(now));
    due_ = next_look;
    for (auto asked_at = latest_.asked_at; !kicked_; asked_at = clock_.now()) {
        // A heartbeat whose answer may still be awaited then would delay the look.
        const bool beat = beats() && asked_at + heartbeat_interval() + latest_.took < next_look;
        tick_.expires_after((beat ? asked_at + heartbeat_interval() : next_look) - clock_.now());
        boost::system::error_code ignored;
        if (!session_.connected())
            co_return co_await tick_.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
        const auto first =
            co_await (tick_.async_wait(asio::redirect_error(asio::use_awaitable, ignored)) || session_.wait_event());
        if (!session_.connected()) co_return;
        if (first.index() == 1 && latest_.reach != Reach::stalled) co_await space_notifications();
        if (first.index() == 1 || !beat || kicked_) co_return;
        (void)co_await ask_between_looks({});
        if (!session_.connected()) co_return;
    }
}

asio::awaitable<void> NodeProbe::space_notifications() {
    if (const auto early = notified_at_ + between_notifications - clock_.now(); early > nanoseconds{0}) {
        tick_.expires_after(early);
        boost::system::error_code ignored;
        co_await tick_.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
    }
    notified_at_ = clock_.now();
}

asio::awaitable<void> NodeProbe::watch_inventory(milliseconds period) {
    const auto executor = co_await asio::this_coro::executor;
    asio::steady_timer pause(executor);
    for (;;) {
        pause.expires_after(inventory_due_at_ - clock_.now());
        co_await pause.async_wait(asio::use_awaitable);

        const auto give_up_at = clock_.now() + inventory_timeout;
        if (const auto opened = co_await inventory_session_.connect(target_.conninfo, left(give_up_at)); opened)
            co_await take_inventory(inventory_session_, give_up_at);
        inventory_session_.close();
        const bool was_complete = inventory_ && (inventory_->database_bytes || inventory_problem_.empty());
        inventory_due_at_ = clock_.now() + (was_complete ? period : std::min<milliseconds>(period, inventory_retry));
    }
}

}  // namespace pgcm::monitor
