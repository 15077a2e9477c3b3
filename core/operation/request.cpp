#include "operation/request.hpp"

#include "os/host.hpp"
#include "postgres/role_settings.hpp"
#include "server/alter_system.hpp"

namespace pgcm::operation {

std::string user_and_host() {
    const auto host = host_name();
    return host.empty() ? user_name() : user_name() + "@" + host;
}

asio::awaitable<Result<void>> AgentRequest::submit(std::string text) {
    return server::keep_role_setting(primary_, setting_, std::move(text));
}

asio::awaitable<Result<std::string>> AgentRequest::read() {
    std::string sql = postgres::read_setting(setting_);
    const auto stored = co_await primary_.get("read the pending request on", std::move(sql));
    if (!stored) co_return fail(stored.error());
    co_return stored->single().value_or("");
}

asio::awaitable<void> AgentRequest::withdraw() {
    (void)co_await submit("");
}

asio::awaitable<Result<void>> AgentRequest::await(milliseconds interval, Poll poll) {
    for (;;) {
        const auto state = co_await poll();
        if (state == State::taken) co_return Result<void>{};
        if (!state) {
            co_await withdraw();
            co_return fail(state.error());
        }
        co_await server::pause_for(interval);
    }
}

}  // namespace pgcm::operation
