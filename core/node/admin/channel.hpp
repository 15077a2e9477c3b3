#pragma once
// Carries messages between a command and an agent, whose sessions on one server read each other's last statement in
// pg_stat_activity. That needs no port, no write and no replay, so it also works on a delayed standby.
//
// Whoever has the password of pgcm's role can read and forge these messages. So the agent first sends a random
// challenge; each request is encrypted with the admin key for request_purpose(), and its reply for reply_purpose().
// An empty reply means that the agent could not decrypt the request.
#include <optional>
#include <string>

#include "model/node_name.hpp"
#include "postgres/session.hpp"

namespace pgcm::node {

// The application_name of each side.
inline constexpr std::string_view admin_client_session = "pgcm admin client";
inline constexpr std::string_view admin_agent_session = "pgcm admin agent";
inline constexpr milliseconds admin_poll_interval = 20ms;

// A request is valid once, for one agent, and in its order: `previous` is the agent's last message.
std::string request_purpose(const NodeName& node, const std::string& previous);
std::string reply_purpose(const std::string& request);

// SQL for the pid and the statement of the oldest session of this role with that name.
std::string oldest_session_sql(std::string_view name);

class AdminChannel {
  public:
    AdminChannel(boost::asio::any_io_executor executor, postgres::Resolver& resolver, milliseconds timeout)
        : session_(std::move(executor), resolver), timeout_(timeout) {}

    // Error: busy, if another session has that name.
    boost::asio::awaitable<Result<void>> open(postgres::Conninfo conninfo, std::string_view name);
    void close() { session_.close(); }
    bool is_open() const { return session_.connected(); }
    bool has_peer() const { return !peer_pid_.empty(); }

    // A message consists of hexadecimal digits.
    void send(const std::string& message) { outgoing_ += message + '.'; }
    std::optional<std::string> receive();
    // Transfers one piece in each direction. An error closes the channel.
    boost::asio::awaitable<Result<void>> exchange();

  private:
    void read_frame(const std::string& frame);

    postgres::Session session_;
    milliseconds timeout_;
    std::string_view peer_name_;
    std::string pid_, peer_pid_, outgoing_, incoming_;
    std::size_t piece_size_ = 0;
    std::size_t acknowledged_ = 0, received_ = 0;  // bytes since the channel was opened
};

}  // namespace pgcm::node
