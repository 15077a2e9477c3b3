#pragma once
// Starts the processes that carry out planned operations, and starts them again after they have died. They are no part
// of the agent, which reloads with each membership change and only observes during an upgrade.
#include <boost/asio/steady_timer.hpp>
#include <future>

#include "node/disk_writer.hpp"
#include "node/log.hpp"
#include "os/process.hpp"
#include "server/operation_files.hpp"

namespace pgcm::node {

// Commands of the program that are not for users. Each takes the path of the configuration file.
inline constexpr std::string_view operation_worker_command = "internal-operation",
                                  upgrade_worker_command = "internal-upgrade",
                                  upgrade_order_command = "internal-upgrade-order",
                                  backup_worker_command = "internal-backup", privileges_command = "internal-privileges";

class WorkerLauncher {
  public:
    // The references outlive it.
    WorkerLauncher(const config::Config& config, DiskWriter& disk, const Clock& clock, Log& log)
        : config_(config), disk_(disk), clock_(clock), log_(log) {}

    // Does nothing while a worker runs.
    void start_operation();
    void start_backup();
    // Has a child process execute an order of `pgcm upgrade`, `backup` or `restore`, and returns its answer.
    boost::asio::awaitable<Result<std::string>> run_upgrade_order(std::string order);
    // Has a child process update the grants and the schema on the local primary.
    boost::asio::awaitable<Result<void>> update_privileges();

    void check_markers();  // blocks
    bool is_agent_held() const { return seen_.holds_agent; }
    // Keeps the upgrade worker running, and calls `changed` once is_agent_held() differs from `is_held`. Without an
    // upgrade it never wakes up.
    void supervise(const boost::asio::any_io_executor& executor, bool is_held, std::function<void()> changed);
    void end_supervision() { timer_.reset(); }

  private:
    struct Seen {
        bool running = false, holds_agent = false;
    };
    struct Worker {
        milliseconds restart_interval;
        std::optional<Launched> process{};
        BootTime started_at{};
    };
    static Seen read_markers(const std::string& state_dir);
    Invocation invocation_of(std::string_view command) const;
    void start(Worker& worker, std::string_view command);
    void poll_later();
    void poll();

    const config::Config& config_;
    DiskWriter& disk_;
    const Clock& clock_;
    Log& log_;
    Worker worker_{1s};
    Worker backup_worker_{4s};  // the agent learns of its result only with the next check of the host
    Seen seen_;
    std::future<Seen> reading_;
    std::optional<boost::asio::steady_timer> timer_;
    bool was_held_ = false;
    std::function<void()> changed_;
};

}  // namespace pgcm::node
