#pragma once
// A connection to the local server that a standby opens ahead of its promotion.
#include "server/operations.hpp"
#include "server/server_connection.hpp"

namespace pgcm::node {

class WarmConnection {
  public:
    // Logs in once, in the background. This object and the site's references outlive the executor's work.
    void open(const boost::asio::any_io_executor& executor, const server::Site& site);
    void close();
    // Null unless the login has succeeded.
    std::shared_ptr<server::ServerConnection> take() { return std::exchange(ready_, nullptr); }

  private:
    boost::asio::awaitable<void> log_in(std::shared_ptr<server::ServerConnection> connection);

    std::shared_ptr<server::ServerConnection> wanted_, ready_;
};

}  // namespace pgcm::node
