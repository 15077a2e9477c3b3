// A real server under observation, one that stops answering among it.
#include <fmt/format.h>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <csignal>

#include "monitor/observer.hpp"
#include "real_server.hpp"

namespace pgcm::monitor {
namespace {

class SteadyClock : public Clock {
  public:
    BootTime now() const override { return BootTime{std::chrono::steady_clock::now().time_since_epoch()}; }
    WallTime wall() const override {
        return std::chrono::time_point_cast<std::chrono::microseconds>(std::chrono::system_clock::now());
    }
};

constexpr milliseconds never = 1h;

class RealProbe : public testing::Test {
  protected:
    static void SetUpTestSuite() { server = std::make_unique<test::RealServer>(); }
    static void TearDownTestSuite() { server.reset(); }
    void TearDown() override {
        if (stopped_ > 0) ::kill(stopped_, SIGCONT);
        if (prober_) prober_->stop();
        io_.restart();
        io_.run();
    }

    static postgres::Conninfo as(const std::string& application_name) {
        postgres::Conninfo conninfo;
        conninfo.set("host", server->folder).set("user", "pgcm").set("dbname", "postgres");
        return conninfo.set("application_name", application_name);
    }
    static Target node(const std::string& name) {
        const auto node = *NodeName::make(name);
        return {node, as(agent_session(node)), false, {}, "first"};
    }
    // Looks once, and again only for a reason.
    void start(std::vector<Target> targets, milliseconds timeout, std::optional<Heartbeat> heartbeat = {}) {
        prober_ = std::make_unique<Prober>(io_.get_executor(), resolver_, clock_, std::move(targets), timeout);
        prober_->beat(heartbeat);
        prober_->start(
            {clock_.now(), never}, never, [this](std::size_t, bool changed) { looks_.push_back(changed); },
            [](const std::string& bug) { FAIL() << bug; });
    }
    void until(const std::function<bool()>& holds) {
        const auto give_up_at = clock_.now() + 30s;
        while (!holds()) {
            ASSERT_LT(clock_.now(), give_up_at);
            io_.run_one_for(30s);
        }
    }
    void until(Reach reach) {
        until([&] { return p1().reach == reach; });
    }
    const Observation& p1() const { return *prober_->latest(*NodeName::make("p1")); }
    // One value, while the prober goes on.
    std::string ask(const std::string& sql) {
        postgres::Session session(io_.get_executor(), resolver_);
        return ask(session, as("test"), sql);
    }
    std::string ask(postgres::Session& session, const postgres::Conninfo& conninfo, const std::string& sql) {
        std::optional<std::string> value;
        asio::co_spawn(io_, ask_by(session, conninfo, sql),
                       [&](const std::exception_ptr&, std::string got) { value = std::move(got); });
        until([&] { return value.has_value(); });
        return value.value_or("");
    }
    // Until the session of p1 shows this statement last.
    void wait_for_statement(const std::string& sql) {
        ask("DO $$BEGIN WHILE NOT EXISTS (SELECT FROM pg_stat_activity WHERE query = '" + sql +
            "') LOOP PERFORM pg_sleep(0.001), pg_stat_clear_snapshot(); END LOOP; END$$");
    }
    int process_of_p1() {
        return std::stoi(
            ask("SELECT pid FROM pg_stat_activity WHERE application_name = 'pgcm-agent/p1' AND query LIKE "
                "'/* first */%'"));
    }
    void stop_answering() {
        stopped_ = process_of_p1();
        ASSERT_EQ(::kill(stopped_, SIGSTOP), 0);
    }
    void answer_again() const { ASSERT_EQ(::kill(stopped_, SIGCONT), 0); }

    static inline std::unique_ptr<test::RealServer> server;
    asio::io_context io_{1};
    SteadyClock clock_;
    postgres::Resolver resolver_;
    std::unique_ptr<Prober> prober_;
    std::vector<bool> looks_;
    int stopped_ = 0;

