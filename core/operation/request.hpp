#pragma once
// A request to an agent: a setting of pgcm's role on the primary, which holds its own time of expiry (PROTOCOL.md,
// "Commands").
#include "server/server_connection.hpp"

namespace pgcm::operation {

namespace asio = boost::asio;

// Who asks: the Unix user that runs this command (under sudo: root) and the host, as in "root@db1".
std::string user_and_host();

class AgentRequest {
  public:
    enum class State { pending, taken };
    // Error: the agent has declined, or the command gives up.
    using Poll = std::function<asio::awaitable<Result<State>>()>;

    // The connection outlives it.
    AgentRequest(server::ServerConnection& primary, std::string_view setting) : primary_(primary), setting_(setting) {}

    asio::awaitable<Result<void>> submit(std::string text);
    // As the agent has left it. Empty: there is none.
    asio::awaitable<Result<std::string>> read();
    // Best effort, because the request expires anyway.
    asio::awaitable<void> withdraw();
    // Polls until the agent has taken the request. After an error it is withdrawn, so that it surprises nobody later.
    asio::awaitable<Result<void>> await(milliseconds interval, Poll poll);

  private:
    server::ServerConnection& primary_;
    std::string_view setting_;
};

}  // namespace pgcm::operation
