#include "model/instance_hint.hpp"

#include <gtest/gtest.h>

namespace pgcm {
namespace {

TEST(InstanceHint, NamesTheInstance) {
    const auto adapted = [](const std::string& hint) { return hint_for_instance(hint, "s"); };
    EXPECT_EQ(adapted("pgcm status; journalctl -u pgcm-watch"), "pgcm -I s status; journalctl -u pgcm-watch@s");
    EXPECT_EQ(adapted("run `pgcm remove p3`, then: `pgcm status`"),
              "run `pgcm -I s remove p3`, then: `pgcm -I s status`");
    for (const auto* hint :
         {"", "pgcm", "pgcm ", "see pgcm-watch(1)", "run pgcm as root", "start pgcm-watch@s", "pgcm, status"})
        EXPECT_EQ(adapted(hint), hint);
    EXPECT_EQ(hint_for_instance("pgcm status", ""), "pgcm status");
}

}  // namespace
}  // namespace pgcm
