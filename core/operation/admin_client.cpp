#include "operation/admin_client.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "node/admin/key.hpp"
#include "node/cipher.hpp"
#include "operation/request.hpp"
#include "os/clock.hpp"
#include "server/local_server.hpp"

namespace pgcm::operation {

postgres::Conninfo schema_conninfo(const config::Config& config, const NodeName& node) {
    return config.reach(*config.find(node)).set("dbname", "pgcm");
}

AdminClient::AdminClient(asio::any_io_executor executor, postgres::Resolver& resolver, const config::Config& config,
                         NodeName node)
    : config_(config), node_(std::move(node)), channel_(std::move(executor), resolver, config.command_timeout) {}

asio::awaitable<Result<void>> AdminClient::open() {
    if (channel_.is_open()) (void)co_await channel_.exchange();
    if (channel_.is_open()) co_return Result<void>{};

    const auto key = node::read_admin_key(config_.state_dir);
    if (!key) co_return fail(key.error());
    key_ = *key;
    last_message_.clear();
    auto conninfo = config_.reach(*config_.find(node_));
    co_return co_await channel_.open(std::move(conninfo), node::admin_client_session);
}

asio::awaitable<Result<void>> AdminClient::authenticate() {
    if (auto opened = co_await open(); !opened) co_return opened;
    if (!last_message_.empty()) co_return Result<void>{};

    const auto timeout = std::clamp<milliseconds>(config_.command_timeout, 5s, 20s);
    const auto challenge = co_await next_message(timeout);
    if (!challenge) co_return fail(ErrorCode::refused, challenge.error().what, challenge.error().hint);
    last_message_ = *challenge;
    co_return co_await order(AdminRequest::hello, user_and_host());
}

asio::awaitable<Result<std::string>> AdminClient::next_message(milliseconds timeout) {
    const SystemClock clock;
    Result<void> exchanged;
    for (const auto deadline = clock.now() + timeout; exchanged && clock.now() < deadline;) {
        exchanged = co_await channel_.exchange();
        if (auto message = channel_.receive()) co_return std::move(*message);
        co_await server::pause_for(node::admin_poll_interval);
    }
    channel_.close();

    std::string what = "the agent did not answer";
    if (!exchanged) what += ": " + exchanged.error().what;
    co_return fail(ErrorCode::timeout, what,
                   fmt::format("check that {} runs this version of pgcm: systemctl status pgcm-watch", node_.str()));
}

asio::awaitable<Result<node::Fields>> AdminClient::call(AdminRequest request, node::Fields arguments) {
    arguments.emplace(arguments.begin(), name_of(request));
    const auto encrypted = node::encrypt(node::request_purpose(node_, last_message_), key_, node::pack(arguments));
    channel_.send(encrypted);
    const auto message = co_await next_message(config_.command_timeout);
    if (!message) co_return fail(message.error());

    const auto reply = node::decrypt(node::reply_purpose(encrypted), key_, *message);
    if (!reply)
        co_return fail(ErrorCode::refused, "its admin key is missing, or differs from this host's",
                       node::admin_key_hint);
    last_message_ = *message;
    co_return node::unpack_result(*reply).transform(node::unpack);
}

asio::awaitable<Result<void>> AdminClient::order_with(AdminRequest request, node::Fields arguments) {
    const auto reply = co_await call(request, std::move(arguments));
    if (!reply) co_return fail(reply.error());
    co_return Result<void>{};
}

asio::awaitable<Result<postgres::Table>> AdminClient::query(std::string sql) {
    if (auto ready = co_await authenticate(); !ready) co_return fail(ready.error());
    node::Fields request{std::move(sql)};
    const auto cells = co_await call(AdminRequest::query, std::move(request));
    if (!cells) co_return fail(cells.error());

    postgres::Table table;
    if (!cells->empty()) table.rows.emplace_back();
    for (const auto& cell : *cells)
        table.rows.back().push_back(cell.empty() ? std::nullopt : std::optional{cell.substr(1)});
    co_return table;
}

asio::awaitable<Result<void>> connect_all(std::list<AdminClient>& agents, std::string operation) {
    for (auto& client : agents)
        if (auto opened = co_await client.open(); !opened) co_return failed_to(operation, opened.error());
    for (auto& client : agents)
        if (auto ready = co_await client.authenticate(); !ready)
            co_return failed_to(operation + " on " + client.node().str(), ready.error());
    co_return Result<void>{};
}

}  // namespace pgcm::operation
