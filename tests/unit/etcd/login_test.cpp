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
    std::vector<int> logins_within(int seconds) {
        std::vector<int> begun;
        for (int second = 0; second <= seconds; ++second, now_ += 1s) {
            if (!login_.begin(members_[next_], now_)) continue;
            begun.push_back(second);
            next_ = (next_ + 1) % members_.size();
        }
        return begun;
    }

    void succeed() { login_.succeed(members_[(next_ + members_.size() - 1) % members_.size()], "token"); }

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

}  // namespace
}  // namespace pgcm::etcd
