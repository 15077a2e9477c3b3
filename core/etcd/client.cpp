#include "etcd/client.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/asio/experimental/awaitable_operators.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "etcd/credentials.hpp"

namespace pgcm::etcd {
namespace {

constexpr int invalid_argument = 3, unauthenticated = 16;  // gRPC status codes
constexpr milliseconds longest_hedging_delay = 250ms;
constexpr milliseconds login_poll_period = 10ms;

// There is no token, it has expired, its member was restarted, or users or roles have changed.
bool needs_login(const Failure& failure, bool had_token) {
    // A gateway that requires client certificates takes a request without a token for one of a user without roles.
    if (!had_token && failure.mentions("permission denied")) return true;
    return failure.code == unauthenticated || failure.mentions("invalid auth token") ||
           failure.mentions("user name is empty") || failure.mentions("revision of auth store is old");
}

// Ends an attempt, so that Asio's operator || goes on waiting for the others.
struct AttemptFailed : std::exception {};

}  // namespace

struct Client::Read {
    Request request;
    BootTime deadline;
    nanoseconds hedging_delay;
    std::size_t first;  // member
    std::optional<Response> response{};
    std::map<std::size_t, Failure> failures{};  // by member
};

Client::Client(const config::Etcd& settings, postgres::Resolver& resolver, const Clock& clock, std::string_view only)
    : clock_(clock), auth_file_(settings.auth_file), login_(SharedLogin::of(settings)) {
    for (const auto& url : settings.endpoints)
        if (only.empty() || url == only)
            members_.push_back(std::make_unique<Connection>(url, settings, resolver, clock));
}

Client::~Client() {
    for (const auto& member : members_) login_.abandon(*member);
}

asio::awaitable<Answer<Response>> Client::read(Request request, BootTime deadline) {
    const auto delay = std::min<nanoseconds>((deadline - clock_.now()) / 4, longest_hedging_delay);
    Read read{std::move(request), deadline, delay, current_};
    const auto token = login_.token();
    try {
        co_await read_from(0, read);
    } catch (const std::exception&) {
        if (read.failures.size() < members_.size()) throw;  // a cancellation
    }
    if (read.response) co_return std::move(*read.response);

    Failure all{read.failures.begin()->second.reach, {}};
    for (const auto& [member, failure] : read.failures) {
        all.message +=
            fmt::format("{}{}: {}", all.message.empty() ? "" : "; ", members_[member]->url(), failure.message);
        if (failure.reach == Reach::rejecting) all.reach = failure.reach;
        if (failure.reach == Reach::stalled) login_.doubt(token, clock_.now());
    }
    co_return std::unexpected(std::move(all));
}

asio::awaitable<void> Client::read_from(std::size_t turn, Read& read) {
    using namespace asio::experimental::awaitable_operators;
    asio::steady_timer delay(co_await asio::this_coro::executor, read.hedging_delay);
    if (turn + 1 == members_.size()) co_return co_await attempt(turn, read, delay);
    co_await (attempt(turn, read, delay) || read_after(delay, turn + 1, read));
}

asio::awaitable<void> Client::read_after(asio::steady_timer& delay, std::size_t turn, Read& read) {
    boost::system::error_code ignored;
    co_await delay.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
    if (!read.response) co_await read_from(turn, read);
}

asio::awaitable<void> Client::attempt(std::size_t turn, Read& read, asio::steady_timer& delay_of_next) {
    const auto member = (read.first + turn) % members_.size();
    auto response = co_await call(*members_[member], read.request, read.deadline);
    if (!response) {
        read.failures.emplace(member, std::move(response.error()));
        delay_of_next.expires_after(0s);
        throw AttemptFailed{};
    }
    read.response = std::move(*response);
    current_ = member;
}

asio::awaitable<Answer<Response>> Client::write(Request request, BootTime deadline) {
    auto& member = *members_[current_];
    auto response = co_await call(member, request, deadline);
    if (response) co_return response;

    response.error().message.insert(0, member.url() + ": ");
    current_ = (current_ + 1) % members_.size();
    co_return response;
}

// etcd rejects any token while its authentication is off, so a login happens only on demand.
asio::awaitable<Answer<Response>> Client::call(Connection& member, const Request& request, BootTime deadline) {
    if (member.awaits_response()) {
        const auto resumed = co_await log_in(member, deadline);
        if (!resumed) co_return std::unexpected(resumed.error());
    }

    auto token = login_.token();
    auto response = co_await member.post(request, token, deadline);
    if (response) co_return response;

    // Some builds of etcd 3.4 close the connection instead of sending their error.
    const bool may_hide_error = !auth_file_.empty() && response.error().message.starts_with(no_response);
    if (!may_hide_error && !needs_login(response.error(), !token.empty())) co_return response;

    const auto replaced = co_await replace_token(member, token, deadline);
    if (!replaced) co_return std::unexpected(replaced.error());
    token = login_.token();
    co_return co_await member.post(request, token, deadline);
}

// By a login of its own, or by that of another client.
asio::awaitable<Answer<void>> Client::replace_token(Connection& member, std::string rejected, BootTime deadline) {
    asio::steady_timer pause(co_await asio::this_coro::executor);
    while (login_.token() == rejected) {
        if (const auto denial = login_.denial(clock_.now())) co_return std::unexpected(*denial);
        if (login_.begin(member, clock_.now())) co_return co_await log_in(member, deadline);
        if (clock_.now() >= deadline) co_return std::unexpected(Failure{Reach::stalled, "no login in time"});

        pause.expires_after(login_poll_period);
        co_await pause.async_wait(asio::use_awaitable);
    }
    co_return Answer<void>{};
}

asio::awaitable<Answer<void>> Client::log_in(Connection& member, BootTime deadline) {
    Result<Credentials> credentials = fail("it requires a user name and a password: set lease.auth_file");
    if (!auth_file_.empty()) credentials = read_credentials(auth_file_);
    if (!credentials) {
        login_.succeed(member, "");  // the token may be from a time when etcd's authentication was on
        co_return std::unexpected(Failure{Reach::rejecting, credentials.error().what});
    }

    const Request request{
        "auth/authenticate", {{"name", credentials->user}, {"password", credentials->password}}, true};
    const std::string no_token;
    login_.wait_until(member, deadline);
    auto response = co_await member.post(request, no_token, deadline);
    if (response) {
        const auto& token = response->body["token"];
        login_.succeed(member, token.is_string() ? token.get<std::string>() : "");
        co_return Answer<void>{};
    }

    auto& failure = response.error();
    if (failure.mentions("authentication is not enabled")) {
        login_.succeed(member, "");
        co_return Answer<void>{};
    }
    if (failure.code == invalid_argument) {
        failure.message += "; check " + auth_file_;
        login_.deny(member, failure, clock_.now());
    } else if (!member.awaits_response()) {
        login_.abandon(member);
    }
    co_return std::unexpected(failure);
}

}  // namespace pgcm::etcd
