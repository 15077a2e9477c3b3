// Opening a session: addresses, the handshake, and the first statements.
#include <fmt/format.h>
#include <libpq-fe.h>

#include <algorithm>
#include <chrono>

#include "os/clock.hpp"
#include "os/files.hpp"
#include "os/host.hpp"
#include "postgres/password.hpp"
#include "postgres/session_line.hpp"
#include "postgres/session_setup.hpp"

namespace pgcm::postgres {
namespace {

class TimeBudget {
  public:
    explicit TimeBudget(milliseconds total) : end_(SystemClock{}.now() + total) {}
    milliseconds left() const { return std::max(std::chrono::ceil<milliseconds>(end_ - SystemClock{}.now()), 1ms); }

  private:
    BootTime end_;
};

// Once a host has accepted the connection, a login gets at least this many of its round trips, whatever the timeout.
// With TLS and SCRAM the handshake takes six, and the first statements one.
constexpr int handshake_round_trips = 9, setup_round_trips = 3;
// A TCP handshake that took longer has probably lost a packet.
constexpr milliseconds longest_round_trip = 400ms;

// Set in the environment or its service; libpq's own "prefer" is nobody's wish.
bool encryption_by_gss_is_asked_for() {
    const std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)> options{PQconndefaults(), &PQconninfoFree};
    if (!options) return true;  // libpq will say what is wrong with them
    for (const auto* option = options.get(); option->keyword != nullptr; ++option)
        if (option->keyword == std::string_view{"gssencmode"})
            return option->val != nullptr && option->val != std::string_view{"prefer"};
    return true;  // a libpq that does not know the word
}

void add_defaults(Conninfo& conninfo, milliseconds timeout) {
    // Looking for credentials that are not there takes as long as all else before the password.
    static const bool gss = encryption_by_gss_is_asked_for();
    if (!gss && !conninfo.get("service")) conninfo.set_default("gssencmode", "disable");
    conninfo.set_default("client_encoding", "UTF8");
    // Half-open connections live for days otherwise (FACTS.md 12).
    conninfo.set_default("keepalives_idle", "5").set_default("keepalives_interval", "2");
    conninfo.set_default("keepalives_count", "3");
    conninfo.set_default("tcp_user_timeout", std::to_string(std::max<std::int64_t>(timeout.count(), 1000)));
    conninfo.set_default("fallback_application_name", "pgcm");
}

// A physical replication session takes replication commands only.
bool takes_sql(const Conninfo& conninfo) {
    const auto replication = conninfo.get("replication").value_or("");
    return replication.empty() || replication == "database";
}

// One conninfo for each address of each host. libpq could take them as a list, but without blocking calls it waits for
// ever at an address that drops packets.
asio::awaitable<Answer<std::vector<Conninfo>>> split_by_address(Resolver& resolver, Conninfo conninfo,
                                                                milliseconds timeout) {
    if (conninfo.get("hostaddr") || !conninfo.get("host")) co_return std::vector<Conninfo>(1, conninfo);

    std::vector<Conninfo> targets;
    Failure unresolved{Reach::unresolved, {}, {}};
    for (const auto& [host, port] : conninfo.addresses()) {
        const auto addresses = co_await resolver.resolve_all(host, timeout);
        if (!addresses) {
            unresolved.message = addresses.error().what;
            continue;
        }
        const bool is_socket = host.empty() || host.front() == '/' || host.front() == '@';
        for (const auto& address : *addresses) {
            auto& target = targets.emplace_back(conninfo).set("host", host);
            // On a socket libpq ignores sslmode, but not channel_binding, which needs TLS.
            if (is_socket)
                target.set("channel_binding", "");
            else
                target.set("hostaddr", address);
            if (conninfo.get("port")) target.set("port", std::to_string(port));
        }
    }
    if (targets.empty()) co_return std::unexpected(unresolved);
    co_return targets;
}

// Of the failures at several addresses, the highest is reported. `refused` suggests that the server is down, so it is
// reported only if every address refuses.
int precedence_of(const Failure& failure) {
    if (!failure.sqlstate.empty()) return 3;
    if (failure.reach == Reach::rejecting) return 2;
    return failure.reach == Reach::refused ? 0 : 1;
}

// The password was libpq's choice.
bool is_rejected_password(const Answer<void>& login, const Conninfo& conninfo, bool is_console) {
    const std::string_view invalid_password = is_console ? "08P01" : "28P01";  // PgBouncer has one code for all errors
    return !login && login.error().sqlstate == invalid_password && !conninfo.get("password");
}

// session_setup, and the settings that depend on the server's version, its platform or the role's privileges.
std::string setup_for_version(int version) {
    std::string sql;
    if (version >= 170000) sql += "SET transaction_timeout = 0;";
    if (version >= 140000) sql += "SET idle_session_timeout = 0;";  // idle sessions hold advisory locks
    sql += session_setup;

    // Agents exchange their status through pg_stat_activity.query (FACTS.md 39).
    sql += fmt::format(", CASE WHEN {} THEN set_config('track_activities', 'on', false) END",
                       version >= 150000 ? "has_parameter_privilege('track_activities', 'SET')"
                                         : "current_setting('is_superuser')::bool");
    // Other platforms would log for each session that these are not supported.
    sql +=
        ", CASE WHEN version() LIKE '%linux%' THEN set_config('tcp_keepalives_count', '3', false)"
        " || set_config('tcp_user_timeout', '25000', false) END";
    return sql;
}

}  // namespace

