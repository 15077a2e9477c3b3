#include "commands/parameter.hpp"

#include <gtest/gtest.h>

namespace pgcm::commands {
namespace {

TEST(Parameter, QuotesMeanTheSameAsInPostgresqlConf) {
    for (const auto& [written, meant] : {std::pair{"'HIGH:!aNULL'", "HIGH:!aNULL"},
                                         {"'it''s'", "it's"},
                                         {"''", ""},
                                         {"'", "'"},
                                         {"'cp' '%p'", "'cp' '%p'"}})
        EXPECT_EQ(parse_parameter(std::string{"archive_command="} + written).value().value, meant);
}

TEST(Parameter, AResetTakesAName) {
    EXPECT_EQ(set_statement(parse_reset("Work_Mem").value()).value(), R"(ALTER SYSTEM RESET "work_mem")");
    for (const auto* argument : {"work_mem=1MB", "port", "a\"b", ""}) EXPECT_FALSE(parse_reset(argument)) << argument;
}

TEST(Parameter, WeakDurability) {
    for (const auto* argument : {"fsync=off", "synchronous_commit=local", "synchronous_commit=remote_write"})
        EXPECT_TRUE(weakens_durability(parse_parameter(argument).value())) << argument;
    for (const auto* argument : {"fsync=ON", "synchronous_commit=remote_apply", "autovacuum=off"})
        EXPECT_FALSE(weakens_durability(parse_parameter(argument).value())) << argument;
}

}  // namespace
}  // namespace pgcm::commands
