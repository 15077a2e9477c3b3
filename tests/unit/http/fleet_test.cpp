#include "http/fleet.hpp"

#include <gtest/gtest.h>

#include "http/router.hpp"

namespace pgcm::http {
namespace {

using output::ClusterState;

class FleetRoutes : public ::testing::Test {
  protected:
    FleetRoutes() {
        board.replace({{"<a>", "a.toml", "main"}, {"b", "b.toml", "main"}}, start);
        board.publish("b", {{}, {}, Verdict::healthy}, start + 3s);
    }
    Response get(std::string_view path, Peer peer, std::string_view token = {}, std::string_view host = {}) const {
        Known known{nullptr, now, nullptr, token};
        known.fleet = &board;
        return answer({"GET", path, "", "", peer, host}, known);
    }

    const BootTime start{100s};
    BootTime now = start;
    FleetBoard board;
};

TEST_F(FleetRoutes, AResultExpires) {
    EXPECT_EQ(board.read(start + 2999ms).back().state(), ClusterState::healthy);
    EXPECT_EQ(board.read(start + 3s).back().state(), ClusterState::unknown);
}

TEST_F(FleetRoutes, AReloadKeepsOnlyResultsOfTheSameCluster) {
    board.replace({{"b", "b.toml", "main"}}, start);
    ASSERT_EQ(board.read(start).size(), 1U);
    EXPECT_EQ(board.read(start).front().state(), ClusterState::healthy);
    board.replace({{"b", "b.toml", "other"}}, start);
    EXPECT_EQ(board.read(start).front().state(), ClusterState::unknown);
}

TEST_F(FleetRoutes, AccessIsThatOfOneCluster) {
    for (const auto* path : {"/", "/status", "/metrics"}) {
        EXPECT_EQ(get(path, Peer::loopback).status, 200) << path;
        EXPECT_EQ(get(path, Peer::remote).status, 403) << path;
        EXPECT_EQ(get(path, Peer::loopback, "", "foreign.example").status, 403) << path;
        EXPECT_EQ(get(path, Peer::loopback, "token").status, 401) << path;
        EXPECT_EQ(get(path, Peer::trusted, "token").status, 200) << path;
    }
}

TEST_F(FleetRoutes, OnlyTheLoopHasAHealthCheck) {
    for (const auto* path : {"/primary", "/replica", "/health", "/events"})
        EXPECT_EQ(get(path, Peer::loopback).status, 404) << path;
    EXPECT_EQ(get("/liveness", Peer::remote).status, 200);
    EXPECT_EQ(get("/heartbeat", Peer::remote).status, 200);
    now += 5s;
    EXPECT_EQ(get("/liveness", Peer::remote).status, 503);
}

TEST_F(FleetRoutes, EachPathHasItsFormat) {
    EXPECT_NE(get("/status", Peer::loopback).body.find(R"("schema":"pgcm.clusters/1")"), std::string::npos);
    EXPECT_TRUE(get("/metrics", Peer::loopback).body.starts_with("# HELP"));
}

TEST_F(FleetRoutes, APausedClusterIsNotHealthy) {
    board.publish("b", {{}, {{AlertCode::paused, Severity::notice, {}, {}}}, Verdict::healthy}, start + 3s);
    EXPECT_EQ(board.read(start).back().state(), ClusterState::paused);
}

TEST_F(FleetRoutes, NamesStayTextOnThePage) {
    const auto page = get("/", Peer::loopback).body;
    EXPECT_NE(page.find("&lt;a&gt; (main)"), std::string::npos);
    EXPECT_EQ(page.find("<a>"), std::string::npos);
}

}  // namespace
}  // namespace pgcm::http
