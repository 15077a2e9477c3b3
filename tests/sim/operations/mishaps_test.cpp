// Each operation with each mishap before each task. PGCM_TELL=1 prints the story of each world that fails, and
// PGCM_TELL="a stop save: kill" plays that one alone, with the decisions of the agents.
#include <gtest/gtest.h>

#include "operations.hpp"

namespace pgcm::sim {
namespace {

using Variant = std::pair<OperationKind, Layout>;

const std::vector<Variant> variants{
    {OperationKind::upgrade, Layout::three},      {OperationKind::upgrade, Layout::linked},
    {OperationKind::upgrade, Layout::loose},      {OperationKind::upgrade, Layout::witnessed},
    {OperationKind::rollback, Layout::three},     {OperationKind::rollback, Layout::linked},
    {OperationKind::upgrade, Layout::kept},       {OperationKind::rollback, Layout::kept},
    {OperationKind::restore, Layout::three},      {OperationKind::restore, Layout::absent},
    {OperationKind::restore, Layout::loose},      {OperationKind::restore, Layout::witnessed},
    {OperationKind::restore, Layout::five},       {OperationKind::rollback, Layout::five},
    {OperationKind::undo_restore, Layout::three}, {OperationKind::rolling_restart, Layout::three}};

// Returns the points that it has reached.
std::vector<Point> play(const Variant& variant, const Mishaps& mishaps, std::uint64_t seed = 1) {
    std::string name;
    for (const auto& [point, mishap] : mishaps)
        name += (name.empty() ? "" : ", ") + point + ": " + std::string{name_of(mishap)};
    const auto* variable = std::getenv("PGCM_TELL");
    const std::string told = variable == nullptr ? "" : variable;
    if (told.size() > 1 && !name.empty() && told != name && mishaps.size() == 1 && seed == 1) return {};

    Operations operations{variant.first, variant.second, seed};
    operations.world.telling = !name.empty() && told == name;
    try {
        operations.run(mishaps);
    } catch (const Violation& violation) {
        std::string story;
        if (told == "1" || operations.world.telling)
            for (const auto& line : operations.world.story()) story += "\n" + line;
        ADD_FAILURE() << violation.what << " [" << name << "] seed " << seed << story;
    }
    return operations.points;
}

struct OperationWorlds : testing::TestWithParam<Variant> {
    // Of all pairs of a point and a mishap.
    static void play_every(std::size_t nth) {
        const auto points = play(GetParam(), {});
        ASSERT_GE(points.size(), 10U);
        RecordProperty("points", static_cast<int>(points.size()));
        std::size_t count = 0;
        for (const auto& point : points)
            for (const auto& [mishap, name] : enum_names<Mishap>)
                if (++count % nth == 0 && !(HasFailure() && GTEST_FLAG_GET(fail_fast)))
                    play(GetParam(), {{point, mishap}});
    }

    // The next one strikes at a point that is reached after the last.
    static void play_several(std::uint64_t seed) {
        Dice dice{seed};
        Mishaps mishaps;
        auto points = play(GetParam(), {}, seed);
        for (int next = 0; mishaps.size() < 3 && next < std::ssize(points); ++next) {
            next += dice.below(static_cast<int>(points.size()) - next);
            mishaps[points.at(static_cast<std::size_t>(next))] = static_cast<Mishap>(dice.below(enumerators<Mishap>()));
            points = play(GetParam(), mishaps, seed);
        }
    }
};

TEST(KnownOperationWorlds, Hold) {
    using enum OperationKind;
    const std::vector<std::tuple<Variant, Point, Mishap>> known{
        {{rollback, Layout::linked}, "a standbys save", Mishap::dead_host},  // its unseen term overruled the successor
        {{rollback, Layout::three}, "a start start", Mishap::dead_host},     // it returned with the other version
        {{upgrade, Layout::linked}, "a standbys save", Mishap::dead_host},   // the keeper gave up a running copy
        {{rollback, Layout::kept}, "a release release_agent", Mishap::blackout},  // no standby had recorded its copy
        {{upgrade, Layout::kept}, "a release release_agent", Mishap::blackout},
        {{upgrade, Layout::kept}, "c serve save", Mishap::dead_peer},  // c would clone only the lost keeper
        {{restore, Layout::loose}, "b release_new save", Mishap::blackout},
        {{restore, Layout::witnessed}, "a release_new save", Mishap::dead_host},
        {{restore, Layout::witnessed}, "b release_new end", Mishap::dead_peer},  // its locks outbid the candidate
        {{restore, Layout::absent}, "a serve publish", Mishap::dead_peer}};
    for (const auto& [variant, point, mishap] : known)
        EXPECT_EQ(std::ranges::count(play(variant, {{point, mishap}}), point), 1) << point << " is not reached";
}

TEST(KnownOperationWorlds, StandbysWithoutSpaceRollBackInTurn) {
    const auto roll_back = [](const Mishaps& mishaps) {
        Operations operations{OperationKind::rollback, Layout::kept, 1};
        operations.host(1).lacks_space = operations.host(2).lacks_space = true;
        try {
            operations.run(mishaps);
        } catch (const Violation& violation) {
            ADD_FAILURE() << violation.what;
        }
        return std::pair{operations.points, operations.most_hosts_without_data};
    };
    const auto [points, without_data] = roll_back({});
    EXPECT_EQ(without_data, 1);
    for (const auto& point : points)
        for (const auto mishap : {Mishap::kill, Mishap::error, Mishap::power_cut, Mishap::blackout}) {
            SCOPED_TRACE(point + ": " + std::string{name_of(mishap)});
            if (point.ends_with("restore_old_copy")) roll_back({{point, mishap}});
        }
}

TEST_P(OperationWorlds, Sample) {
    play_every(10);
}

TEST_P(OperationWorlds, SweepOfAllMishaps) {
    play_every(1);
}

TEST_P(OperationWorlds, SweepOfSeveralMishaps) {
    for (std::uint64_t seed = 2; seed < 100; ++seed) play_several(seed);
}

INSTANTIATE_TEST_SUITE_P(All, OperationWorlds, testing::ValuesIn(variants), [](const auto& test) {
    return std::string{name_of(test.param.first)} + "_" + std::string{name_of(test.param.second)};
});

}  // namespace

}  // namespace pgcm::sim
