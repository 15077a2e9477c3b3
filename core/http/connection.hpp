#pragma once
// One client's connection: a coroutine that reads requests, answers them, and ends by itself.
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <list>

#include "http/channel.hpp"
#include "http/router.hpp"

namespace pgcm::http {

class Connection;

// What the connections of one server share; touched by the server's thread alone.
struct Clients {
    Publisher& publisher;
    const Clock& clock;
    Limits limits;
    std::shared_ptr<const Security> security;
    std::vector<std::string> names{};                 // of this host, as clients may call it
    std::uint64_t ticks = 0;                          // passed since the start
    std::list<Connection*> open{};                    // the one that has been without a request for longest comes first
    std::map<std::string, std::size_t> by_address{};  // of those that are answered, not turned away
    Figures counted{};                                // connections: that are answered; bytes: of the copy that runs
    Recent recent{};
    Feed feed{};
    const FleetBoard* fleet = nullptr;
};

class Connection {
  public:
    using Socket = Channel::Socket;
    // Where a client comes from.
    struct Origin {
        Peer peer = Peer::remote;
        std::string address;  // by which its connections are counted; empty: they are not
        bool plain = false;   // no TLS here
        std::string host{};   // its IP address, as text
    };

    // At a limit, closes the connection that has been without a request for longest, so that silent clients cannot keep
    // out the health checks. False: there is no room, because only streams could make some.
    static bool make_room(const Origin& origin, Clients& clients);

    // Counted in `clients` for as long as it lives. Beyond the limit of connections it will only say so.
    Connection(Socket socket, Origin origin, Clients& clients);
    ~Connection();
    Connection(const Connection&) = delete;
    Connection& operator=(const Connection&) = delete;

    // To be called once; ends when either side has had enough. Every failure of the client is met here.
    boost::asio::awaitable<void> run();
    // Interrupts what takes longer than the limits allow. To be called after each tick.
    void tick();
    // The feed has something new.
    void wake() { news_.cancel(); }
    // Ends run() at its next step.
    void close();

  private:
    struct Parser;
    enum class Received { complete, expects_continue, malformed, header_too_long, body_too_long, too_slow, gone };

    boost::asio::awaitable<void> serve();
    std::optional<Received> parse(Parser& parser);
    boost::asio::awaitable<Received> receive(Parser& parser);
    boost::asio::awaitable<bool> send(std::string bytes);
    boost::asio::awaitable<void> stream();
    boost::asio::awaitable<void> linger();
    Response answer_to(const Parser& parser, Received received);
    std::string beat() const;
    void arm(milliseconds time);
    void disarm();
    void release_place();

    Channel channel_;
    Origin origin_;
    Clients& clients_;
    boost::beast::flat_buffer buffer_;  // received, not parsed yet
    boost::asio::steady_timer news_;
    bool welcome_;            // else it is turned away
    bool is_stream_ = false;  // counted in clients_
    bool closed_ = false;
    bool expired_ = false;
    std::uint64_t expires_ = 0;  // by clients_.ticks
    std::list<Connection*>::iterator place_;
};

}  // namespace pgcm::http
