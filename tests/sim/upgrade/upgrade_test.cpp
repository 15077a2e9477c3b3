// PROTOCOL.md, "Major upgrades": whatever strikes, no agent acts beside the coordinator or on the other version, no
// acknowledged commit is lost unless the operator gives it up, and the operation ends.
#include <gtest/gtest.h>

#include "hosts.hpp"

namespace pgcm::sim::upgrades {
namespace {

using operation::OperationKind;

constexpr std::array faults{Fault::kill_worker, Fault::power_off, Fault::fail_task, Fault::request_rollback};

void prepare(Cluster& cluster, OperationKind kind) {
    if (kind == OperationKind::rollback) {
        cluster.begin(OperationKind::upgrade);
        cluster.finish();
        ASSERT_EQ(cluster.version(), new_version);
        for (int i = 0; i < 200; ++i) cluster.step();
    }
    cluster.begin(kind);
}

// Returns false if the operation has ended before that host began so many tasks.
bool strike_at(int tasks, Fault fault, std::size_t host, OperationKind kind, bool links) {
    Cluster cluster{static_cast<std::uint64_t>(tasks), links};
    prepare(cluster, kind);
    while (cluster.tasks_of(host) < tasks && !cluster.has_ended()) cluster.step();
    if (cluster.has_ended()) return false;

    cluster.strike(fault, host);
    cluster.finish();
    if (fault == Fault::kill_worker && host == 0) {
        EXPECT_EQ(cluster.version(), kind == OperationKind::upgrade ? new_version : old_version) << tasks;
    }
    return true;
}

using Variant = std::tuple<OperationKind, bool>;
struct MajorUpgrade : testing::TestWithParam<Variant> {};

TEST_P(MajorUpgrade, SurvivesEachFaultBeforeAndAfterEachTask) {
    const auto [kind, links] = GetParam();
    for (const auto fault : faults)
        for (const std::size_t host : {0U, 1U, 2U}) {
            const bool strikes_coordinator = fault == Fault::fail_task || fault == Fault::request_rollback;
            if (strikes_coordinator && host != 0) continue;

            int tasks = 0;
            while (strike_at(tasks, fault, host, kind, links)) ++tasks;
            EXPECT_GT(tasks, 40);
        }
}

TEST_P(MajorUpgrade, SurvivesSeveralFaults) {
    const auto [kind, links] = GetParam();
    for (std::uint64_t seed = 1; seed <= 500; ++seed) {
        Cluster cluster{seed, links};
        prepare(cluster, kind);
        auto& dice = cluster.dice();
        for (int left = 1 + dice.below(8); left > 0; --left) {
            for (int steps = dice.below(dice.chance(0.5) ? 30 : 300); steps > 0; --steps) cluster.step();
            const auto fault = faults.at(static_cast<std::size_t>(dice.below(dice.chance(0.3) ? 4 : 3)));
            cluster.strike(fault, static_cast<std::size_t>(dice.below(3)));
        }
        ASSERT_NO_THROW(cluster.finish());
    }
}

INSTANTIATE_TEST_SUITE_P(All, MajorUpgrade,
                         testing::Combine(testing::Values(OperationKind::upgrade, OperationKind::rollback),
                                          testing::Bool()));

}  // namespace
}  // namespace pgcm::sim::upgrades
