#include "commands/etcd_change.hpp"

#include <algorithm>

#include "commands/member_versions.hpp"
#include "etcd/setup.hpp"

namespace pgcm::commands {

bool proposes_etcd(const config::Config& current, const config::Config& next) {
    return std::ranges::any_of(next.lease.etcd.endpoints, [&](const std::string& url) {
        return std::ranges::count(current.lease.etcd.endpoints, url) == 0;
    });
}

asio::awaitable<Result<void>> check_proposed_etcd(const config::Config& current, const config::Config& next,
                                                  std::string system) {
    if (next.policy.quorum == Quorum::any && next.policy.voters() >= 3)
        co_return fail(ErrorCode::usage, "lease.etcd has no effect while failover.quorum is \"any\"",
                       "set both: pgcm config set lease.etcd=URL failover.quorum=majority");

    const auto id = co_await etcd::check_each_endpoint(next);
    if (!id) co_return fail(id.error());
    if (current.lease.etcd.endpoints.empty()) co_return co_await etcd::check_name(next, std::move(system));

    // Until all agents have the change, two of them could each hold the vote in another etcd.
    const char* hint = "to move to another etcd, first run: pgcm config unset lease.etcd";
    const auto present_id = co_await etcd::check_any_endpoint(current);
    if (!present_id)
        co_return fail(ErrorCode::refused,
                       "could not compare the new endpoints with the present ones: " + present_id.error().what, hint);
    if (*present_id != *id)
        co_return fail(ErrorCode::refused, "the new endpoints belong to another etcd cluster", hint);
    co_return Result<void>{};
}

Result<config::Config> with_etcd_votes_nearer(config::Config config, int votes) {
    auto& present = config.lease.etcd.votes;
    present = std::clamp(votes, present - 1, present + 1);

    const auto members = config::members_of(config, config.policy.members);
    if (!members) return fail(members.error());
    return configuration_with(config, *members);
}

}  // namespace pgcm::commands
