#pragma once
// Probes and queries the cluster for code that does one thing at a time. Its sessions stay open between the calls.
#include <map>

#include "monitor/observer.hpp"
#include "operation/cluster.hpp"
#include "os/blocking.hpp"
#include "os/clock.hpp"
#include "server/server_connection.hpp"

namespace pgcm::operation {

class BlockingCluster final : public Cluster {
  public:
    // `application_name` is that of the sessions of query().
    explicit BlockingCluster(config::Config config, std::string_view application_name = "pgcm");

    template <class T>
    T run(asio::awaitable<T> task) {
        return block_on(io_, std::move(task));
    }

    const View& probe() override { return probe(false); }
    const View& probe(bool with_inventory);
    asio::awaitable<void> refresh(bool with_inventory = false);  // the same, within run()

    // Returns the result of the last statement.
    Result<postgres::Table> query(const NodeName& node, std::string sql) {
        return query_as(application_name_, node, std::move(sql));
    }
    void disconnect() { connections_.clear(); }
    Result<void> open_session(const NodeName& node, std::string_view name) override;
    void close_session(const NodeName& node, std::string_view name) override {
        connections_.erase({node, std::string{name}});
    }

    // store.cpp
    Result<StoredOperation> read_operation(const NodeName& primary) override;
    Result<void> change_operation(const NodeName& primary, const Change& change) override;
    void record_in_history(const PlannedOperation& operation, const PlannedStep& step) const override;

    // Also runs the handlers of the executor.
    void sleep(milliseconds duration) override;

    const config::Config& config() const override { return config_; }
    asio::any_io_executor executor() { return io_.get_executor(); }
    postgres::Resolver& resolver() { return observer_.resolver(); }
    const Clock& clock() const override { return clock_; }

  private:
    Result<postgres::Table> query_as(const std::string& application_name, const NodeName& node, std::string sql);

    config::Config config_;
    std::string application_name_;
    SystemClock clock_;
    asio::io_context io_{1};
    monitor::Observer observer_;
    std::map<std::pair<NodeName, std::string>, server::ServerConnection> connections_;
};

}  // namespace pgcm::operation
