#include "http/server.hpp"

#include <atomic>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <cstring>
#include <future>
#include <thread>

#include "http/connection.hpp"
#include "model/assert.hpp"
#include "os/host.hpp"
#include "os/listener.hpp"
#include "os/signals.hpp"

namespace pgcm::http {

namespace asio = boost::asio;

namespace {

// A coroutine that fails (for want of memory) ends alone; the server goes on.
constexpr auto end_alone = [](const std::exception_ptr&) {};

// One address where clients are accepted.
struct ListeningSocket {
    ListeningSocket(asio::io_context& io, Listener opened, std::string asked_for)
        : configured(std::move(asked_for)), listener(std::move(opened)), watched(io.get_executor()), pause(io) {
        if (!watched.watch(listener.native())) throw std::bad_alloc{};
    }
    ~ListeningSocket() { close(); }
    ListeningSocket(const ListeningSocket&) = delete;
    ListeningSocket& operator=(const ListeningSocket&) = delete;

    void close() {
        closed = true;
        watched.close();
        pause.cancel();
        listener.close();
    }

    const std::string configured;  // the address as it was asked for; empty: a passed socket
    bool closed = false;
    Listener listener;
    SocketWatch watched;
    asio::steady_timer pause;
};

using ListeningSockets = std::vector<std::shared_ptr<ListeningSocket>>;  // shared with the coroutine that accepts there

// The loop needs descriptors of its own: probes, files, children.
Limits affordable(Limits limits) {
    limits.connections = std::min(limits.connections, most_sockets() / 2);
    return limits;
}

// Of IPv6 addresses one client may have a whole /64.
Connection::Origin origin_of(const Connection::Socket& socket) {
    boost::system::error_code error;
    const auto peer = socket.remote_endpoint(error);
    if (error) return {Peer::remote, "?", false};
    const int family = peer.protocol().family();
    if (family != asio::ip::tcp::v4().family() && family != asio::ip::tcp::v6().family())
        return {Peer::trusted, {}, true};
    asio::ip::tcp::endpoint place;
    std::memcpy(place.data(), peer.data(), std::min(peer.size(), place.capacity()));
    const auto address = place.address();
    const auto bytes = [](const auto& all, std::size_t count) { return std::string(all.begin(), all.begin() + count); };
    return {address.is_loopback() ? Peer::loopback : Peer::remote,
            address.is_v4() ? bytes(address.to_v4().to_bytes(), 4) : bytes(address.to_v6().to_bytes(), 8), false,
            address.to_string()};
}

// What clients may call this host, beside localhost and addresses: its own name, and those it listens by.
std::vector<std::string> names_of_host(const std::vector<std::string>& addresses) {
    std::vector<std::string> names;
    for (const auto& address : addresses)
        if (!address.starts_with("unix:")) names.push_back(address.substr(0, address.rfind(':')));
    for (const std::string name = host_name(); const std::string& shown : {name, name.substr(0, name.find('.'))})
        if (!shown.empty()) names.push_back(shown);
    return names;
}

}  // namespace

struct HttpServer::Running {
    explicit Running(Clients shared) : clients(std::move(shared)) {}

    Clients clients;  // outlives the coroutines that io may still hold when it ends
    asio::io_context io{1};
    ListeningSockets sockets;
    asio::steady_timer timer{io};
    bool closing = false;
    std::atomic<bool> told{false};  // that there is news
    std::thread thread;

