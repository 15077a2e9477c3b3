#pragma once
// Sends requests to the AdminService of one node's agent, authenticated by this host's admin key.
#include <list>

#include "config/config.hpp"
#include "node/admin/channel.hpp"
#include "node/child_call.hpp"
#include "postgres/protocol.hpp"

namespace pgcm::operation {

namespace asio = boost::asio;
using postgres::AdminRequest;

class AdminClient {
  public:
    AdminClient(asio::any_io_executor executor, postgres::Resolver& resolver, const config::Config& config,
                NodeName node);

    // Opens the session unless it is still open, and excludes other commands. An idle agent needs a few seconds to
    // notice it, so open all clients before the first request.
    asio::awaitable<Result<void>> open();
    // Waits for the agent, and checks its key and its privileges.
    asio::awaitable<Result<void>> authenticate();

    // Error: timeout, if the agent may have executed the request.
    template <class... Arguments>
    asio::awaitable<Result<void>> order(AdminRequest request, const Arguments&... arguments) {
        return order_with(request, node::Fields{arguments...});
    }
    asio::awaitable<Result<node::Fields>> call(AdminRequest request, node::Fields arguments);
    // Runs one statement as a superuser in the database pgcm, and returns at most one row. Reconnects if needed.
    asio::awaitable<Result<postgres::Table>> query(std::string sql);

    const NodeName& node() const { return node_; }

  private:
    asio::awaitable<Result<void>> order_with(AdminRequest request, node::Fields arguments);
    asio::awaitable<Result<std::string>> next_message(milliseconds timeout);

    const config::Config& config_;
    NodeName node_;
    node::AdminChannel channel_;
    std::string key_, last_message_;
};

// Adds the operation and its object to the cause.
inline std::unexpected<Error> failed_to(const std::string& operation, Error error) {
    error.what = "could not " + operation + ": " + error.what;
    return fail(std::move(error));
}

// Opens all sessions, and then authenticates each. `operation` is for the error, as in "change pg_hba.conf".
asio::awaitable<Result<void>> connect_all(std::list<AdminClient>& agents, std::string operation);

// A session of pgcm's role in the database that has the tables of `pgcm init`.
postgres::Conninfo schema_conninfo(const config::Config& config, const NodeName& node);

}  // namespace pgcm::operation
