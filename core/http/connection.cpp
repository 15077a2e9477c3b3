#include "http/connection.hpp"

#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <limits>

namespace pgcm::http {

namespace asio = boost::asio;
namespace http = boost::beast::http;

namespace {

using boost::system::error_code;

constexpr std::size_t read_size = 2048;
constexpr std::size_t linger_bytes = 64 * 1024;

}  // namespace

struct Connection::Parser : http::request_parser<http::string_body> {
    explicit Parser(const Limits& limits) {
        header_limit(static_cast<std::uint32_t>(limits.header_bytes));
        body_limit(limits.body_bytes);
    }
    std::size_t header_bytes = 0;  // consumed so far
};

Connection::Connection(Socket socket, Origin origin, Clients& clients)
    : channel_(std::move(socket), origin.plain ? std::make_shared<const Security>() : clients.security),
      origin_(std::move(origin)),
      clients_(clients),
      buffer_(clients.limits.header_bytes + clients.limits.body_bytes),
      news_(channel_.executor()),
      welcome_(clients.counted.connections < clients.limits.connections &&
               (origin_.address.empty() || clients.by_address[origin_.address] < clients.limits.by_address)),
      place_(clients.open.insert(clients.open.end(), this)) {
    if (!welcome_) return;
    ++clients_.counted.connections;
    if (!origin_.address.empty()) ++clients_.by_address[origin_.address];
}

Connection::~Connection() {
    clients_.open.erase(place_);
    if (is_stream_) --clients_.counted.streams;
    release_place();
}

bool Connection::make_room(const Origin& origin, Clients& clients) {
    const auto of_address = clients.by_address.find(origin.address);
    const bool address_is_full =
        of_address != clients.by_address.end() && of_address->second >= clients.limits.by_address;
    if (!address_is_full && clients.counted.connections < clients.limits.connections) return true;

    const auto oldest = std::ranges::find_if(clients.open, [&](const Connection* other) {
        return other->welcome_ && !other->is_stream_ && (!address_is_full || other->origin_.address == origin.address);
    });
    if (oldest == clients.open.end()) return false;
    (*oldest)->release_place();
    (*oldest)->close();
    return true;
}

void Connection::release_place() {
    if (!std::exchange(welcome_, false)) return;
    --clients_.counted.connections;
    const auto counted = clients_.by_address.find(origin_.address);
    if (counted != clients_.by_address.end() && --counted->second == 0) clients_.by_address.erase(counted);
}

void Connection::arm(milliseconds time) {
    const auto tick = std::max(clients_.limits.tick, milliseconds{1});
    // The tick that runs is already partly over.
    expires_ = clients_.ticks + static_cast<std::uint64_t>((time + tick - milliseconds{1}) / tick) + 1;
    expired_ = false;
}

void Connection::tick() {
    if (clients_.ticks < expires_) return;
    expired_ = true;
    // At every tick: a long write or a TLS handshake has several steps, and a cancellation between two of them is lost.
    channel_.cancel();
}

void Connection::disarm() {
    expires_ = std::numeric_limits<std::uint64_t>::max();
    expired_ = false;
}

void Connection::close() {
    closed_ = true;
    channel_.close();
    news_.cancel();
}

asio::awaitable<void> Connection::run() {
    arm(clients_.limits.request_time);
    if (co_await channel_.begin() || expired_ || closed_) co_return;
    if (channel_.client_is_known()) origin_.peer = Peer::trusted;
    if (welcome_) {
        co_await serve();
        co_return;
    }
    // Not even read: what it wants does not matter, and the status is the same for every method but HEAD, which
    // must not be assumed; so the answer has no body.
    const Response full{503, {}, {}, {}};
    if (co_await send(wire(full, "GET", After::close, clients_.clock.wall()))) co_await linger();
}

asio::awaitable<void> Connection::serve() {
    for (;;) {
        Parser parser(clients_.limits);
        const Received received = co_await receive(parser);
        if (received == Received::gone) co_return;
        clients_.open.splice(clients_.open.end(), clients_.open, place_);
        const Response response = answer_to(parser, received);
        const bool last = received != Received::complete || !parser.keep_alive() || response.is_stream;
        std::string bytes =
            wire(response, parser.get().method_string(), last ? After::close : After::keep_open, clients_.clock.wall());
        if (!co_await send(std::move(bytes))) co_return;
        if (response.is_stream) {
            co_await stream();
            co_return;
        }
        if (last) {
            co_await linger();
            co_return;
        }
    }
}

// Hands what is buffered to the parser; empty: it wants more. Beast 1.81 applies its header_limit to what one put()
// sees and forgets the fields before, so that the whole is counted here.
std::optional<Connection::Received> Connection::parse(Parser& parser) {
    while (buffer_.size() > 0) {
        const bool in_header = !parser.is_header_done();
        error_code error;
        const std::size_t used = parser.put(buffer_.data(), error);
        buffer_.consume(used);
        if (in_header) parser.header_bytes += used;
        const std::size_t unparsed = parser.is_header_done() ? 0 : buffer_.size();
        if (parser.header_bytes + unparsed > clients_.limits.header_bytes) return Received::header_too_long;
        if (error == http::error::header_limit) return Received::header_too_long;
        if (error == http::error::body_limit) return Received::body_too_long;
        if (error == http::error::need_more) break;
        if (error) return Received::malformed;
        if (parser.is_done()) return Received::complete;
        if (parser.get().count(http::field::expect) > 0) return Received::expects_continue;
    }
    return std::nullopt;
}

// Bytes of the next request may already wait in the buffer (pipelining), and may stay there for the one after.
asio::awaitable<Connection::Received> Connection::receive(Parser& parser) {
    bool begun = buffer_.size() > 0;
    arm(begun ? clients_.limits.request_time : clients_.limits.idle_time);
    for (;;) {
        if (const auto received = parse(parser)) co_return *received;
        const std::size_t room = std::min(read_size, buffer_.max_size() - buffer_.size());
        if (room == 0) co_return Received::header_too_long;
        error_code error;
        const std::size_t size = co_await channel_.read_some(buffer_.prepare(room), error);
        if (expired_) co_return begun ? Received::too_slow : Received::gone;
        if (error) co_return Received::gone;
        buffer_.commit(size);
        if (!std::exchange(begun, true)) arm(clients_.limits.request_time);
    }
}

Response Connection::answer_to(const Parser& parser, Received received) {
    const auto& message = parser.get();
    ++clients_.counted.requests;
    switch (received) {
        case Received::complete:
        case Received::expects_continue: break;
        case Received::header_too_long: return refusal(431, "the request's header is too long");
        case Received::body_too_long: return refusal(413, "the request's body is too long");
        case Received::too_slow: return refusal(408, "the request took too long to arrive");
        case Received::malformed:
        case Received::gone: return refusal(400, "the request is malformed");
    }
    // In this order: the snapshot is never younger than the time it is judged by.
    const auto snapshot = clients_.publisher.read();
    const Request request{message.method_string(),
                          message.target(),
                          message[http::field::accept],
                          message[http::field::authorization],
                          origin_.peer,
                          message[http::field::host]};
    const Known known{snapshot.get(),   clients_.clock.now(), &clients_.recent, clients_.security->token,
                      clients_.counted, clients_.names,       clients_.fleet};
    const bool is_browser = request.accept.contains("text/html");
    if (!is_browser) clients_.publisher.checks().record(origin_.host, request.target, clients_.clock.now());

    Response response = answer(request, known);
    if (response.is_stream &&
        clients_.counted.streams >= std::min(clients_.limits.streams, clients_.limits.connections / 2))
        return refusal(503, "too many streams are open");
    return response;
}

asio::awaitable<bool> Connection::send(std::string bytes) {
    arm(clients_.limits.answer_time);
    std::vector<asio::const_buffer> whole{asio::buffer(bytes)};
    const auto error = co_await channel_.write(std::move(whole));
    co_return !error && !expired_;
}

// How old the truth is: for a client that hears nothing else, and to find out that it has gone.
std::string Connection::beat() const {
    const auto snapshot = clients_.publisher.read();
    const auto age = snapshot ? std::to_string(snapshot->age(clients_.clock.now()).count()) : "null";
    return sse("beat", "{\"age_ms\":" + age + "}");
}

asio::awaitable<void> Connection::stream() {
    is_stream_ = true;
    ++clients_.counted.streams;
    buffer_.clear();
    buffer_.shrink_to_fit();
    auto place = clients_.feed.begin();
    while (!closed_) {
        const auto pieces = clients_.feed.since(place);
        if (pieces.empty()) {
            disarm();
            news_.expires_after(clients_.limits.beat_time);
            const auto [woken] = co_await news_.async_wait(as_result);
            if (!woken && !co_await send(beat())) co_return;
            continue;
        }
        std::vector<asio::const_buffer> bytes;
        bytes.reserve(pieces.size());
        for (const auto& piece : pieces) bytes.push_back(asio::buffer(*piece));
        arm(clients_.limits.answer_time);
        if (co_await channel_.write(std::move(bytes)) || expired_) co_return;
    }
}

// A socket closed with bytes unread resets the connection, and the client may lose the answer (RFC 9112, 9.6).
asio::awaitable<void> Connection::linger() {
    const error_code shut = channel_.end();
    arm(clients_.limits.linger_time);
    std::array<char, read_size> discarded;
    std::size_t total = 0;
    while (!shut && !expired_ && total < linger_bytes) {
        error_code error;
        const asio::mutable_buffer place = asio::buffer(discarded);
        const std::size_t size = co_await channel_.read_some(place, error);
        if (error) co_return;
        total += size;
    }
}

}  // namespace pgcm::http
