#include "postgres/resolver.hpp"

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <mutex>

#include "os/signals.hpp"

namespace pgcm::postgres {

namespace asio = boost::asio;

constexpr int share_of_a_known_name = 4;

// A look-up's thread may outlive the Resolver, and must not post to a loop that may be gone.
struct Resolver::Lifetime {
    std::mutex mutex;
    bool over = false;
};

// Belongs to the loop; the thread reaches it only by posting, and does not keep it: its timer must not outlive the
// loop.
struct Resolver::Lookup {
    explicit Lookup(const asio::any_io_executor& executor) : finished(executor) {
        finished.expires_at(asio::steady_timer::time_point::max());
    }
    asio::steady_timer finished;  // cancelled when the answer is there
    std::optional<Result<Addresses>> answer;
};

namespace {

Result<Resolver::Addresses> look_up(const std::string& host) {
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    hints.ai_family = AF_UNSPEC;
    addrinfo* list = nullptr;
    if (const int code = ::getaddrinfo(host.c_str(), nullptr, &hints, &list); code != 0)
        return fail(::gai_strerror(code));
    Resolver::Addresses addresses;
    for (const auto* entry = list; entry != nullptr; entry = entry->ai_next) {
        char text[NI_MAXHOST] = {};
        const auto length = static_cast<socklen_t>(entry->ai_addrlen);  // a size_t on Windows
        const int code = ::getnameinfo(entry->ai_addr, length, text, sizeof text, nullptr, 0, NI_NUMERICHOST);
        if (code == 0 && !std::ranges::contains(addresses, std::string{text})) addresses.emplace_back(text);
    }
    ::freeaddrinfo(list);
    if (addresses.empty()) return fail("the name has no usable address");
    return addresses;
}

bool needs_no_lookup(const std::string& host) {
    if (host.empty() || host.front() == '/' || host.front() == '@') return true;
    boost::system::error_code error;
    asio::ip::make_address(host, error);
    return !error;
}

}  // namespace

Resolver::Resolver() : lifetime_(std::make_shared<Lifetime>()) {}

Resolver::~Resolver() {
    const std::lock_guard lock(lifetime_->mutex);
    lifetime_->over = true;
}

std::shared_ptr<Resolver::Lookup> Resolver::start(const std::string& host, const asio::any_io_executor& executor) {
    auto lookup = std::make_shared<Lookup>(executor);
    // A getaddrinfo that hangs cannot be interrupted.
    lone_thread("pgcm-lookup", [host, weak = std::weak_ptr(lookup), executor, lifetime = lifetime_]() {
        auto found = look_up(host);
        const std::lock_guard lock(lifetime->mutex);
        if (lifetime->over) return;
        asio::post(executor, [weak, found = std::move(found)]() mutable {
            const auto waiting = weak.lock();
            if (!waiting) return;
            waiting->answer = std::move(found);
            waiting->finished.cancel();
        });
    });
    return lookup;
}

asio::awaitable<Result<std::string>> Resolver::resolve(std::string host, milliseconds timeout) {
    const auto addresses = co_await resolve_all(std::move(host), timeout);
    if (!addresses) co_return fail(addresses.error());
    co_return addresses->front();
}

asio::awaitable<Result<Resolver::Addresses>> Resolver::resolve_all(std::string host, milliseconds timeout) {
    if (needs_no_lookup(host)) co_return Addresses(1, host);
    const auto executor = co_await asio::this_coro::executor;

    auto& slot = pending_[host];
    if (!slot) slot = start(host, executor);
    const auto lookup = slot;

    if (last_good_.contains(host)) timeout /= share_of_a_known_name;
    const auto expired = std::make_shared<bool>(false);
    asio::steady_timer patience(executor, timeout);
    patience.async_wait([lookup, expired](const boost::system::error_code& error) {
        if (error) return;
        *expired = true;
        lookup->finished.cancel();
    });
    while (!lookup->answer && !*expired) {
        boost::system::error_code ignored;
        co_await lookup->finished.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
    }
    patience.cancel();
    if (lookup->answer) {
        // Another caller may have begun the next one.
        if (const auto at = pending_.find(host); at != pending_.end() && at->second == lookup) pending_.erase(at);
        if (*lookup->answer) last_good_[host] = **lookup->answer;
    }
    if (const auto known = last_good_.find(host); known != last_good_.end()) {
        auto& addresses = known->second;
        const auto preferred = std::ranges::find(addresses, preferred_[host]);
        if (preferred != addresses.end()) std::iter_swap(addresses.begin(), preferred);
        co_return addresses;
    }
    co_return fail(ErrorCode::failed,
                   "could not look up the host name \"" + host +
                       "\": " + (lookup->answer ? lookup->answer->error().what : "no answer from the name service"));
}

}  // namespace pgcm::postgres
