#pragma once
// What the agent knows of its own host, looked at beside the probes.

#include "config/config.hpp"
#include "model/alert.hpp"
#include "model/local_host.hpp"
#include "model/observation.hpp"
#include "postgres/resolver.hpp"
#include "server/data_directory/data_directory.hpp"

namespace pgcm::monitor {

namespace asio = boost::asio;

// How full it is, for a command: asked in a child with a deadline; empty: nobody knows.
asio::awaitable<std::optional<server::DiskUse>> ask_disk(const config::Config& config);
// disk_full, when that is so.
std::optional<Alert> alert_of(const server::DiskUse& disk, const std::optional<NodeName>& node);

class HostWatch {
  public:
    // Looks at the data directory (in a child with a deadline); what went wrong is in the answer.
    using Inspect = std::function<asio::awaitable<LocalHost>()>;
    // Whether this postmaster has ended, and /proc shows no process of the local server; touches no disk.
    using Gone = std::function<bool(int postmaster)>;
    // Tries the disk, in a child with a deadline. Error: timeout, when it hangs; any other: nobody knows.
    using TryDisk = std::function<asio::awaitable<Result<server::DiskUse>>()>;

    HostWatch(const config::Config& config, const Clock& clock, postgres::Resolver& resolver, Inspect inspect,
              Gone gone = {}, TryDisk try_disk = {});

    // Looks at the network, now and then at the disk, and at the data directory only with `at_directory`: both cost a
    // process.
    asio::awaitable<void> look(bool at_directory);
    // Whether the local server, a primary a moment ago, has died: true as soon as none of its processes is left, and
    // latest() says so then. False when some are left after 100 ms, or when /proc did not show them before. Faster than
    // look(), for it does not read the directory; `timeline` is the last one that the server was seen on.
    asio::awaitable<bool> see_death(std::optional<Timeline> timeline);
    const LocalHost& latest() const { return latest_; }

    // While the server does not serve, the disk is tried more often.
    void suspect_disk(bool is_suspected) { is_suspected_ = is_suspected; }

    // Empty: nobody knows.
    const std::optional<server::DiskUse>& disk() const { return disk_; }

  private:
    asio::awaitable<void> look_at_disk();
    asio::awaitable<void> look_at_network();

    const config::Config& config_;
    const Clock& clock_;
    postgres::Resolver& resolver_;
    Inspect inspect_;
    Gone gone_;
    bool in_sight_ = false;  // gone_ sees the server that was looked at last
    LocalHost latest_;
    std::optional<BootTime> cut_off_until_;  // the network was down, and is not believed in before; max(): it is down
    TryDisk try_disk_;
    std::optional<server::DiskUse> disk_;
    std::optional<BootTime> disk_tried_at_;
    bool is_suspected_ = false;
};

}  // namespace pgcm::monitor
