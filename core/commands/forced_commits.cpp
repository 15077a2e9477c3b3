#include "commands/forced_commits.hpp"

#include "commands/cluster_wait.hpp"
#include "failover/promises.hpp"
#include "failover/sync_record.hpp"
#include "server/server_connection.hpp"

namespace pgcm::commands {

asio::awaitable<Result<void>> let_commit_alone(const config::Config& config, server::Site& site) {
    const auto& policy = config.policy;
    bool is_unverified = false;
    const std::function is_settled = [&](const View& view) {
        const auto& local = *view.local_node();
        if (local.synchronous_standby_names == "" || streams(failover::other_node(local.node, view), local, policy))
            return true;

        const auto word = failover::word_of(local.node, view, policy).value_or(Word{});
        if (!word.record || word.record_fails || word.record->primary != local.node) return false;
        is_unverified = word.record->state == SyncState::unverified;
        return word.record->state != SyncState::in_sync;  // with any other record the agent does the rest
    };
    if (const bool settled = co_await probe_until(config, 2 * policy.lease_ttl, is_settled); !settled)
        co_return fail(
            site.node.str() +
                " is the primary, but its commits wait: the third voter has not recorded that it is alone",
            "repair that voter and repeat this command, or set sync.strict = false in pgcm.toml and reload the agent");
    if (!is_unverified) co_return Result<void>{};

    server::ServerConnection local{co_await asio::this_coro::executor, site};
    if (auto opened = co_await local.order("log in to", "SELECT 1"); !opened) co_return opened;
    co_return co_await server::set_synchronous_standby_names(local.session(), "", site.command_timeout);
}

}  // namespace pgcm::commands