asio::awaitable<Answer<void>> Session::connect(Conninfo conninfo, milliseconds timeout, Delay delay) {
    const TimeBudget budget{timeout};
    Answer<void> done;
    if (logs_in_to_ && logs_in_to_->pairs() == conninfo.pairs()) {
        const Line::Armed armed(line_, timeout);
        done = co_await handshake();
    } else {
        close();
        Conninfo target = conninfo;
        done = co_await try_addresses(std::move(target), timeout);
    }
    if (done && takes_sql(conninfo)) {
        const Line::Armed armed(line_, std::max(budget.left(), setup_round_trips * line_->round_trip));
        const bool replication = conninfo.get("replication").has_value();
        done = co_await meet_server(replication);
    }

    if (done) {
        logs_in_to_.reset();
        opened_with_ = std::move(conninfo);
        delays_ = 0;
    } else if (connection_ && waits_on(done.error(), delay)) {
        logs_in_to_ = std::move(conninfo);
    } else {
        close();
    }
    co_return done;
}

asio::awaitable<Answer<void>> Session::connect_to_console(Conninfo conninfo, milliseconds timeout) {
    is_console_ = true;
    auto done = co_await try_addresses(std::move(conninfo), timeout);
    if (!done) close();
    co_return done;
}

asio::awaitable<Answer<void>> Session::try_addresses(Conninfo conninfo, milliseconds timeout) {
    const TimeBudget budget{timeout};
    add_defaults(conninfo, timeout);
    // pgcm must reach a node in either role. The option may come from a service file.
    if (conninfo.addresses().size() == 1) conninfo.set("target_session_attrs", "any");
    const auto targets = co_await split_by_address(resolver_, std::move(conninfo), timeout);
    if (!targets) co_return std::unexpected(targets.error());

    std::vector<Failure> failures;
    for (const auto& target : *targets) {
        const auto share = budget.left() / (std::ssize(*targets) - std::ssize(failures));
        auto login = co_await try_address(target.str(), share, budget.left());
        // PGPASSWORD takes precedence over the password file, although it may be meant for another role.
        if (is_rejected_password(login, target, is_console_) && environment("PGPASSWORD")) {
            // With an empty password, libpq reads the password file.
            login = co_await try_address(target.str() + " password=''", budget.left(), budget.left());
            if (!login) login.error().message += " (after the password in PGPASSWORD was rejected)";
        }
        if (is_rejected_password(login, target, is_console_)) {
            auto second = target;
            second.set("passfile", fallback_passfile(passfile_for(target)));
            if (exists(*second.get("passfile")).value_or(false))
                login = co_await try_address(second.str() + " password=''", timeout, timeout);
        }

        if (login) resolver_.prefer(target.get("host").value_or(""), target.get("hostaddr").value_or(""));
        if (login || login.error().reach == Reach::stalled) co_return login;
        failures.push_back(login.error());
    }
    co_return std::unexpected(std::ranges::max(failures, {}, precedence_of));
}

