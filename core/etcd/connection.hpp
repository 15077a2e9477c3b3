#pragma once
// A persistent HTTP connection to one member of etcd, with TLS if its URL says so. Every request has a deadline.
#include <nlohmann/json.hpp>

#include "config/etcd.hpp"
#include "model/observation.hpp"
#include "postgres/resolver.hpp"

namespace pgcm::etcd {

namespace asio = boost::asio;

struct Failure {
    Reach reach = Reach::rejecting;
    std::string message;  // never a secret
    int code = 0;         // the gRPC status, if etcd has answered

    bool mentions(std::string_view text) const { return message.contains(text); }
};

// Begins the message if the member has closed the connection instead of answering.
inline constexpr std::string_view no_response = "no response";

template <class T>
using Answer = std::expected<T, Failure>;

struct Request {
    std::string path;  // below /v3/
    nlohmann::json body;
    // If no response has begun at the deadline, the next post() of such a request goes on waiting instead of sending
    // it.
    bool is_resumable = false;
};

struct Response {
    nlohmann::json body;           // an object
    std::optional<WallTime> date;  // the member's clock, in whole seconds
};

class Connection {
  public:
    // The resolver and the clock outlive it. `url` is valid.
    Connection(const std::string& url, config::Etcd settings, postgres::Resolver& resolver, const Clock& clock);
    ~Connection();

    // One request at a time. After a timeout the request may still be carried out.
    asio::awaitable<Answer<Response>> post(const Request& request, const std::string& token, BootTime deadline);

    bool awaits_response() const;  // to a resumable request
    const std::string& url() const { return url_; }
    const config::EtcdEndpoint& endpoint() const { return endpoint_; }

  private:
    struct Stream;
    struct TlsContext;

    asio::awaitable<Answer<Response>> send(const Request& request, const std::string& token, BootTime deadline);
    asio::awaitable<Answer<void>> connect(Stream& stream, BootTime deadline);
    asio::awaitable<Answer<void>> start_tls(Stream& stream);
    asio::awaitable<void> await_response(std::unique_ptr<Stream>& stream);

    const std::string url_;
    const config::EtcdEndpoint endpoint_;
    const config::Etcd settings_;
    postgres::Resolver& resolver_;
    const Clock& clock_;
    std::unique_ptr<Stream> idle_;          // between two requests
    std::optional<BootTime> awaits_since_;  // a resumable request was sent on it
    std::unique_ptr<TlsContext> tls_;
    Reach progress_ = Reach::unknown;  // of the running request, for its timeout
};

}  // namespace pgcm::etcd
