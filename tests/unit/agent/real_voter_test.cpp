// The voter's SQL on a real server: what strangers, another database and a connection pooler make of a vote.
#include <gtest/gtest.h>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/io_context.hpp>
#include <chrono>
#include <fstream>

#include "agent/voter.hpp"
#include "real_server.hpp"

namespace pgcm::agent {
namespace {

class SteadyClock : public Clock {
  public:
    BootTime now() const override { return BootTime{std::chrono::steady_clock::now().time_since_epoch()}; }
    WallTime wall() const override { return {}; }
};

NodeName node(const char* name) {
    return *NodeName::make(name);
}

class RealVoter : public testing::Test {
  protected:
    static void SetUpTestSuite() {
        server = std::make_unique<test::RealServer>();
        folder = server->folder;
        test::shell("psql -X -h " + folder + " -U postgres -c 'CREATE DATABASE other'");
    }
    static void TearDownTestSuite() { server.reset(); }
    // The sessions of the test before may still be ending, and their locks with them.
    void SetUp() override {
        postgres::Session session(io_.get_executor(), resolver_);
        ASSERT_TRUE(wait(session.connect(as("pgcm"), 10s)));
        ASSERT_TRUE(
            wait(session.query("DO $$BEGIN WHILE EXISTS (SELECT FROM pg_locks WHERE locktype = 'advisory') LOOP "
                               "PERFORM pg_sleep(0.001); END LOOP; END$$",
                               10s)));
    }
    static postgres::Conninfo as(const char* role, const char* database = "postgres") {
        postgres::Conninfo conninfo;
        conninfo.set("host", folder).set("user", role).set("dbname", database);
        return conninfo;
    }
    std::unique_ptr<Voter> agent(const char* name, const postgres::Conninfo& conninfo = as("pgcm")) {
        return std::make_unique<Voter>(io_.get_executor(), resolver_, clock_, conninfo,
                                       VoterTerms{node(name), {node("p1"), node("p2")}, "orders", false, 5s, 10s});
    }
    template <class T>
    T wait(asio::awaitable<T> work) {
        std::optional<T> result;
        asio::co_spawn(io_, std::move(work), [&](const std::exception_ptr& thrown, T value) {
            if (thrown) std::rethrow_exception(thrown);
            result = std::move(value);
        });
        io_.restart();
        io_.run();
        return std::move(*result);
    }
    Result<failover::VoterAnswer> ask(Voter& voter, failover::VoterQuestion question) {
        return wait(voter.ask(std::move(question), 10s));
    }
    failover::VoterAnswer take(Voter& voter, Term term = 7, failover::Told told = {10s, true}) {
        auto answer = ask(voter, {failover::QuestionKind::take, term, {}, told});
        EXPECT_TRUE(answer) << (answer ? "" : answer.error().what);
        return answer.value_or(failover::VoterAnswer{});
    }
    // A session of that role that holds an advisory lock for as long as it lives.
    std::unique_ptr<postgres::Session> stranger(const char* role, std::int64_t kind, std::int64_t key) {
        auto session = std::make_unique<postgres::Session>(io_.get_executor(), resolver_);
        EXPECT_TRUE(wait(session->connect(as(role), 10s)));
        const auto sql = "SELECT pg_advisory_lock(" + std::to_string(kind) + ", " + std::to_string(key) + ")";
        EXPECT_TRUE(wait(session->query(sql, 10s)));
        return session;
    }