asio::awaitable<Answer<void>> Session::try_address(std::string conninfo, milliseconds tcp_timeout,
                                                   milliseconds timeout) {
    const TimeBudget budget{timeout};
    close();
    connection_.reset(PQconnectStart(conninfo.c_str()));
    if (!connection_) co_return std::unexpected(Failure{Reach::unknown, {}, "out of memory"});
    handshake_ = PGRES_POLLING_WRITING;
    PQsetErrorVerbosity(connection_.get(), PQERRORS_VERBOSE);
    PQsetNoticeProcessor(
        connection_.get(), [](void*, const char*) {}, nullptr);
    if (PQstatus(connection_.get()) == CONNECTION_BAD) co_return std::unexpected(failed_login(connection_.get()));

    line_->round_trip = 0ms;
    if (PQstatus(connection_.get()) == CONNECTION_STARTED && adopt_socket()) {
        const auto began = SystemClock{}.now();
        const Line::Armed connecting(line_, tcp_timeout);
        if (co_await wait(asio::socket_base::wait_write) == Wait::expired)
            co_return std::unexpected(Failure{Reach::silent, {}, "no answer to the connection attempt"});
        line_->round_trip = std::min(to_ms(SystemClock{}.now() - began), longest_round_trip);
        handshake_ = PQconnectPoll(connection_.get());
    }
    const Line::Armed armed(line_, std::max(budget.left(), handshake_round_trips * line_->round_trip));
    co_return co_await handshake();
}

asio::awaitable<Answer<void>> Session::handshake() {
    PGconn* const connection = connection_.get();
    for (; handshake_ != PGRES_POLLING_OK; handshake_ = PQconnectPoll(connection)) {
        if (handshake_ == PGRES_POLLING_FAILED) co_return std::unexpected(failed_login(connection));
        const bool connecting = PQstatus(connection) == CONNECTION_STARTED;
        if (!adopt_socket()) co_return std::unexpected(Failure{Reach::unknown, {}, "could not watch the socket"});
        using Socket = asio::socket_base;
        const auto waited = co_await wait(handshake_ == PGRES_POLLING_READING ? Socket::wait_read : Socket::wait_write);
        if (waited == Wait::expired)
            co_return std::unexpected(connecting
                                          ? Failure{Reach::silent, {}, "no answer to the connection attempt"}
                                          : Failure{Reach::stalled, {}, "connected, but the server does not answer"});
    }
    if (!adopt_socket() || PQsetnonblocking(connection, 1) != 0)
        co_return std::unexpected(Failure{Reach::unknown, {}, "could not watch the socket"});
    co_return Answer<void>{};
}

// A pooler reports an invented pid at login, because it has not chosen a backend yet.
asio::awaitable<Answer<void>> Session::meet_server(bool replication) {
    const int reported_pid = PQbackendPID(connection_.get());
    const int version = PQserverVersion(connection_.get());
    std::vector<std::string> queries(1, setup_for_version(version));
    if (replication && !replication_accepts_batches(version)) queries = split(queries.front(), ';');

    Answer<std::vector<Table>> tables;
    for (const auto& query : queries) {
        tables = co_await run(query);
        if (!tables) co_return std::unexpected(tables.error());
    }
    if (!tables->empty() && tables->back().single() == std::to_string(reported_pid)) co_return Answer<void>{};
    co_return std::unexpected(
        Failure{Reach::rejecting,
                {},
                "a connection pooler such as PgBouncer answers in front of this server, and pgcm's "
                "locks would be lost in it: give the address of the server itself"});
}

}  // namespace pgcm::postgres
