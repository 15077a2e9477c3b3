#include "etcd/connection.hpp"

#include <fmt/format.h>

#include <boost/asio/experimental/awaitable_operators.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/ssl.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <boost/beast/http/write.hpp>
#include <iomanip>
#include <sstream>

#include "model/json_reader.hpp"
#include "os/files.hpp"

namespace pgcm::etcd {

namespace http = boost::beast::http;
namespace ssl = asio::ssl;
using asio::ip::tcp;
using boost::system::error_code;

struct Connection::Stream {
    tcp::socket socket;
    std::optional<ssl::stream<tcp::socket&>> tls{};
};

struct Connection::TlsContext {
    ssl::context context{ssl::context::tls_client};
    BootTime loaded_at{};
};

namespace {

using HttpRequest = http::request<http::string_body>;
using HttpResponse = http::response<http::string_body>;

// A renewed certificate is used without a reload, but not read again for each attempt during an outage.
constexpr milliseconds certificates_last = 5s;
constexpr milliseconds longest_resumption = 20s;
constexpr std::uint64_t max_response_bytes = 1U << 20U;
constexpr std::size_t read_size = 4096;

std::unexpected<Failure> failure(Reach reach, std::string message, int code = 0) {
    return std::unexpected(Failure{reach, std::move(message), code});
}

Answer<void> load_certificates(ssl::context& context, const config::Etcd& settings) {
    error_code error;
    const auto refuse = [&](std::string_view key, const std::string& path) {
        const auto denied = refusal(path, to_read);
        return failure(Reach::rejecting, fmt::format("could not load lease.{} \"{}\": {}", key, path,
                                                     denied ? denied.message() : error.message()));
    };
    SSL_CTX_set_min_proto_version(context.native_handle(), TLS1_2_VERSION);
    context.set_verify_mode(ssl::verify_peer);
    // OpenSSL would ask at the terminal for the passphrase of an encrypted key.
    context.set_password_callback([](std::size_t, ssl::context::password_purpose) { return std::string{}; });

    if (settings.ca.empty())
        context.set_default_verify_paths(error);
    else
        context.load_verify_file(settings.ca, error);
    if (error) return refuse("ca", settings.ca);
    if (settings.cert.empty()) return {};

    context.use_certificate_chain_file(settings.cert, error);
    if (error) return refuse("cert", settings.cert);
    context.use_private_key_file(settings.key, ssl::context::pem, error);
    if (error) return refuse("key", settings.key);
    return {};
}

HttpRequest http_request(const config::EtcdEndpoint& endpoint, const Request& request, const std::string& token) {
    const bool is_v6 = endpoint.host.contains(':');
    HttpRequest message{http::verb::post, "/v3/" + request.path, 11};
    message.set(http::field::host,
                fmt::format("{}:{}", is_v6 ? "[" + endpoint.host + "]" : endpoint.host, endpoint.port));
    message.set(http::field::content_type, "application/json");
    // A member without a leader then fails at once, instead of waiting for one.
    message.set("Grpc-Metadata-Hasleader", "true");
    if (!token.empty()) message.set(http::field::authorization, token);
    message.body() = request.body.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
    message.prepare_payload();
    return message;
}

template <class Socket>
asio::awaitable<error_code> write_to(Socket& socket, const HttpRequest& request) {
    error_code error;
    co_await http::async_write(socket, request, asio::redirect_error(asio::use_awaitable, error));
    co_return error;
}

// Not http::async_read(): in Beast 1.81 it misses a cancellation between two reads, and then waits without a deadline.
template <class Socket>
asio::awaitable<error_code> read_from(Socket& socket, HttpResponse& response) {
    error_code error;
    boost::beast::flat_buffer buffer;
    http::response_parser<http::string_body> parser;
    parser.body_limit(max_response_bytes);
    parser.eager(true);
    while (!error && !parser.is_done()) {
        const asio::mutable_buffer room = buffer.prepare(read_size);
        const auto size = co_await socket.async_read_some(room, asio::redirect_error(asio::use_awaitable, error));
        buffer.commit(size);
        if (!error) {
            buffer.consume(parser.put(buffer.data(), error));
            if (error == http::error::need_more) error.clear();
        } else if (error == asio::error::eof && parser.got_some()) {
            parser.put_eof(error);
        }
    }
    response = parser.release();
    co_return error;
}

// "Sat, 26 Dec 2026 02:01:11 GMT"
std::optional<WallTime> parse_date(const std::string& text) {
    std::tm parts{};
    std::istringstream input{text};
    input.imbue(std::locale::classic());
    input >> std::get_time(&parts, "%a, %d %b %Y %H:%M:%S");
    if (input.fail()) return std::nullopt;

    using namespace std::chrono;
    const sys_days day = year{parts.tm_year + 1900} / (parts.tm_mon + 1) / parts.tm_mday;
    return day + hours{parts.tm_hour} + minutes{parts.tm_min} + seconds{parts.tm_sec};
}

// The first line, as far as it is plain text.
std::string excerpt(const std::string& text) {
    constexpr std::size_t longest = 200;
    const auto end = std::ranges::find_if(text, [](char c) { return c < ' ' || c > '~'; });
    return std::string(text.begin(), end).substr(0, longest);
}

Answer<Response> read_response(const HttpResponse& response) {
    auto body = read_json(response.body(), IfMalformed::discard);
    // A streaming call, such as lease/keepalive, wraps its result or its error.
    for (const char* wrapper : {"result", "error"})
        if (body.is_object() && body.contains(wrapper) && body[wrapper].is_object())
            body = nlohmann::json(std::move(body[wrapper]));

    if (response.result() == http::status::ok && body.is_object() && body.contains("header"))
        return Response{std::move(body), parse_date(std::string{response[http::field::date]})};

    if (body.is_object() && body["message"].is_string()) {
        const auto& code = body["code"];
        return failure(Reach::rejecting, excerpt(body["message"]), code.is_number_integer() ? code.get<int>() : 0);
    }
    if (response.result() == http::status::bad_request)
        return failure(Reach::rejecting, "HTTP status 400: " + excerpt(response.body()));
    return failure(Reach::rejecting,
                   fmt::format("not a response of etcd's v3 API (HTTP status {}); use a client URL of etcd 3.4 or "
                               "later, with enable-grpc-gateway on",
                               response.result_int()));
}

Failure lost_connection(const error_code& error, bool uses_tls) {
    // With TLS 1.3 the server checks the client's certificate after the client's handshake has ended.
    if (error.category() == asio::error::get_ssl_category())
        return {Reach::rejecting,
                "etcd rejected the TLS session: " + error.message() + "; check lease.cert and lease.key"};
    // A reset may overtake that alert.
    const std::string_view question =
        uses_tls ? "does it accept the client certificate of lease.cert and lease.key?" : "does it expect https://?";
    return {Reach::refused, fmt::format("{}: {}; {}", no_response, error.message(), question)};
}

}  // namespace

Connection::Connection(const std::string& url, config::Etcd settings, postgres::Resolver& resolver, const Clock& clock)
    : url_(url),
      endpoint_(config::parse_etcd_endpoint(url).value()),
      settings_(std::move(settings)),
      resolver_(resolver),
      clock_(clock) {}

Connection::~Connection() = default;

asio::awaitable<Answer<Response>> Connection::post(const Request& request, const std::string& token,
                                                   BootTime deadline) {
    using namespace asio::experimental::awaitable_operators;
    const auto timeout = std::max(to_ms(deadline - clock_.now()), milliseconds{1});
    asio::steady_timer timer(co_await asio::this_coro::executor, timeout);
    auto first = co_await (send(request, token, deadline) || timer.async_wait(asio::use_awaitable));
    if (first.index() == 0) co_return std::get<0>(std::move(first));

    const char* awaited = progress_ == Reach::stalled ? "answer" : "connection";
    co_return failure(progress_, fmt::format("no {} in time", awaited));
}

// The stream belongs to this call while it runs, so a cancellation closes it.
asio::awaitable<Answer<Response>> Connection::send(const Request& request, const std::string& token,
                                                   BootTime deadline) {
    const auto executor = co_await asio::this_coro::executor;
    const auto message = http_request(endpoint_, request, token);
    if (awaits_since_ && !(request.is_resumable && awaits_response())) {
        awaits_since_.reset();
        idle_.reset();
    }
    for (;;) {
        auto stream = std::move(idle_);
        const bool is_reused = stream != nullptr;
        if (!is_reused) {
            stream = std::make_unique<Stream>(Stream{tcp::socket(executor)});
            const auto connected = co_await connect(*stream, deadline);
            if (!connected) co_return std::unexpected(connected.error());
        }

        progress_ = Reach::stalled;
        error_code error;
        if (!awaits_since_) {
            auto write = stream->tls ? write_to(*stream->tls, message) : write_to(stream->socket, message);
            error = co_await std::move(write);
        }
        if (!error && request.is_resumable) co_await await_response(stream);
        if (!stream) co_return failure(Reach::stalled, "no answer in time");

        HttpResponse response;
        if (!error) {
            auto read = stream->tls ? read_from(*stream->tls, response) : read_from(stream->socket, response);
            error = co_await std::move(read);
        }

        // The member may have closed an idle connection. Each request can be repeated without harm.
        if (error && is_reused && error != asio::error::operation_aborted) continue;
        if (error) co_return std::unexpected(lost_connection(error, endpoint_.uses_tls));

        if (response.keep_alive()) idle_ = std::move(stream);
        co_return read_response(response);
    }
}

// A cancellation leaves the stream in idle_.
asio::awaitable<void> Connection::await_response(std::unique_ptr<Stream>& stream) {
    awaits_since_ = awaits_since_.value_or(clock_.now());
    idle_ = std::move(stream);
    error_code error;
    co_await idle_->socket.async_wait(tcp::socket::wait_read, asio::redirect_error(asio::use_awaitable, error));
    if (error == asio::error::operation_aborted) co_return;

    awaits_since_.reset();
    stream = std::move(idle_);
}

bool Connection::awaits_response() const {
    return awaits_since_ && clock_.now() - *awaits_since_ < longest_resumption;
}

asio::awaitable<Answer<void>> Connection::connect(Stream& stream, BootTime deadline) {
    progress_ = Reach::unresolved;
    const auto timeout = std::max(to_ms(deadline - clock_.now()), milliseconds{1});
    std::string host = endpoint_.host;
    const auto addresses = co_await resolver_.resolve_all(std::move(host), timeout);
    if (!addresses) co_return failure(Reach::unresolved, addresses.error().what);

    progress_ = Reach::silent;
    error_code error;
    for (std::size_t i = 0; i < addresses->size(); ++i) {
        const tcp::endpoint target(asio::ip::make_address((*addresses)[i], error), endpoint_.port);
        if (error) continue;

        // If this address stays silent until the deadline, the next request begins with another one.
        resolver_.prefer(endpoint_.host, (*addresses)[(i + 1) % addresses->size()]);
        stream.socket.close(error);
        co_await stream.socket.async_connect(target, asio::redirect_error(asio::use_awaitable, error));
        if (error) continue;

        resolver_.prefer(endpoint_.host, (*addresses)[i]);
        stream.socket.set_option(tcp::no_delay(true), error);
        if (!endpoint_.uses_tls) co_return Answer<void>{};
        co_return co_await start_tls(stream);
    }
    co_return failure(error == asio::error::connection_refused ? Reach::refused : Reach::silent, error.message());
}

asio::awaitable<Answer<void>> Connection::start_tls(Stream& stream) {
    if (!tls_ || clock_.now() - tls_->loaded_at > certificates_last) {
        auto fresh = std::make_unique<TlsContext>();
        if (auto loaded = load_certificates(fresh->context, settings_); !loaded) co_return loaded;
        fresh->loaded_at = clock_.now();
        tls_ = std::move(fresh);
    }

    auto* session = stream.tls.emplace(stream.socket, tls_->context).native_handle();
    const bool is_address = X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(session), endpoint_.host.c_str()) == 1;
    auto name = endpoint_.host;
    if (!is_address) {
        if (SSL_set1_host(session, name.c_str()) != 1) co_return failure(Reach::rejecting, "invalid host name for TLS");
        SSL_ctrl(session, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name.data());
    }

    progress_ = Reach::stalled;
    error_code error;
    co_await stream.tls->async_handshake(ssl::stream_base::client, asio::redirect_error(asio::use_awaitable, error));
    if (!error) co_return Answer<void>{};

    if (const auto verdict = SSL_get_verify_result(session); verdict != X509_V_OK)
        co_return failure(Reach::rejecting,
                          fmt::format("could not verify its certificate: {}; check lease.ca and the URL",
                                      X509_verify_cert_error_string(verdict)));
    co_return failure(Reach::rejecting, "the TLS handshake failed: " + error.message() +
                                            "; check that it serves https://, and lease.cert and lease.key");
}

}  // namespace pgcm::etcd
