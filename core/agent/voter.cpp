#include "agent/voter.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "postgres/role_settings.hpp"
#include "postgres/witness_record.hpp"
#include "server/local_server.hpp"

namespace pgcm::agent {
namespace {

using postgres::Session;

constexpr int has_idle_timeout = 140000;

// pg_locks shows keys as oids.
std::uint32_t oid_of(std::int32_t key) {
    return static_cast<std::uint32_t>(key);
}

// A lock of another database counts only where an agent holds it: hosts may have different values of cluster.dbname.
// Who holds it is looked up for the locks of others only: while all are ours, which is the rule, nobody has to read
// pg_stat_activity, which costs a server more than all the rest. It must not be asked for the process NULL, which means
// all; OFFSET 0 keeps the condition before the function.
std::string locks_sql(const VoterTerms& terms) {
    const auto keys = postgres::lock_keys(terms.cluster);
    return fmt::format(
        "(SELECT * FROM (SELECT l.pid, l.classid, l.objid::int8 AS key, l.pid = pg_backend_pid() AS mine, "
        "a.name, coalesce(a.known, false) AS known, a.state_change, l.pid = pg_backend_pid() "
        "OR l.database = (SELECT oid FROM pg_database WHERE datname = current_database()) AS here "
        "FROM pg_lock_status() l LEFT JOIN LATERAL (SELECT application_name AS name, state_change, "
        "usesysid = quote_ident(current_user)::regrole AND application_name IN ({}) AS known "
        "FROM pg_stat_get_activity(l.pid) WHERE l.pid <> pg_backend_pid() OFFSET 0) a ON true "
        "WHERE l.locktype = 'advisory' AND l.granted "
        "AND l.objsubid = 2 AND l.classid IN ('{}', '{}', '{}', '{}')) l WHERE here OR known)",
        postgres::session_names(terms.nodes), oid_of(keys.lease_class), oid_of(keys.term_class),
        oid_of(keys.favour_class), oid_of(keys.told_class));
}

std::string holds_lease(const VoterTerms& terms) {
    const auto keys = postgres::lock_keys(terms.cluster);
    return fmt::format("EXISTS (SELECT FROM {} k WHERE mine AND classid = '{}' AND key = {})", locks_sql(terms),
                       oid_of(keys.lease_class), postgres::lease_object);
}

// A session of this node's last agent, or of a link that broke, may hold the lock still.
std::string end_own_predecessor(const VoterTerms& terms) {
    const auto keys = postgres::lock_keys(terms.cluster);
    return fmt::format(
        "SELECT pg_terminate_backend(pid) FROM {} k WHERE NOT mine AND known AND name = {} AND classid = '{}';",
        locks_sql(terms), Session::quote_literal(postgres::session_name(terms.self)), oid_of(keys.lease_class));
}

// The session that has the lock with a lower term, or with none.
std::string end_overruled(const VoterTerms& terms, Term term) {
    const auto keys = postgres::lock_keys(terms.cluster);
    return fmt::format(
        "SELECT pg_terminate_backend(pid) FROM {0} k WHERE NOT mine AND known AND classid = '{1}' AND NOT EXISTS "
        "(SELECT FROM {0} t WHERE t.pid = k.pid AND t.classid = '{2}' AND t.key >= {3});",
        locks_sql(terms), oid_of(keys.lease_class), oid_of(keys.term_class), term);
}

// Whoever finds that the last holder let go in favour of another node leaves the lock to that one, and so does whoever
// finds another agent's lock in another database: of two that are taken at once at least one session sees both.
std::string take(const VoterTerms& terms) {
    const auto keys = postgres::lock_keys(terms.cluster);
    return fmt::format(
        "SELECT pg_advisory_unlock_all();{}SELECT pg_try_advisory_lock({}, {}){};"
        "SELECT pg_advisory_unlock({}, {}) WHERE {} AND EXISTS (SELECT FROM {} k WHERE NOT mine AND known AND "
        "(classid = '{}' AND key <> {} OR classid = '{}'));",
        end_own_predecessor(terms), keys.lease_class, postgres::lease_object,
        terms.only_in_recovery ? " WHERE pg_is_in_recovery()" : "", keys.lease_class, postgres::lease_object,
        holds_lease(terms), locks_sql(terms), oid_of(keys.favour_class), oid_of(postgres::favour_key(terms.self)),
        oid_of(keys.lease_class));
}

// Takes the first of the keys `from`, `from` + `step`, ... that is free; none where `unless` is true or we have no
// lease lock.
std::string tell(const VoterTerms& terms, std::int32_t kind, std::int64_t from, int step, std::string_view unless) {
    constexpr int tries = 1000;
    return fmt::format(
        "SELECT n FROM generate_series({0}::int8, CASE WHEN {1} AND NOT ({2}) THEN {3} ELSE 0 END::int8, {4}) n "
        "WHERE pg_try_advisory_lock({5}, n::int4) LIMIT 1;",
        from, holds_lease(terms), unless, from + tries * step, step, kind);
}

std::string promise(const VoterTerms& terms, Term term) {
    if (term == 0) return {};
    const auto keys = postgres::lock_keys(terms.cluster);
    return tell(terms, keys.term_class, term, 1,
                fmt::format("EXISTS (SELECT FROM {} k WHERE mine AND classid = '{}' AND key >= {})", locks_sql(terms),
                            oid_of(keys.term_class), term));
}

std::string unlock(const VoterTerms& terms, std::int32_t kind) {
    return fmt::format("SELECT pg_advisory_unlock({}, key::int4) FROM {} k WHERE mine AND classid = '{}';", kind,
                       locks_sql(terms), oid_of(kind));
}

std::string describe(const VoterTerms& terms, const std::optional<failover::Told>& told) {
    if (!told) return {};
    const auto kind = postgres::lock_keys(terms.cluster).told_class;
    return unlock(terms, kind) + tell(terms, kind, postgres::told_key(told->ttl, told->counts), 2, "false");
}

// The favour stands before the lock is free.
std::string release(const VoterTerms& terms, const std::optional<NodeName>& to) {
    const auto keys = postgres::lock_keys(terms.cluster);
    std::string sql;
    if (to)
        sql = fmt::format("SELECT pg_try_advisory_lock({}, {}) WHERE {};", keys.favour_class, postgres::favour_key(*to),
                          holds_lease(terms));
    sql += unlock(terms, keys.term_class) + unlock(terms, keys.told_class);
    return sql + fmt::format("SELECT pg_advisory_unlock({}, {}) WHERE {};", keys.lease_class, postgres::lease_object,
                             holds_lease(terms));
}

std::string look(const VoterTerms& terms) {
    const auto keys = postgres::lock_keys(terms.cluster);
    return fmt::format(
        "WITH k AS MATERIALIZED {}, h AS (SELECT * FROM k WHERE classid = '{}' AND key = {} ORDER BY mine DESC, known "
        "DESC LIMIT 1) SELECT "
        "coalesce((SELECT mine FROM h), false) AS held, "
        "(SELECT max(key) FROM k WHERE mine AND classid = '{}') AS promised, "
        "EXISTS (SELECT FROM k WHERE NOT mine AND known AND classid = '{}' AND key = {}) AS favoured, "
        "(SELECT CASE WHEN known THEN name ELSE '' END FROM h WHERE NOT mine) AS holder, "
        "(SELECT max(k.key) FROM k JOIN h USING (pid) WHERE k.classid = '{}') AS term, "
        "(extract(epoch FROM clock_timestamp()) * 1000000)::int8 AS clock, "
        "(SELECT max(k.key) FROM k JOIN h USING (pid) WHERE k.classid = '{}') AS told, "
        "(SELECT pid FROM h WHERE NOT mine) AS holder_pid, (SELECT state_change::text FROM h WHERE NOT mine) AS since, "
        "split_part(coalesce(({}), ({})), ' ', 1) AS members, "
        "date_part('epoch', pg_postmaster_start_time()) AS server",
        locks_sql(terms), oid_of(keys.lease_class), postgres::lease_object, oid_of(keys.term_class),
        oid_of(keys.favour_class), oid_of(postgres::favour_key(terms.self)), oid_of(keys.term_class),
        oid_of(keys.told_class), postgres::read_setting(postgres::members_setting),
        postgres::WitnessRecord{terms.cluster}.read_version());
}

template <class T>
T number(const std::optional<std::string>& cell) {
    T value{};
    if (cell) std::from_chars(cell->data(), cell->data() + cell->size(), value);
    return value;
}

}  // namespace

std::string voter_sql(const failover::VoterQuestion& ask, const VoterTerms& terms,
                      const std::optional<SilentSession>& to_end) {
    std::string sql;
    if (to_end)
        sql = fmt::format(
            "SELECT pg_terminate_backend(pid) FROM {} k WHERE NOT mine AND pid = {} AND "
            "state_change::text = {};",
            locks_sql(terms), number<int>(to_end->pid), Session::quote_literal(to_end->since));
    switch (ask.kind) {
        case failover::QuestionKind::take:
            if (ask.overrules) sql += end_overruled(terms, ask.term);
            sql += take(terms) + describe(terms, ask.tell) + promise(terms, ask.term);
            break;
        case failover::QuestionKind::renew: sql += describe(terms, ask.tell) + promise(terms, ask.term); break;
        case failover::QuestionKind::release: sql += release(terms, ask.to); break;
        case failover::QuestionKind::close: break;
    }
    return sql + look(terms);
}

Result<failover::VoterAnswer> read_answer(const postgres::Table& table, const VoterTerms& terms) {
    if (table.rows.size() != 1 || table.rows.front().size() < 7) return fail("could not parse the voter's response");
    const auto& row = table.rows.front();
    failover::VoterAnswer answer;
    answer.held = row[0] == "t";
    answer.promised = number<Term>(row[1]);
    answer.favoured = answer.held && row[2] == "t";
    if (row[3]) {
        answer.seen.stranger = true;
        for (const auto& node : terms.nodes)
            if (*row[3] == postgres::session_name(node)) {
                answer.seen.holder = node;
                answer.seen.stranger = false;
            }
        answer.seen.term = answer.seen.stranger ? 0 : number<Term>(row[4]);
        if (!answer.seen.stranger) answer.seen.ttl = postgres::told_ttl(number<std::int64_t>(row[6]));
    }
    if (row.size() > 9 && row[9]) answer.members = parse_edition(*row[9]).value_or(Edition{});
    if (row[5]) answer.clock = WallTime{std::chrono::microseconds{number<std::int64_t>(row[5])}};
    return answer;
}

failover::VoterAnswer supposed(failover::VoterAnswer seen, const failover::VoterQuestion& ask, const VoterTerms& terms,
                               bool in_recovery) {
    const bool free = !seen.seen.stranger && (!seen.seen.holder || seen.seen.holder == terms.self);
    const bool wanted = ask.kind == failover::QuestionKind::take || ask.kind == failover::QuestionKind::renew;
    seen.held = wanted && free && (in_recovery || !terms.only_in_recovery);
    seen.promised = seen.held ? ask.term : 0;
    if (seen.held) seen.seen = {};
    return seen;
}

Voter::Voter(asio::any_io_executor executor, postgres::Resolver& resolver, const Clock& clock,
             postgres::Conninfo conninfo, VoterTerms terms)
    : clock_(clock),
      conninfo_(std::move(conninfo)),
      terms_(std::move(terms)),
      look_(look(terms_)),
      session_(std::make_unique<Session>(executor, resolver)),
      spare_(std::make_unique<Session>(executor, resolver)) {
    conninfo_.set("application_name", postgres::session_name(terms_.self));
}

// TCP repeats a lost SYN only after a second, which may be all that is left of the lease when a link returns. So while
// the vote still counts, an unreachable host gets shorter attempts. A login that has begun gets the whole timeout.
asio::awaitable<postgres::Answer<void>> Voter::connect(milliseconds timeout) {
    // The session's default would follow the shorter attempt.
    conninfo_.set_default("tcp_user_timeout", std::to_string(std::max<milliseconds>(timeout, 1s).count()));

    if (is_unreachable_ && clock_.now() < held_until_) {
        const auto shorter = std::clamp(2 * answer_took_, timeout / 5, timeout);
        auto opened = co_await session_->connect(conninfo_, shorter, postgres::Delay::waits);
        if (opened || opened.error().reach != Reach::stalled) co_return opened;
    }
    co_return co_await session_->connect(conninfo_, timeout, postgres::Delay::waits);
}

asio::awaitable<postgres::Answer<void>> Voter::open(milliseconds timeout) {
    silent_.reset();
    ends_by_itself_ = false;
    promised_ = 0;
    if (inherited_.connection && session_->attach(std::exchange(inherited_, {}), conninfo_)) {
        // To the lease it is a new session. Should this go unanswered, the first question unlocks too.
        std::string sql = "SELECT pg_advisory_unlock_all()";
        const auto unlocked = co_await session_->query(std::move(sql), timeout, postgres::Delay::waits);
        if (unlocked) co_return postgres::Answer<void>{};
        if (unlocked.error().reach == Reach::stalled) co_return std::unexpected(unlocked.error());
    }
    auto opened = co_await connect(timeout);
    is_unreachable_ = !opened && opened.error().reach == Reach::silent;
    if (!opened && opened.error().reach == Reach::rejecting && std::exchange(is_spare_ready_, false)) {
        session_.swap(spare_);
        co_return postgres::Answer<void>{};
    }
    if (!opened && opened.error().sqlstate == postgres::too_many_connections) {
        auto aside = conninfo_;
        aside.set("replication", "database");  // takes none of max_connections (FACTS.md 10)
        opened = co_await session_->connect(std::move(aside), timeout);
    }
    co_return opened;
}

void Voter::close() {
    inherited_ = {};
    session_->close();
}

// Precedes a session's first statement, so that no lock outlives this agent's silence. It is committed, because an
// error in the rest would undo the setting but not the locks.
std::string Voter::idle_limit_sql() const {
    if (ends_by_itself_ || session_->server_version() < has_idle_timeout) return {};
    return fmt::format("BEGIN; SET idle_session_timeout = {}; COMMIT;", terms_.idle.count());
}

// 12 and 13 keep the lock of a session that fell silent for ever. Its age by the voter's clock proves nothing: what
// counts is that it said nothing for a ttl while we looked.
void Voter::watch_silence(const postgres::Table& table) {
    const auto& row = table.rows.front();
    if (session_->server_version() >= has_idle_timeout || row.size() < 9 || !row[7] || !row[8]) return silent_.reset();
    if (!silent_ || silent_->pid != *row[7] || silent_->since != *row[8])
        silent_ = SilentSession{*row[7], *row[8], clock_.now()};
}

// The last column identifies the server.
Result<void> Voter::reserve_server(const postgres::Table& look) {
    const auto server = look.rows.front().back().value_or("");
    is_duplicate_ = !terms_.servers->reserve(server, this, clock_.now(), terms_.ttl);
    if (!is_duplicate_) return {};

    session_->close();
    return fail("its address leads to the server of another voter", "pgcm alter --addresses NODE=HOST...");
}

milliseconds Voter::left(BootTime give_up_at) const {
    return std::max(to_ms(give_up_at - clock_.now()), milliseconds{1});
}

// A renewal that has nothing new to tell is asked with the same words each time, and its server plans them once.
std::string Voter::statement(const failover::VoterQuestion& ask) {
    // Taking the lock would end the session of the voter that this server belongs to.
    if (is_duplicate_ && !terms_.looks_only) return look_;
    if (terms_.looks_only) return "SELECT pg_is_in_recovery();" + look_;
    const bool ends_silent = silent_ && clock_.now() - silent_->first_seen >= terms_.ttl;
    const bool tells = ask.tell || ask.term > promised_;
    if (ask.kind == failover::QuestionKind::renew && !tells && !ends_silent) return session_->planned_once(look_);
    return voter_sql(ask, terms_, ends_silent ? silent_ : std::nullopt);
}

asio::awaitable<void> Voter::keep_spare(milliseconds timeout) {
    for (milliseconds period = 200ms;; period = is_spare_ready_ ? 10s : 2s) {
        co_await server::pause_for(period);
        is_spare_ready_ = false;
        if (session_->connected())
            spare_->close();
        else if (spare_->connected())
            (void)co_await spare_->query("SELECT", timeout, postgres::Delay::waits);
        else
            (void)co_await spare_->connect(conninfo_, timeout);
        is_spare_ready_ = spare_->connected();
    }
}

asio::awaitable<void> Voter::warm_up(milliseconds timeout) {
    if (const auto opened = co_await open(timeout); !opened) co_return;
    std::string sql = idle_limit_sql() + look_;
    const auto answered = co_await session_->query(std::move(sql), timeout, postgres::Delay::waits);
    ends_by_itself_ = answered.has_value();
}

asio::awaitable<Result<failover::VoterAnswer>> Voter::ask(failover::VoterQuestion ask, milliseconds timeout) {
    const auto began = clock_.now();
    auto give_up_at = began + timeout;
    if (!session_->connected()) {
        const auto opened = co_await open(timeout);
        if (!opened) co_return fail(postgres::to_error(opened.error(), "no session"));
        // On a slow network the login has used up the timeout. Half of its six round trips are enough for the question.
        give_up_at = std::max(give_up_at, clock_.now() + (clock_.now() - began) / 2);
    }
    std::string sql = idle_limit_sql() + statement(ask);
    auto tables = co_await session_->query(std::move(sql), left(give_up_at), postgres::Delay::waits);
    ends_by_itself_ = ends_by_itself_ || tables.has_value();
    promised_ = 0;
    if (!tables) {
        if (tables.error().reach != Reach::stalled) session_->close();
        co_return fail(postgres::to_error(tables.error(), "no answer"));
    }
    if (tables->empty() || tables->back().rows.empty()) co_return fail("could not parse the voter's response");
    if (auto reserved = reserve_server(tables->back()); !reserved) co_return fail(reserved.error());
    watch_silence(tables->back());
    auto answer = read_answer(tables->back(), terms_);
    if (answer && answer->held) {
        promised_ = answer->promised;
        held_until_ = began + terms_.ttl;
        answer_took_ = to_ms(clock_.now() - began);
    }
    if (answer && session_->server_version() >= has_idle_timeout) answer->idle_limit = terms_.idle;
    if (!answer || !terms_.looks_only) co_return answer;
    const auto recovery = tables->at(tables->size() - 2).single();
    co_return supposed(std::move(*answer), ask, terms_, recovery == "t");
}

}  // namespace pgcm::agent
