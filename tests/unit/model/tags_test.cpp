#include "model/tags.hpp"

#include <gtest/gtest.h>

namespace pgcm {
namespace {

TEST(Tags, are_pairs_with_commas_between_them) {
    EXPECT_EQ(parse_tags(""), Tags{});
    EXPECT_EQ(parse_tags("dc=a"), (Tags{{"dc", "a"}}));
    EXPECT_EQ(parse_tags(" dc = a b, x=y=z,"), (Tags{{"dc", "a b"}, {"x", "y=z"}}));
    for (const auto* text : {"dc", "dc=", "=a", "dc=a,b", "dc=a,,x=y", "dc=a,dc=b"})
        EXPECT_FALSE(parse_tags(text)) << text;
}

}  // namespace
}  // namespace pgcm
