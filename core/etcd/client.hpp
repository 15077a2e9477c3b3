#pragma once
// etcd's v3 API through its JSON gateway: chooses a member that works, and logs in where etcd asks for that.
#include <boost/asio/steady_timer.hpp>

#include "etcd/login.hpp"

namespace pgcm::etcd {

// One call at a time.
class Client {
  public:
    // The resolver and the clock outlive it. There is at least one endpoint. `only`: the URL of the one to use.
    Client(const config::Etcd& settings, postgres::Resolver& resolver, const Clock& clock, std::string_view only = {});
    ~Client();

    // For a request that changes nothing. Asks the member that answered last, and the next one too whenever one fails
    // or is slow. The first answer counts. The failure names each member.
    asio::awaitable<Answer<Response>> read(Request request, BootTime deadline);
    // Asks only the member that answered last, so a read goes first.
    asio::awaitable<Answer<Response>> write(Request request, BootTime deadline);

    // The member that answered last.
    const config::EtcdEndpoint& endpoint() const { return members_[current_]->endpoint(); }

  private:
    struct Read;
    asio::awaitable<void> read_from(std::size_t turn, Read& read);
    asio::awaitable<void> read_after(asio::steady_timer& delay, std::size_t turn, Read& read);
    asio::awaitable<void> attempt(std::size_t turn, Read& read, asio::steady_timer& delay_of_next);
    asio::awaitable<Answer<Response>> call(Connection& member, const Request& request, BootTime deadline);
    asio::awaitable<Answer<void>> replace_token(Connection& member, std::string rejected, BootTime deadline);
    asio::awaitable<Answer<void>> log_in(Connection& member, BootTime deadline);

    const Clock& clock_;
    const std::string auth_file_;
    std::vector<std::unique_ptr<Connection>> members_;
    std::size_t current_ = 0;
    SharedLogin& login_;
};

}  // namespace pgcm::etcd
