#pragma once
// Host names to addresses without blocking anybody: libpq would call getaddrinfo in the middle of the loop
// (FACTS.md 11). Each look-up has a thread of its own, so that a hung name server delays only the name it serves.
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <map>
#include <memory>
#include <vector>

#include "model/error.hpp"
#include "model/time.hpp"

namespace pgcm::postgres {

class Resolver {
  public:
    using Addresses = std::vector<std::string>;

    Resolver();
    ~Resolver();
    Resolver(const Resolver&) = delete;
    Resolver& operator=(const Resolver&) = delete;

    // A literal address or a socket directory comes back as it is, at once. On failure or in silence the last good
    // addresses of that name are used, if there are any; then silence is waited for no longer than a quarter of the
    // timeout, so that the rest is left for whoever is at that address. Error: the system's words.
    boost::asio::awaitable<Result<Addresses>> resolve_all(std::string host, milliseconds timeout);
    // The first of these addresses.
    boost::asio::awaitable<Result<std::string>> resolve(std::string host, milliseconds timeout);
    // A server has answered at this address. It comes first from now on, as long as the name resolves to it.
    void prefer(const std::string& host, std::string address) { preferred_[host] = std::move(address); }

  private:
    struct Lookup;
    struct Lifetime;
    std::shared_ptr<Lookup> start(const std::string& host, const boost::asio::any_io_executor& executor);

    std::shared_ptr<Lifetime> lifetime_;
    std::map<std::string, Addresses> last_good_;
    std::map<std::string, std::string> preferred_;
    std::map<std::string, std::shared_ptr<Lookup>> pending_;  // at most one thread a name
};

}  // namespace pgcm::postgres
