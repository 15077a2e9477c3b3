#include "output/fleet.hpp"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "samples.hpp"

namespace pgcm::output {
namespace {

FleetRow probed_row(const std::string& name, const View& view, Verdict verdict,
                    const std::vector<Severity>& alerts = {}) {
    ProbedCluster probed{view, {}, verdict};
    for (const auto severity : alerts) probed.alerts.push_back({AlertCode::no_standby, severity, {}, {}});
    return {name, name + ".toml", "orders", {}, std::make_shared<const ProbedCluster>(probed)};
}

Fleet every_state() {
    auto rejecting = samples::node("p2", Reach::rejecting);
    rejecting.sqlstate = "28P01";
    rejecting.message = "wrong password";
    const auto silent = samples::node("p1", Reach::silent);

    Fleet fleet{
        probed_row("orders", samples::healthy(), Verdict::healthy),
        probed_row("b", samples::healthy(), Verdict::degraded, {Severity::warning}),
        probed_row("c", samples::healthy(), Verdict::degraded, {Severity::critical, Severity::warning}),
        {"d", "d.toml", "main"},
        {"e", "e.toml", "", Error{ErrorCode::usage, "e.toml: \x1b[31m", ""}},
        probed_row("f", samples::view({silent, rejecting}), Verdict::no_primary),
        probed_row("g", samples::view({silent, samples::node("p2", Reach::stalled)}), Verdict::no_primary),
        probed_row("h", samples::no_primary(), Verdict::no_primary),
        probed_row("i", samples::two_primaries(), Verdict::many_primaries),
        probed_row("a", samples::healthy(), Verdict::healthy),
    };
    sort_worst_first(fleet);
    return fleet;
}

TEST(FleetOutput, WorstComesFirst) {
    std::string order;
    for (const auto& row : every_state()) order += row.name + ":" + std::string{name_of(row.state())} + " ";
    EXPECT_EQ(order,
              "i:many_primaries h:no_primary g:unreachable f:login_failed e:invalid d:unknown c:degraded b:degraded "
              "a:healthy orders:healthy ");
}

TEST(FleetOutput, CellsSummarizeACluster) {
    const auto fleet = every_state();
    EXPECT_EQ(cells_of(fleet[0]).primary, "p1, p2");
    EXPECT_EQ(cells_of(fleet[1]).nodes, "2/3");
    EXPECT_EQ(cells_of(fleet[2]).problem, "no node answers; p1: silent");
    EXPECT_EQ(cells_of(fleet[3]).problem, "p2: wrong password");
    EXPECT_TRUE(cells_of(fleet[6]).problem.ends_with(" (+1 more)"));
    EXPECT_EQ(cells_of(fleet[8]).title, "a (orders)");
    EXPECT_EQ(cells_of(fleet[9]).title, "orders");
    EXPECT_EQ(cells_of(fleet[9]).lag, "232 B");
    EXPECT_EQ(fleet_table(fleet, {}).find('\x1b'), std::string::npos);
    EXPECT_EQ(fleet_summary({fleet[1]}), "1 cluster: 1 no primary");
}

TEST(FleetOutput, JsonRowsHaveTheSameFields) {
    const auto json = nlohmann::json::parse(fleet_json(every_state(), false));
    EXPECT_EQ(json["state"], "many_primaries");
    EXPECT_TRUE(json["clusters"][0]["primary"].is_null());
    EXPECT_EQ(json["clusters"][9],
              nlohmann::json::parse(R"({"name": "orders", "file": "orders.toml", "cluster": "orders",
        "state": "healthy", "problem": null, "primary": "p1", "nodes": 3, "accepting": 3, "lag_bytes": 232, "alerts": []})"));
    for (const auto& row : json["clusters"]) EXPECT_EQ(row.size(), json["clusters"][9].size());
}

TEST(FleetOutput, EachMetricIsOneGroup) {
    std::istringstream lines{fleet_metrics(every_state())};
    std::set<std::string> families;
    std::string current;
    for (std::string line; std::getline(lines, line);) {
        if (line.starts_with("# HELP ")) {
            current = line.substr(7, line.find(' ', 7) - 7);
            EXPECT_TRUE(families.insert(current).second) << line;
        } else if (!line.starts_with("# TYPE " + current + " ")) {
            EXPECT_TRUE(line.starts_with(current + "{cluster=\"")) << line;
        }
        const bool is_unprobed = line.find("cluster=\"d\"") != std::string::npos;
        EXPECT_TRUE(!is_unprobed || current == "pgcm_cluster_state" || line.ends_with(" 0")) << line;
    }
    EXPECT_TRUE(families.contains("pgcm_lag_bytes"));
}

}  // namespace
}  // namespace pgcm::output