  private:
    static asio::awaitable<std::string> ask_by(postgres::Session& session, postgres::Conninfo conninfo,
                                               std::string sql) {
        const auto connected = co_await session.connect(std::move(conninfo), 30s);
        if (!connected) co_return connected.error().message;
        const auto tables = co_await session.query(std::move(sql), 30s);
        if (!tables) co_return tables.error().message;
        co_return tables->back().single().value_or("");
    }
};

TEST_F(RealProbe, HeartbeatsTellWhatTheAgentSaysNow) {
    start({node("p1")}, 30s, Heartbeat{5ms, 30s});
    until(Reach::accepting);
    prober_->say("second");
    wait_for_statement("/* second */ ");
    EXPECT_EQ(looks_.size(), 1U) << "a heartbeat is no look";
    EXPECT_EQ(p1().rules.at("pgcm-agent/p1"), "first") << "the look was before";
    prober_->kick();
    until([&] { return looks_.size() == 2; });
    EXPECT_EQ(p1().rules.at("pgcm-agent/p1"), "second");
    EXPECT_FALSE(looks_.back()) << "a look whose remark alone is new has changed nothing";
}

TEST_F(RealProbe, HeartbeatsAreForOtherHostsOnly) {
    auto local = node("p2");
    local.local = true;
    start({node("p1"), local}, 30s, Heartbeat{5ms, 30s});
    until([&] { return looks_.size() == 2; });
    for (const std::string word : {"second", "third"}) {
        prober_->say(word);
        wait_for_statement("/* " + word + " */ ");
    }
    EXPECT_EQ(ask("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'pgcm-agent/p2' AND query LIKE "
                  "'/* first */%'"),
              "1");
}

TEST_F(RealProbe, ReplayDelayIsReadInAnyUnit) {
    start({node("p1")}, 30s);
    const std::vector<std::pair<std::string, milliseconds>> delays{{"1500ms", 1500ms}, {"90s", 90s},  {"5min", 5min},
                                                                   {"3h", 3h},         {"24d", 576h}, {"0", 0ms}};
    for (const auto& delay : delays) {
        test::shell("psql -X -U postgres -h " + server->folder + " -c \"ALTER SYSTEM SET recovery_min_apply_delay = '" +
                    delay.first + "'\" -c 'SELECT pg_reload_conf()'");
        until([&] {
            prober_->kick();
            return p1().replay_delay == delay.second;
        });
    }
}

// It is asked for only when the server has loaded its configuration anew.
TEST_F(RealProbe, ANewSettingIsSeen) {
    start({node("p1")}, 30s);
    until(Reach::accepting);
    EXPECT_EQ(p1().synchronous_standby_names, "");
    for (const std::string names : {"nobody", ""}) {
        test::shell("psql -X -U postgres -h " + server->folder +
                    " -c \"ALTER SYSTEM SET synchronous_standby_names = '" + names +
                    "'\" -c 'SELECT pg_reload_conf()'");
        until([&] {
            prober_->kick();  // the process that answers us is told a moment later
            return p1().synchronous_standby_names == names;
        });
    }
}

TEST_F(RealProbe, AVoteIsItsHoldersOrAStrangers) {
    auto votes = node("p1");
    votes.lock = LeaseLock{postgres::lock_keys("orders"), {votes.node}};
    start({votes}, 30s);
    until(Reach::accepting);
    EXPECT_EQ(p1().vote, Vote{});
    const auto& keys = votes.lock->keys;
    const auto holds = fmt::format("SELECT pg_advisory_lock({}, 1), pg_advisory_lock({}, 7), pg_advisory_lock({}, {})",
                                   keys.lease_class, keys.term_class, keys.told_class, postgres::told_key(4s, true));
    for (const bool agent : {true, false}) {
        postgres::Session session(io_.get_executor(), resolver_);
        ask(session, as(agent ? "pgcm/p1" : "psql").set("user", agent ? "pgcm" : "app"), holds);
        looks_.clear();
        prober_->kick();
        until([&] { return !looks_.empty(); });
        ASSERT_TRUE(p1().vote);
        const auto& vote = *p1().vote;
        EXPECT_EQ(vote.stranger, !agent);
        EXPECT_EQ(vote.holder, agent ? std::optional(votes.node) : std::nullopt);
        EXPECT_EQ(vote.term, agent ? 7U : 0U);
        EXPECT_EQ(vote.ttl, agent ? 4s : 0s);
        EXPECT_EQ(vote.session.find("of role app, application_name psql") == std::string::npos, agent);
    }
}

// The server cuts it off, and half a remark may say something else.
// An agent that was cut off comes back with a new session. The server may keep the old one for a long time.
TEST_F(RealProbe, OfTwoSessionsOfAnAgentTheLastOneTells) {
    const auto name = agent_session(*NodeName::make("p2"));
    postgres::Session first(io_.get_executor(), resolver_), second(io_.get_executor(), resolver_);
    for (auto* session : {&first, &second}) ask(*session, as(name), "SELECT 1");
    // Each logs in anew, and gets its place in the list back.
    ask(second, as(name), "/* before */ SELECT 1");
    ask(first, as(name), "/* now */ SELECT 1");
    start({node("p1")}, 5s);
    until(Reach::accepting);
    EXPECT_EQ(p1().rules.at(name), "now");
}

TEST_F(RealProbe, ARemarkThatIsTooLongSaysNothing) {
    auto talks = node("p1");
    talks.remark = std::string(2000, 'x');
    start({talks}, 30s);
    until(Reach::accepting);
    EXPECT_TRUE(p1().rules.empty());
}

TEST_F(RealProbe, APrimaryThatAnswersNoHeartbeatIsStalledAtOnce) {
    start({node("p1")}, 30s, Heartbeat{10ms, 100ms});
    until(Reach::accepting);
    stop_answering();
    looks_.clear();
    until(Reach::stalled);
    EXPECT_EQ(p1().message, "no answer within 100 ms");
    EXPECT_EQ(p1().role, Role::unknown);
    EXPECT_FALSE(p1().written);
    EXPECT_TRUE(p1().last_contact);
    EXPECT_TRUE(looks_.back());
    answer_again();
    until(Reach::accepting);
    EXPECT_EQ(p1().role, Role::primary);
    EXPECT_TRUE(looks_.back());
    EXPECT_EQ(process_of_p1(), stopped_) << "nobody had to log in again";
}

TEST_F(RealProbe, ALookAtAPrimaryHasTheLimitOfAHeartbeat) {
    start({node("p1")}, 30s, Heartbeat{never, 100ms});
    until(Reach::accepting);
    stop_answering();
    prober_->kick();
    until(Reach::stalled);
    EXPECT_EQ(p1().message, "no answer within 100 ms");
    answer_again();
    until(Reach::accepting);
}

TEST_F(RealProbe, ALateAnswerLeadsToALook) {
    start({node("p1")}, 200ms);
    until([&] {
        if (p1().reach != Reach::accepting) prober_->kick();  // this machine is slow
        return p1().reach == Reach::accepting;
    });
    stop_answering();
    prober_->kick();
    until(Reach::stalled);
    answer_again();
    until(Reach::accepting);
}

// The same server, restarted as a standby without an upstream.
class RealStandbyProbe : public RealProbe {
  protected:
    void SetUp() override {
        test::shell("touch " + server->folder + "/data/standby.signal");
        pg_ctl("restart");
    }
    static void pg_ctl(const std::string& action) {
        test::shell(
            fmt::format("{0}/pg_ctl -D {1}/data -l {1}/log -w {2}", test::server_programs(), server->folder, action));
    }
};

TEST_F(RealStandbyProbe, StatusMessageIsDeliveredBetweenSpacedProbes) {
    auto standby = node("p1");
    standby.min_interval = never;
    start({standby}, 30s);
    until(Reach::accepting);
    prober_->await_candidate(*NodeName::make("p2"));
    for (const std::string message : {"second", "third"}) {
        prober_->say(message);
        prober_->kick();
        wait_for_statement("/* " + message + " */ ");
    }
    EXPECT_EQ(looks_.size(), 1U);
}

TEST_F(RealStandbyProbe, HistoryNeedsNoReplicationLogin) {
    pg_ctl("promote");
    start({node("p1")}, 30s);
    until(Reach::accepting);
    EXPECT_FALSE(p1().history) << "the role may neither replicate nor read files";

    test::shell("psql -X -U postgres -h " + server->folder +
                " -c 'GRANT EXECUTE ON FUNCTION pg_stat_file(text, boolean),"
                " pg_read_binary_file(text, bigint, bigint, boolean) TO pgcm' -c 'SELECT pg_reload_conf()'");
    until([&] {
        prober_->kick();
        return p1().history.has_value();
    });
    const auto history = p1().history.value_or(std::vector<TimelineSwitch>{});
    ASSERT_EQ(history.size(), 1U);
    EXPECT_EQ(history.front().timeline, Timeline{1});
    EXPECT_EQ(to_string(history.front().end), ask("SELECT pg_last_wal_replay_lsn()"));
}

}  // namespace
}  // namespace pgcm::monitor
