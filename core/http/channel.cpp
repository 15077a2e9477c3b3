#include "http/channel.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <boost/asio/write.hpp>

namespace pgcm::http {

namespace asio = boost::asio;
namespace ssl = boost::asio::ssl;

namespace {

std::unexpected<Error> refused(std::string_view key, const std::string& path, const boost::system::error_code& error) {
    return fail(ErrorCode::usage, "serve." + std::string(key) + ": " + path + ": " + error.message(),
                "use readable PEM files with a matching certificate and key");
}

}  // namespace

Result<std::shared_ptr<const Security>> make_security(const SecurityFiles& files) {
    auto security = std::make_shared<Security>();
    security->token = files.token;
    if (files.cert.empty()) return security;
    auto tls = std::make_shared<ssl::context>(ssl::context::tls_server);
    boost::system::error_code error;
    SSL_CTX_set_min_proto_version(tls->native_handle(), TLS1_2_VERSION);
    SSL_CTX_set_options(tls->native_handle(), SSL_OP_NO_RENEGOTIATION | SSL_OP_CIPHER_SERVER_PREFERENCE);
    SSL_CTX_set_mode(tls->native_handle(), SSL_MODE_RELEASE_BUFFERS);  // idle connections hold no buffers
    // A resumed session would be judged by the certificate of then.
    SSL_CTX_set_session_cache_mode(tls->native_handle(), SSL_SESS_CACHE_OFF);
    SSL_CTX_set_options(tls->native_handle(), SSL_OP_NO_TICKET);
    tls->use_certificate_chain_file(files.cert, error);
    if (error) return refused("cert", files.cert, error);
    tls->use_private_key_file(files.key, ssl::context::pem, error);
    if (error) return refused("key", files.key, error);
    if (SSL_CTX_check_private_key(tls->native_handle()) != 1)
        return fail(ErrorCode::usage, "serve.key: " + files.key + " is not the key of " + files.cert);
    if (!files.client_ca.empty()) {
        tls->load_verify_file(files.client_ca, error);
        if (error) return refused("client_ca", files.client_ca, error);
        SSL_CTX_set_client_CA_list(tls->native_handle(), SSL_load_client_CA_file(files.client_ca.c_str()));
        // Asked for, not demanded: health checks have none.
        tls->set_verify_mode(ssl::verify_peer, error);
        if (error) return refused("client_ca", files.client_ca, error);
        security->knows_clients = true;
    }
    ERR_clear_error();
    security->tls = std::move(tls);
    return security;
}

Channel::Channel(Socket socket, std::shared_ptr<const Security> security)
    : socket_(std::move(socket)), security_(std::move(security)) {
    if (security_->tls) tls_.emplace(socket_, *security_->tls);
}

asio::awaitable<Channel::ErrorCode> Channel::begin() {
    if (!tls_) co_return ErrorCode{};
    const auto [error] = co_await tls_->async_handshake(ssl::stream_base::server, as_result);
    co_return error;
}

asio::awaitable<std::size_t> Channel::read_some(asio::mutable_buffer place, ErrorCode& error) {
    if (tls_) {
        const auto [problem, size] = co_await tls_->async_read_some(place, as_result);
        error = problem;
        co_return size;
    }
    const auto [problem, size] = co_await socket_.async_read_some(place, as_result);
    error = problem;
    co_return size;
}

asio::awaitable<Channel::ErrorCode> Channel::write(std::vector<asio::const_buffer> bytes) {
    if (tls_) {
        const auto [error, size] = co_await asio::async_write(*tls_, bytes, as_result);
        co_return error;
    }
    const auto [error, size] = co_await asio::async_write(socket_, bytes, as_result);
    co_return error;
}

Channel::ErrorCode Channel::end() {
    if (tls_) SSL_shutdown(tls_->native_handle());  // the word alone, where it fits; nobody waits for the answer
    ErrorCode error;
    socket_.shutdown(Socket::shutdown_send, error);
    return error;
}

void Channel::cancel() {
    ErrorCode ignored;
    socket_.cancel(ignored);
}

void Channel::close() {
    ErrorCode ignored;
    socket_.close(ignored);
}

bool Channel::client_is_known() const {
    if (!tls_ || !security_->knows_clients) return false;
    auto* const handle = const_cast<ssl::stream<Socket&>&>(*tls_).native_handle();
    return SSL_get0_peer_certificate(handle) != nullptr && SSL_get_verify_result(handle) == X509_V_OK;
}

}  // namespace pgcm::http
