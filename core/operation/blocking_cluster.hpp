#pragma once
// Probes and queries the cluster for code that does one thing at a time. Its sessions stay open between the calls.
#include <map>

#include "monitor/observer.hpp"
#include "os/blocking.hpp"
#include "os/clock.hpp"
#include "server/server_connection.hpp"

namespace pgcm::operation {

class BlockingCluster {
  public:
    // `application_name` is that of the sessions of query().
    explicit BlockingCluster(config::Config config, std::string_view application_name = "pgcm");

    template <class T>
    T run(asio::awaitable<T> task) {
        return block_on(io_, std::move(task));
    }

    const View& probe(bool with_inventory = false);
    asio::awaitable<void> refresh(bool with_inventory = false);  // the same, within run()
    const View& view() const { return view_; }                   // of the last probe
    // The only primary of the last probe. Error: refused.
    Result<NodeName> primary() const;
    // Probes until the condition holds. Returns false after the timeout.
    bool wait_until(milliseconds timeout, const std::function<bool(const View&)>& condition);

    // Returns the result of the last statement.
    Result<postgres::Table> query(const NodeName& node, std::string sql);
    void disconnect() { connections_.clear(); }
    // Also runs the handlers of the executor.
    void sleep(milliseconds duration);

    const config::Config& config() const { return config_; }
    asio::any_io_executor executor() { return io_.get_executor(); }
    postgres::Resolver& resolver() { return observer_.resolver(); }
    const Clock& clock() const { return clock_; }

  private:
    config::Config config_;
    std::string application_name_;
    SystemClock clock_;
    asio::io_context io_{1};
    monitor::Observer observer_;
    std::map<NodeName, server::ServerConnection> connections_;
    View view_;
};

}  // namespace pgcm::operation
