#include "etcd/login.hpp"

#include <gtest/gtest.h>

#include <deque>

#include "os/clock.hpp"

namespace pgcm::etcd {
namespace {

class Login : public testing::Test {
  protected:
    Login() {
        for (int i = 0; i < 9; ++i) members_.emplace_back("http://127.0.0.1:2379", config::Etcd{}, resolver_, clock_);
    }

    // The connections take turns to ask each second, and etcd answers none. Returns the seconds in which one began.
    // `wait`: for how long the client of a login waits for the answer; it never calls again.
    std::vector<int> logins_within(int seconds, milliseconds wait = 1h) {
        std::vector<int> begun;
        for (int second = 0; second <= seconds; ++second, now_ += 1s) {
            if (!login_.begin(members_[next_], now_)) continue;
            login_.wait_until(members_[next_], now_ + wait);
            begun.push_back(second);
            next_ = (next_ + 1) % members_.size();
        }
        return begun;
    }

    void succeed() { login_.succeed(members_[(next_ + members_.size() - 1) % members_.size()], "token"); }

    std::string token_after_doubting(const std::string& token) {
        login_.doubt(token, now_);
        return login_.token();
    }

  private:
    postgres::Resolver resolver_;
    SystemClock clock_;
    std::deque<Connection> members_;
    SharedLogin login_;
    std::size_t next_ = 0;
    BootTime now_{};
};

// Each further login slows down an etcd that is busy with the hashes of the others.
TEST_F(Login, unanswered_logins_get_ever_more_time) {
    EXPECT_EQ(logins_within(70), (std::vector{0, 2, 6, 14, 30, 46, 62}));
}

TEST_F(Login, a_frozen_member_does_not_delay_later_logins) {
    for (int round = 0; round < 3; ++round) {
        EXPECT_EQ(logins_within(2), (std::vector{0, 2}));
        succeed();
    }
}

TEST_F(Login, a_slow_etcd_is_remembered) {
    logins_within(14);
    succeed();
    EXPECT_EQ(logins_within(8), (std::vector{0, 8}));
}

TEST_F(Login, a_login_that_nobody_awaits_is_overtaken_at_once_however_slow_etcd_was) {
    for (int round = 0; round < 2; ++round) {
        logins_within(14);
        succeed();
        EXPECT_EQ(logins_within(1, 500ms), (std::vector{0, 1}));
        succeed();
    }
}

TEST_F(Login, clients_that_call_rarely_do_not_flood_etcd_with_logins) {
    EXPECT_EQ(logins_within(40, 500ms), (std::vector{0, 1, 3, 6, 11, 20, 36}));
}

// A read that spends its time on a login says nothing about the token that the login has brought.
TEST_F(Login, only_the_token_that_a_read_began_with_is_doubted) {
    logins_within(0);
    succeed();
    EXPECT_EQ(token_after_doubting("rejected"), "token");
    EXPECT_EQ(token_after_doubting("token"), "");
}

}  // namespace
}  // namespace pgcm::etcd
