#include "server/restore_wrapper.hpp"

#include <gtest/gtest.h>

#include <boost/algorithm/string/replace.hpp>

#include "../temporary_folder.hpp"
#include "os/clock.hpp"
#include "os/process.hpp"

namespace pgcm::server {
namespace {

class RestoreWrapperTest : public testing::Test {
  protected:
    RestoreWrapperTest() {
        data_.write("PG_VERSION", "15\n");
        data_.write("pg_stat_tmp/other", "");
    }

    // The exit status, when PostgreSQL calls it in the data directory.
    int call(Restriction restriction, const std::string& command) const {
        auto text = wrapper_text({restriction, command, false, "1.5"}, expiry_);
        boost::replace_all(text, "%%", "%");
        Invocation shell;
        shell.argv = {"sh", "-c", "cd " + data_.path() + "; " + text};
        return wait_for(shell).value().exit_status;
    }

    TemporaryFolder data_;
    WallTime expiry_ = SystemClock{}.wall() + 10min;
};

TEST_F(RestoreWrapperTest, KeepsTheCommandOfTheSite) {
    for (const auto restriction : {Restriction::limited, Restriction::skipped, Restriction::suspended}) {
        for (const std::string command : {"cp a/%f %p", R"(x 'a'\''b' "$1" || exit 1; }; pgcm ')", "a\n# b"}) {
            const auto parsed = parse_wrapper(wrapper_text({restriction, command, true, "1.5"}, expiry_));
            ASSERT_TRUE(parsed) << command;
            EXPECT_EQ(parsed->command, command);
            EXPECT_EQ(parsed->restriction, restriction);
            EXPECT_TRUE(parsed->in_auto_conf);
            EXPECT_EQ(parsed->server_start, "1.5");
        }
    }
    EXPECT_FALSE(parse_wrapper(": other 1 2 ; test -e %f || exit 1; cp %f %p"));
}

TEST_F(RestoreWrapperTest, ALimitedCommandRunsUntilOneCallTimesOut) {
    EXPECT_EQ(call(Restriction::limited, "echo 'a b' >restored"), 0);
    EXPECT_EQ(data_.read("restored"), "a b\n");
    EXPECT_EQ(call(Restriction::limited, "exit 7"), 7);

    EXPECT_EQ(call(Restriction::limited, "sleep 100"), 1);
    EXPECT_EQ(call(Restriction::limited, "exit 7"), 1);

    expiry_ += 1s;  // the next failover
    EXPECT_EQ(call(Restriction::limited, "exit 7"), 7);
}

TEST_F(RestoreWrapperTest, ARestrictionExpires) {
    EXPECT_EQ(call(Restriction::skipped, "exit 7"), 1);
    EXPECT_EQ(call(Restriction::suspended, "exit 7"), 1);

    expiry_ -= 11min;
    EXPECT_EQ(call(Restriction::skipped, "exit 7"), 7);
    EXPECT_EQ(call(Restriction::suspended, "exit 7"), 7);
}

TEST_F(RestoreWrapperTest, ACallOutsideTheDataDirectoryIsNotRestricted) {
    std::filesystem::remove(data_ / "PG_VERSION");
    EXPECT_EQ(call(Restriction::skipped, "exit 7"), 7);
}

}  // namespace
}  // namespace pgcm::server
