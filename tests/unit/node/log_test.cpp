#include "node/log.hpp"

#include <gtest/gtest.h>

#include "os/clock.hpp"

namespace pgcm::node {
namespace {

std::string said(config::LogFormat format) {
    const SystemClock clock;
    testing::internal::CaptureStderr();
    Log(format, 0, clock)
        .say(Level::info, "alert", "a\u0085\u202E größe", {{"message", "b\u009B2J\u2028"}, {"n", std::int64_t{7}}});
    return testing::internal::GetCapturedStderr();
}

// A server's message, or a client's name, may hold them.
TEST(Log, holds_no_character_that_moves_a_terminal) {
    for (const auto format : {config::LogFormat::text, config::LogFormat::json}) {
        const auto line = said(format);
        for (const auto* const character : {"\u0085", "\u009B", "\u202E", "\u2028"})
            EXPECT_EQ(line.find(character), std::string::npos) << line;
        EXPECT_NE(line.find("2J"), std::string::npos);
    }
    EXPECT_NE(said(config::LogFormat::text).find(R"(größe message="b\\xC2\\x9B2J\\xE2\\x80\\xA8" n=7)"),
              std::string::npos)
        << said(config::LogFormat::text);
}

}  // namespace
}  // namespace pgcm::node
