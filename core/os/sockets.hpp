#pragma once
// Sockets that somebody else has opened, for Asio to wait for.
#include <boost/asio/awaitable.hpp>
#include <boost/asio/generic/stream_protocol.hpp>
#include <chrono>
#include <cstdint>

#include "socket_handle.hpp"  // of this system

namespace pgcm {

using StreamSocket = boost::asio::generic::stream_protocol::socket;
using NativeSocket = boost::asio::detail::socket_type;

// Waits for a socket that somebody else has, libpq say, and reads and writes.
class SocketWatch {
  public:
    explicit SocketWatch(const boost::asio::any_io_executor& executor) : handle_(executor) {}

    // From now on it is this one. False: the system has nothing to wait with.
    bool watch(NativeSocket socket);
    // Returns when it can be read or written, a client waits, or a connection attempt has failed. The error is that of
    // the wait.
    boost::asio::awaitable<boost::system::error_code> ready(boost::asio::socket_base::wait_type what);
    void cancel();
    void close();

  private:
    SocketHandle handle_;
    NativeSocket socket_ = static_cast<NativeSocket>(-1);
};

struct Resends {
    std::uint32_t count = 0;  // how often TCP had to send something again, because the network lost it or its answer
    bool waits = false;       // and nothing has come back since
    std::chrono::milliseconds reply_delay{0};  // from the last data that was sent until the last that has arrived
};
// All zero where it is no TCP connection, or the system does not tell.
Resends resends_of(NativeSocket connection);

// How many this process may have open.
std::size_t most_sockets();

}  // namespace pgcm
