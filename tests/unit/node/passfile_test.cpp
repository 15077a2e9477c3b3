#include "node/passfile.hpp"

#include <gtest/gtest.h>

namespace pgcm::node {
namespace {

TEST(Passfile, ReplacesOnlyTheRolesOwnPassword) {
    const Passwords from{{"pgcm", "a:b"}, {"replicator", "r"}}, to{{"pgcm", "new"}, {"replicator", "x\\y"}};
    const std::string text =
        "# *:*:*:pgcm:a\\:b\nwitness:*:*:pgcm:own\n\\:\\:1:*:*:pgcm:a\\:b\r\n*:*:*:app:r\n*:*:*:replicator:r";
    const auto replaced = with_replaced_passwords(text, from, to);
    EXPECT_EQ(replaced,
              "# *:*:*:pgcm:a\\:b\nwitness:*:*:pgcm:own\n\\:\\:1:*:*:pgcm:new\r\n*:*:*:app:r\n*:*:*:replicator:x\\\\y");
    EXPECT_EQ(with_replaced_passwords(replaced, to, from), text);
}

TEST(Passfile, RemovesAllEntriesOfARole) {
    EXPECT_EQ(without_role("h:*:*:pgcm:a\n# note\n*:*:pgcm:app:b\n*:*:*:pgcm:c", "pgcm"), "# note\n*:*:pgcm:app:b\n");
}

}  // namespace
}  // namespace pgcm::node
