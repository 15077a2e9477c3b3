#include "monitor/host_watch.hpp"

#include <gtest/gtest.h>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/io_context.hpp>
#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace pgcm::monitor {
namespace {

class StoppedClock : public Clock {
  public:
    BootTime now() const override { return time; }
    WallTime wall() const override { return {}; }
    BootTime time{1h};
};

// A standby was cut off from all others for longer than failover_after. In the moment in which its network is back it
// still remembers a primary that does not answer.
TEST(HostWatch, believes_in_a_network_that_came_back_once_the_others_were_looked_at) {
    std::string folder = "/tmp/pgcm-network-XXXXXX";
    ASSERT_NE(mkdtemp(folder.data()), nullptr);
    const auto cable = folder + "/plugged";
    std::ofstream{cable} << "in";
    config::Config config;
    config.network.command.argv = {"test", "-e", cable};
    config.command_timeout = 10s;
    config.policy.scan_period = config.policy.probe_timeout = 1s;
    StoppedClock clock;
    postgres::Resolver resolver;
    HostWatch host(config, clock, resolver, {});
    asio::io_context io;
    const auto look = [&] {
        asio::co_spawn(io, host.look(false), asio::detached);
        io.restart();
        io.run();
        return host.latest().network;
    };
    EXPECT_EQ(look(), Network::up);
    std::filesystem::remove(cable);
    EXPECT_EQ(look(), Network::down);
    std::ofstream{cable} << "in";
    EXPECT_EQ(look(), Network::down);
    clock.time += 1999ms;
    EXPECT_EQ(look(), Network::down);
    clock.time += 1ms;
    EXPECT_EQ(look(), Network::up);
    clock.time += 1ms;
    EXPECT_EQ(look(), Network::up);
    std::filesystem::remove_all(folder);
}

TEST(HostWatch, notices_an_unwritable_disk_under_a_server_that_still_commits) {
    const config::Config config;
    StoppedClock clock;
    postgres::Resolver resolver;
    server::DiskUse disk;
    HostWatch host(config, clock, resolver, {}, {},
                   [&]() -> asio::awaitable<Result<server::DiskUse>> { co_return disk; });
    const auto error_after = [&](milliseconds time) {
        clock.time += time;
        asio::io_context io;
        asio::co_spawn(io, host.look(false), asio::detached);
        io.run();
        return host.latest().disk_error;
    };
    EXPECT_EQ(error_after(0s), "");
    disk.error = "No space left on device";
    EXPECT_EQ(error_after(10s), disk.error);
}

}  // namespace
}  // namespace pgcm::monitor
