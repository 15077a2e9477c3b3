#include "bootstrap/invitation.hpp"

#include <gtest/gtest.h>

namespace pgcm::bootstrap {
namespace {

const Invitation some{"[cluster]\nname = \"größe\"\n", {{"pgcm", "secret"}}, "15", "7512345678901234567"};

TEST(Invitation, comes_back_with_its_code_alone) {
    const auto code = random_secret();
    const auto sealed = seal(some, code);
    const auto back = unseal(sealed, code);
    ASSERT_TRUE(back) << back.error().what;
    EXPECT_EQ(back->toml, some.toml);
    EXPECT_EQ(back->passwords, some.passwords);
    EXPECT_EQ(back->version, some.version);
    EXPECT_EQ(back->system, some.system);
    EXPECT_EQ(unseal(sealed, random_secret()).error().code, ErrorCode::refused);
}

TEST(Invitation, that_was_changed_or_cut_is_refused) {
    const auto code = random_secret();
    const auto sealed = seal(some, code);
    for (std::size_t at = 0; at < sealed.size(); at += 7) {
        auto other = sealed;
        other[at] = other[at] == '0' ? '1' : '0';
        EXPECT_FALSE(unseal(other, code)) << at;
        EXPECT_FALSE(unseal(sealed.substr(0, at), code)) << at;
    }
    EXPECT_FALSE(unseal("no hexadecimal text", code));
}

TEST(Invitation, shows_nothing_and_is_another_one_each_time) {
    const auto code = random_secret();
    EXPECT_EQ(code.size(), 32U);
    EXPECT_NE(code, random_secret());
    EXPECT_NE(seal(some, code), seal(some, code));
    EXPECT_EQ(seal(some, code).find("secret"), std::string::npos);
    EXPECT_NE(password_of(code).find_first_not_of("0123456789abcdef"), 0U);
    EXPECT_EQ(password_of(code).find(code), std::string::npos) << "who sees the login does not know the code";
}

}  // namespace
}  // namespace pgcm::bootstrap
