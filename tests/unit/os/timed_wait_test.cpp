#include <gtest/gtest.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <ctime>
#include <future>
#include <mutex>

// A deadline from a wall clock that reads ahead is like one from just before the clock was set back.
static thread_local std::time_t wall_clock_ahead_seconds = 0;

extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
    const auto result = static_cast<int>(::syscall(SYS_clock_gettime, clock, time));
    if (result == 0 && clock == CLOCK_REALTIME) time->tv_sec += wall_clock_ahead_seconds;
    return result;
}

namespace pgcm {
namespace {

// The renewal of the virtual IP address waits like this.
TEST(TimedWaitTest, EndsAlthoughTheWallClockIsSetBack) {
    std::mutex mutex;
    std::condition_variable wake;
    const auto waiter = std::async(std::launch::async, [&] {
        wall_clock_ahead_seconds = 3600;
        std::unique_lock lock{mutex};
        wake.wait_for(lock, std::chrono::milliseconds{10});
    });

    EXPECT_EQ(waiter.wait_for(std::chrono::seconds{20}), std::future_status::ready);
    wake.notify_one();
}

}  // namespace
}  // namespace pgcm
