#include "os/listener.hpp"

#include <fmt/core.h>

#include <memory>

#include "system.hpp"

namespace pgcm {
namespace {

constexpr int backlog = 512;

std::error_code socket_error() {
    const int error = ::WSAGetLastError();
    if (error == WSAEWOULDBLOCK) return std::make_error_code(std::errc::operation_would_block);
    if (error == WSAEMFILE) return std::make_error_code(std::errc::too_many_files_open);
    return {error, std::system_category()};
}

std::string printed(const sockaddr_storage& name, int size) {
    char host[NI_MAXHOST] = "", port[NI_MAXSERV] = "";
    ::getnameinfo(reinterpret_cast<const sockaddr*>(&name), size, host, sizeof host, port, sizeof port,
                  NI_NUMERICHOST | NI_NUMERICSERV);
    return name.ss_family == AF_INET6 ? fmt::format("[{}]:{}", host, port) : fmt::format("{}:{}", host, port);
}

}  // namespace

// Fills in Listeners; the only one beside them that knows their inside.
struct Opener {
    static std::expected<Listener, std::error_code> open(const addrinfo& info) {
        Listener listener;
        listener.family_ = info.ai_family;
        listener.fd_ =
            ::WSASocketA(info.ai_family, SOCK_STREAM, 0, nullptr, 0, WSA_FLAG_OVERLAPPED | WSA_FLAG_NO_HANDLE_INHERIT);
        if (listener.fd_ == INVALID_SOCKET) return std::unexpected(socket_error());
        const DWORD on = 1;
        const auto set = [&](int level, int option) {
            ::setsockopt(listener.fd_, level, option, reinterpret_cast<const char*>(&on), sizeof on);
        };
        // SO_REUSEADDR would let another program take the port while we have it.
        set(SOL_SOCKET, SO_EXCLUSIVEADDRUSE);
        set(IPPROTO_TCP, TCP_NODELAY);
        if (info.ai_family == AF_INET6) set(IPPROTO_IPV6, IPV6_V6ONLY);
        sockaddr_storage name{};
        int size = sizeof name;
        if (::bind(listener.fd_, info.ai_addr, static_cast<int>(info.ai_addrlen)) != 0 ||
            ::listen(listener.fd_, backlog) != 0 ||
            ::getsockname(listener.fd_, reinterpret_cast<sockaddr*>(&name), &size) != 0)
            return std::unexpected(socket_error());
        listener.address_ = printed(name, size);
        return listener;
    }
};

Listener& Listener::operator=(Listener&& other) noexcept {
    if (this == &other) return *this;
    close();
    fd_ = std::exchange(other.fd_, INVALID_SOCKET);
    family_ = other.family_;
    address_ = std::move(other.address_);
    return *this;
}

void Listener::close() noexcept {
    if (fd_ != INVALID_SOCKET) ::closesocket(fd_);
    fd_ = INVALID_SOCKET;
}

// Two may never listen at the same place there.
void Listener::share() const noexcept {}

std::error_code Listener::accept(StreamSocket& client) const {
    const auto socket = ::accept(fd_, nullptr, nullptr);
    if (socket == INVALID_SOCKET) return socket_error();
    // It would go on telling the event of its listener.
    ::WSAEventSelect(socket, nullptr, 0);
    ::SetHandleInformation(reinterpret_cast<HANDLE>(socket), HANDLE_FLAG_INHERIT, 0);
    boost::system::error_code error;
    client.assign({family_, IPPROTO_TCP}, socket, error);
    if (error) ::closesocket(socket);
    return error;
}

Result<std::vector<Listener>> listen_on(std::string_view address, Beside /*beside*/) {
    if (address.starts_with("unix:")) return no_address(address, "Unix sockets are not supported on Windows");
    const auto place = host_and_port(address);
    if (!place) return fail(place.error());
    addrinfo wanted{};
    wanted.ai_socktype = SOCK_STREAM;
    wanted.ai_flags = AI_NUMERICSERV | AI_PASSIVE;
    addrinfo* found = nullptr;
    if (const int problem = ::getaddrinfo(place->host.c_str(), place->port.c_str(), &wanted, &found); problem != 0)
        return fail(fmt::format("cannot listen on {}: {}", address, ::gai_strerrorA(problem)),
                    "check the host name in serve.listen");
    const std::unique_ptr<addrinfo, void (*)(addrinfo*)> list(found, ::freeaddrinfo);
    std::vector<Listener> listeners;
    std::error_code missing;
    for (const addrinfo* info = found; info != nullptr; info = info->ai_next) {
        auto listener = Opener::open(*info);
        if (listener)
            listeners.push_back(std::move(*listener));
        else
            missing = listener.error();  // "localhost" names ::1 even where IPv6 is switched off
    }
    if (listeners.empty())
        return fail(fmt::format("cannot listen on {}: {}", address, words_of(missing)),
                    missing.value() == WSAEADDRINUSE
                        ? "another process listens there; stop it, or choose another address in [serve] listen"
                        : "");
    return listeners;
}

Result<Listener> adopt(NativeSocket /*socket*/) {
    return fail("socket activation is not supported on Windows");
}

}  // namespace pgcm
