#pragma once
// Keeps the WAL archive free of gaps across failovers (PROTOCOL.md, "The WAL archive"). It works from the agent's
// probes and beside its actions, so that no failover waits for it.
#include <boost/asio/cancellation_signal.hpp>

#include "agent/archive_position.hpp"
#include "config/config.hpp"
#include "node/disk_writer.hpp"
#include "node/log.hpp"
#include "server/data_directory/archive_backlog.hpp"
#include "server/server_connection.hpp"

namespace pgcm::agent {

class ArchiveTracker {
  public:
    // The references outlive it.
    ArchiveTracker(boost::asio::any_io_executor executor, const config::Config& config, const Clock& clock,
                   postgres::Resolver& resolver, node::DiskWriter& disk, node::LoopPoster::Post post, node::Log& log);

    // To be called with each view. Begins what is due, and returns at once.
    void observe(const View& view, bool is_operation_running);
    void stop();
    std::optional<Alert> alert() const;

  private:
    using Task = boost::asio::awaitable<void>;

    void start(Task task);
    Task archive_backlog(Observation primary, Lsn begin);
    boost::asio::awaitable<std::int64_t> count_archived();
    void record(const server::BacklogResult& result, const Observation& primary, Lsn from, Lsn begin);
    Task change_slot(std::string sql);
    Task unblock_archiver();
    Task check_gap(NodeName primary);
    void remember(const ArchivePosition& position);
    server::ServerConnection connection_to(const NodeName& node);

    boost::asio::any_io_executor executor_;
    const config::Config& config_;
    const Clock& clock_;
    postgres::Resolver& resolver_;
    node::DiskWriter& disk_;
    node::Log& log_;
    boost::asio::cancellation_signal cancel_;
    bool running_ = false, stopped_ = false;

    std::optional<ArchivePosition> position_;  // empty until the file is read
    BootTime due_at_{}, gap_due_at_{}, unblock_due_at_{};
    std::optional<Timeline> caught_up_on_;
    std::optional<Lsn> visited_;  // a pass through the backlog continues here
    std::optional<std::int64_t>
        archived_at_refusal_;  // the archiver's count after a pass that left possible duplicates
    std::string backlog_error_, slot_error_;
};

}  // namespace pgcm::agent