    static inline std::unique_ptr<test::RealServer> server;
    static inline std::string folder;
    const postgres::LockKeys keys_ = postgres::lock_keys("orders");
    asio::io_context io_;
    postgres::Resolver resolver_;
    SteadyClock clock_;
};

// Logging in again costs a busy server more than the answer that is late: agents that did so kept it busy for ever.
// What an agent asks with every look is planned once, also after an answer that was late and one that was an error.
TEST_F(RealVoter, PlansOnceWhatIsAskedAgainAndAgain) {
    postgres::Session session(io_.get_executor(), resolver_);
    ASSERT_TRUE(wait(session.connect(as("pgcm"), 10s)));
    const auto ask = [&](const char* sql, milliseconds timeout = 10s) {
        return wait(session.query(session.planned_once(sql), timeout, postgres::Delay::waits));
    };
    const char* const plans = "SELECT count(*) FROM pg_catalog.pg_prepared_statements";
    EXPECT_EQ(ask(plans)->back().single(), "1");
    EXPECT_EQ(ask(plans)->back().single(), "1");
    EXPECT_EQ(session.planned_once(plans).find(plans), std::string::npos);

    EXPECT_FALSE(ask("SELECT pg_catalog.pg_sleep(0.2)", 20ms));
    EXPECT_TRUE(ask("SELECT pg_catalog.pg_sleep(0.2)"));
    const char* const fails_first = "SELECT 1 / pg_catalog.current_setting('my.divisor', true)::int";
    EXPECT_TRUE(wait(session.query("SET my.divisor = 0", 10s)));
    EXPECT_EQ(ask(fails_first).error().sqlstate, "22012");
    EXPECT_TRUE(wait(session.query("SET my.divisor = 1", 10s)));
    EXPECT_EQ(ask(fails_first)->back().single(), "1");
    EXPECT_EQ(ask(plans)->back().single(), "1");
}

TEST_F(RealVoter, AWarmSessionHasNoLockAndAnswersTheNextQuestion) {
    postgres::Session observer(io_.get_executor(), resolver_);
    ASSERT_TRUE(wait(observer.connect(as("pgcm"), 10s)));
    const auto value = [&](const char* sql) { return wait(observer.query(sql, 10s))->back().single(); };
    const char* const holder = "SELECT min(pid) FROM pg_locks WHERE locktype = 'advisory'";

    const auto voter = agent("p1");
    asio::co_spawn(io_, voter->warm_up(10s), asio::detached);
    io_.restart();
    io_.run();
    const auto warm =
        value("SELECT pid FROM pg_stat_activity WHERE application_name = 'pgcm/p1' ORDER BY backend_start DESC");
    ASSERT_TRUE(warm);
    EXPECT_FALSE(value(holder));

    EXPECT_TRUE(take(*voter).held);
    EXPECT_EQ(value(holder), warm);
}

TEST_F(RealVoter, ASessionOutlivesALateAnswer) {
    using postgres::Delay;
    postgres::Session session(io_.get_executor(), resolver_);
    ASSERT_TRUE(wait(session.connect(as("pgcm"), 10s)));
    const auto process = [&] {
        return wait(session.query("SELECT pg_backend_pid()", 10s, Delay::waits))->back().single();
    };
    const auto first = process();
    const auto late = wait(session.query("SELECT pg_sleep(0.3)", 50ms, Delay::waits));
    ASSERT_FALSE(late);
    EXPECT_EQ(late.error().reach, Reach::stalled);
    EXPECT_EQ(process(), first);

    EXPECT_FALSE(wait(session.query("SELECT pg_sleep(5)", 50ms, Delay::closes)));
    EXPECT_FALSE(session.connected());
}

TEST_F(RealVoter, ASessionIsGivenUpWhereNoAnswerComes) {
    postgres::Session session(io_.get_executor(), resolver_);
    ASSERT_TRUE(wait(session.connect(as("pgcm"), 10s)));
    int unanswered = 0;
    for (; session.connected() && unanswered < 100; ++unanswered)
        EXPECT_FALSE(wait(session.query("SELECT pg_sleep(60)", 10ms, postgres::Delay::waits)));
    EXPECT_EQ(unanswered, 8);
}

TEST_F(RealVoter, GivesItsVoteToOneAgent) {
    const auto p1 = agent("p1"), p2 = agent("p2");
    const auto answer = take(*p1);
    EXPECT_TRUE(answer.held);
    EXPECT_EQ(answer.promised, 7U);
    EXPECT_EQ(answer.idle_limit, 5s);
    const auto other = take(*p2, 8);
    EXPECT_FALSE(other.held);
    EXPECT_EQ(other.seen.holder, node("p1"));
    EXPECT_EQ(other.seen.term, 7U);
}

TEST_F(RealVoter, TellsTheTtlOfItsHolder) {
    const auto p1 = agent("p1"), p2 = agent("p2");
    take(*p1, 0, {4s, false});
    EXPECT_EQ(take(*p2).seen.ttl, 4s);
    ASSERT_TRUE(ask(*p1, {failover::QuestionKind::renew, 7, {}, failover::Told{2s, true}}));
    EXPECT_EQ(take(*p2).seen.ttl, 2s) << "what was told before is forgotten";
    ASSERT_TRUE(ask(*p1, {failover::QuestionKind::renew, 7, {}}));
    EXPECT_EQ(take(*p2).seen.ttl, 2s);
}

// Each second, of each voter.
TEST_F(RealVoter, PlansARenewalOnce) {
    const auto p1 = agent("p1");
    take(*p1, 7);
    const auto statement_of_p1 = [&] {
        postgres::Session session(io_.get_executor(), resolver_);
        EXPECT_TRUE(wait(session.connect(as("pgcm"), 10s)));
        return wait(session.query("SELECT query FROM pg_stat_activity WHERE application_name = 'pgcm/p1'", 10s))
            ->back()
            .single();
    };
    for (int i = 0; i < 2; ++i) EXPECT_EQ(ask(*p1, {failover::QuestionKind::renew, 7, {}})->promised, 7U);
    EXPECT_EQ(statement_of_p1(), "EXECUTE pgcm");
    EXPECT_EQ(ask(*p1, {failover::QuestionKind::renew, 8, {}})->promised, 8U) << "a new term is promised";
    EXPECT_EQ(ask(*p1, {failover::QuestionKind::renew, 7, {}})->promised, 8U);
    EXPECT_EQ(statement_of_p1(), "EXECUTE pgcm");
}

TEST_F(RealVoter, IsNotKeptFromAgentsByALockOnTheTerm) {
    const auto seven = stranger("app", keys_.term_class, 7), eight = stranger("app", keys_.term_class, 8);
    const auto told = stranger("app", keys_.told_class, postgres::told_key(10s, true));
    const auto p1 = agent("p1"), p2 = agent("p2");
    const auto answer = take(*p1);
    EXPECT_TRUE(answer.held);
    EXPECT_EQ(answer.promised, 9U) << "the next number that is free";
    EXPECT_EQ(take(*p2).seen.ttl, 10s + 1ms);
}

TEST_F(RealVoter, IsNotKeptFromAgentsByALockInFavourOfOne) {
    const auto of_app = stranger("app", keys_.favour_class, postgres::favour_key(node("p2")));
    const auto no_agent = stranger("pgcm", keys_.favour_class, 1);
    const auto p1 = agent("p1");
    const auto answer = take(*p1);
    EXPECT_TRUE(answer.held);
    EXPECT_FALSE(answer.favoured);
}

TEST_F(RealVoter, IsLeftToTheOneThatWasFavoured) {
    const auto p1 = agent("p1"), p2 = agent("p2");
    take(*p1);
    ASSERT_TRUE(ask(*p1, {failover::QuestionKind::release, 0, node("p2")}));
    const auto third = agent("p1");
    EXPECT_FALSE(take(*third).held);
    EXPECT_TRUE(take(*p2).favoured);
}

// Hosts get a new cluster.dbname one after the other.
TEST_F(RealVoter, HasOneVoteInAllDatabases) {
    const auto p1 = agent("p1"), p2 = agent("p2", as("pgcm", "other"));
    EXPECT_TRUE(take(*p1).held);
    const auto answer = take(*p2);
    EXPECT_FALSE(answer.held);
    EXPECT_EQ(answer.seen.holder, node("p1"));
    EXPECT_EQ(answer.seen.ttl, 10s);
    EXPECT_TRUE(take(*p1).held) << "what p2 tried takes nothing from p1";
    ASSERT_TRUE(ask(*p1, {failover::QuestionKind::release, 0, {}}));
    EXPECT_TRUE(take(*p2).held);
}

// In transaction mode each statement may reach another session: two agents would be told that each has the lock.
TEST_F(RealVoter, IsNotAskedThroughAPooler) {
    std::ofstream(folder + "/users") << "\"pgcm\" \"\"\n";
    std::ofstream(folder + "/pgbouncer.ini")
        << "[databases]\n* = host=" << folder
        << " port=5432\n[pgbouncer]\nlisten_port = 6432\nunix_socket_dir = " << folder
        << "\nauth_type = trust\nauth_file = " << folder << "/users\npidfile = " << folder
        << "/pid\nlogfile = " << folder
        << "/bouncer.log\npool_mode = transaction\nignore_startup_parameters = extra_float_digits\n";
    test::shell("/usr/sbin/pgbouncer -d " + folder + "/pgbouncer.ini");
    test::shell("timeout 20 sh -c 'until test -S " + folder + "/.s.PGSQL.6432 -a -s " + folder +
                "/pid; do sleep 0.05; done'");
    const auto p1 = agent("p1", as("pgcm").set("port", "6432"));
    const auto answer = ask(*p1, {failover::QuestionKind::take, 7, {}});
    test::shell("sh -c 'kill $(cat " + folder + "/pid)'");
    ASSERT_FALSE(answer);
    EXPECT_NE(answer.error().what.find("a connection pooler such as PgBouncer"), std::string::npos)
        << answer.error().what;
}

}  // namespace
}  // namespace pgcm::agent