    asio::awaitable<void> keep_time();
    asio::awaitable<void> accept_at(std::shared_ptr<ListeningSocket> socket);
    Result<void> open(ListeningSockets& into, const std::string& address, Beside beside);
    void replace(ListeningSockets next, std::shared_ptr<const Security> security, std::vector<std::string> names);
    bool accept_waiting(const Listener& listener);
    void begin_connection(Connection::Socket socket);
    void tell_of_news();
    void read_news();
    void run() noexcept;
    void close();
};

asio::awaitable<void> HttpServer::Running::keep_time() {
    while (!closing) {
        // With no connection there is no time to keep; the next one wakes it.
        if (clients.open.empty())
            timer.expires_at(asio::steady_timer::time_point::max());
        else
            timer.expires_after(clients.limits.tick);
        const auto [woken] = co_await timer.async_wait(as_result);
        if (woken) continue;
        ++clients.ticks;
        for (auto* const connection : clients.open) connection->tick();
    }
}

asio::awaitable<void> HttpServer::Running::accept_at(std::shared_ptr<ListeningSocket> socket) {
    while (!socket->closed) {
        co_await socket->watched.ready(asio::socket_base::wait_read);
        if (socket->closed) co_return;
        if (accept_waiting(socket->listener)) continue;
        socket->pause.expires_after(clients.limits.accept_pause);
        co_await socket->pause.async_wait(as_result);
    }
}

Result<void> HttpServer::Running::open(ListeningSockets& into, const std::string& address, Beside beside) {
    auto listeners = listen_on(address, beside);
    if (!listeners) return fail(std::move(listeners.error()));
    for (auto& listener : *listeners)
        into.push_back(std::make_shared<ListeningSocket>(io, std::move(listener), address));
    return {};
}

// On the server's thread. `next` may hold sockets that are open already.
void HttpServer::Running::replace(ListeningSockets next, std::shared_ptr<const Security> security,
                                  std::vector<std::string> names) {
    for (const auto& socket : next)
        if (!std::ranges::contains(sockets, socket)) asio::co_spawn(io, accept_at(socket), end_alone);
    for (const auto& socket : sockets)
        if (!std::ranges::contains(next, socket)) socket->close();
    sockets = std::move(next);
    clients.security = std::move(security);
    clients.names = std::move(names);
}

// False when the system is out of something, which a pause may mend.
bool HttpServer::Running::accept_waiting(const Listener& listener) {
    for (int turn = 0; turn < 64; ++turn) {
        Connection::Socket client(io);
        const auto error = listener.accept(client);
        if (!error) {
            begin_connection(std::move(client));
            continue;
        }
        if (error == std::errc::operation_would_block) return true;
        for (const auto lack : {std::errc::too_many_files_open, std::errc::too_many_files_open_in_system,
                                std::errc::no_buffer_space, std::errc::not_enough_memory})
            if (error == lack) return false;
        // Otherwise this one connection failed before it was accepted (accept(2)).
    }
    return true;
}

void HttpServer::Running::begin_connection(Connection::Socket socket) {
    try {
        auto origin = origin_of(socket);
        const bool has_room = Connection::make_room(origin, clients);
        if (!has_room && clients.open.size() - clients.counted.connections >= clients.limits.turned_away) return;

        if (clients.open.empty()) timer.cancel();
        auto connection = std::make_shared<Connection>(std::move(socket), std::move(origin), clients);
        asio::co_spawn(io, connection->run(), [connection](const std::exception_ptr&) {});
    } catch (const std::exception&) {  // NOLINT(bugprone-empty-catch)
        // No memory for this one: closed, as the destructors leave it.
    }
}

// On the loop's thread, for each thing that is published.
void HttpServer::Running::tell_of_news() {
    if (told.exchange(true)) return;
    try {
        asio::post(io, [this] { read_news(); });
    } catch (const std::exception&) {
        told = false;  // no memory: the next one tells of this one too
    }
}

void HttpServer::Running::read_news() {
    told = false;
    const auto news = clients.publisher.take_news();
    for (const auto& turn : news.turns) {
        clients.feed.add(turn, clients.recent.add(*turn));
        if (!turn->seen().operation) clients.counted.done_bytes = clients.counted.total_bytes = std::nullopt;
    }
    for (const auto& step : news.steps) {
        clients.feed.add(step);
        clients.counted.done_bytes = step.done_bytes;
        clients.counted.total_bytes = step.total_bytes;
    }
    for (auto* const connection : clients.open) connection->wake();
}

void HttpServer::Running::run() noexcept {
    for (;;) {
        try {
            io.run();
            return;
        } catch (...) {  // NOLINT(bugprone-empty-catch)
            // A handler threw for want of memory; what it belonged to is gone, the rest goes on.
        }
    }
}

void HttpServer::Running::close() {
    closing = true;
    timer.cancel();
    for (const auto& socket : sockets) socket->close();
    for (auto* const connection : clients.open) connection->close();
}

HttpServer::HttpServer(Publisher& publisher, const Clock& clock, Limits limits)
    : publisher_(publisher), clock_(clock), limits_(limits) {}

HttpServer::~HttpServer() {
    stop();
}

Result<void> HttpServer::start(const std::vector<std::string>& addresses, const SecurityFiles& files,
                               const std::vector<NativeSocket>& passed) {
    PGCM_ASSERT(!running_);
    if (addresses.empty() && passed.empty())
        return fail(ErrorCode::usage, "no address to listen on", "set [serve] listen");
    auto security = make_security(files);
    if (!security) return fail(std::move(security.error()));
    try {
        auto running = std::make_unique<Running>(Clients{publisher_, clock_, affordable(limits_), *security});
        running->clients.fleet = fleet_;
        ListeningSockets sockets;
        for (const auto& address : addresses)
            if (auto opened = running->open(sockets, address, Beside::nobody); !opened) return opened;
        for (const auto descriptor : passed) {
            auto listener = adopt(descriptor);
            if (!listener) return fail(std::move(listener.error()));
            sockets.push_back(std::make_shared<ListeningSocket>(running->io, std::move(*listener), std::string{}));
        }
        running->replace(std::move(sockets), std::move(*security), names_of_host(addresses));
        asio::co_spawn(running->io, running->keep_time(), end_alone);
        running->thread = quiet_thread("pgcm-http", [&all = *running] { all.run(); });
        running_ = std::move(running);
        publisher_.subscribe([&all = *running_] { all.tell_of_news(); });
        running_->tell_of_news();
        return {};
    } catch (const std::exception& problem) {
        return fail(std::string("cannot start the HTTP server: ") + problem.what());
    }
}

Result<void> HttpServer::reload(const std::vector<std::string>& addresses, const SecurityFiles& files) {
    PGCM_ASSERT(running_);
    auto security = make_security(files);
    if (!security) return fail(std::move(security.error()));
    try {
        // Only this thread changes the list, through replace().
        ListeningSockets next, going;
        for (const auto& socket : running_->sockets) {
            const bool stays = socket->configured.empty() || std::ranges::contains(addresses, socket->configured);
            (stays ? next : going).push_back(socket);
        }
        for (const auto& address : addresses) {
            const auto is_there = [&](const auto& socket) { return socket->configured == address; };
            if (std::ranges::any_of(next, is_there) || running_->open(next, address, Beside::nobody)) continue;
            // From 127.0.0.1 to 0.0.0.0, say: the old one is in the way until it is closed.
            for (const auto& socket : going) socket->listener.share();
            if (auto opened = running_->open(next, address, Beside::ours); !opened) return opened;
        }
        std::packaged_task<void()> change(
            [&] { running_->replace(std::move(next), std::move(*security), names_of_host(addresses)); });
        auto changed = change.get_future();
        asio::post(running_->io, [change = std::move(change)]() mutable { change(); });
        changed.get();
        return {};
    } catch (const std::exception& problem) {
        return fail(std::string("cannot change the HTTP listen address: ") + problem.what());
    }
}

void HttpServer::stop() noexcept {
    if (!running_) return;
    publisher_.subscribe({});
    try {
        asio::post(running_->io, [&all = *running_] { all.close(); });
    } catch (...) {
        running_->io.stop();  // no memory for the orderly way
    }
    running_->thread.join();
    running_.reset();
}

std::vector<std::string> HttpServer::addresses() const {
    std::vector<std::string> all;
    if (!running_) return all;
    for (const auto& socket : running_->sockets) all.push_back(socket->listener.address());
    return all;
}

}  // namespace pgcm::http
