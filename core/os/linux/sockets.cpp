#include "os/sockets.hpp"

#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <boost/asio/redirect_error.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <limits>

namespace pgcm {

bool SocketWatch::watch(NativeSocket socket) {
    close();
    socket_ = socket;
    const int copy = ::fcntl(socket, F_DUPFD_CLOEXEC, 0);
    if (copy < 0) return false;
    boost::system::error_code error;
    handle_.assign({AF_UNSPEC, 0}, copy, error);
    if (error) ::close(copy);
    return !error;
}

boost::asio::awaitable<boost::system::error_code> SocketWatch::ready(boost::asio::socket_base::wait_type what) {
    boost::system::error_code error;
    co_await handle_.async_wait(what, boost::asio::redirect_error(boost::asio::use_awaitable, error));
    co_return error;
}

void SocketWatch::cancel() {
    boost::system::error_code ignored;
    handle_.cancel(ignored);
}

void SocketWatch::close() {
    boost::system::error_code ignored;
    handle_.close(ignored);
}

Resends resends_of(NativeSocket connection) {
    tcp_info info{};
    socklen_t size = sizeof info;
    if (connection < 0 || ::getsockopt(connection, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return {};

    const std::chrono::milliseconds since_sent{info.tcpi_last_data_sent}, since_received{info.tcpi_last_data_recv};
    return {info.tcpi_total_retrans, info.tcpi_retransmits > 0, since_sent - since_received};
}

std::size_t most_sockets() {
    rlimit most{};
    if (::getrlimit(RLIMIT_NOFILE, &most) != 0 || most.rlim_cur == RLIM_INFINITY)
        return std::numeric_limits<std::size_t>::max();
    return static_cast<std::size_t>(most.rlim_cur);
}

}  // namespace pgcm
