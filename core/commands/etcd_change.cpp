#include "commands/etcd_change.hpp"

#include <algorithm>

#include "commands/member_versions.hpp"
#include "config/etcd.hpp"
#include "etcd/setup.hpp"

namespace pgcm::commands {

bool proposes_etcd(const config::Config& current, const config::Config& next) {
    return std::ranges::any_of(next.lease.etcd.endpoints, [&](const std::string& url) {
        return !std::ranges::contains(current.lease.etcd.endpoints, url);
    });
}

asio::awaitable<Result<void>> check_proposed_etcd(const config::Config& current, const config::Config& next,
                                                  std::string system) {
    if (next.policy.quorum == Quorum::any && next.policy.voters() >= 3)
        co_return fail(ErrorCode::usage, "lease.etcd has no effect while failover.quorum is \"any\"",
                       "set both: pgcm config set lease.etcd=URL failover.quorum=majority");

    if (auto usable = co_await etcd::check_each_endpoint(next); !usable) co_return usable;
    if (current.lease.etcd.endpoints.empty()) co_return co_await etcd::check_name(next, std::move(system));

    // Until all agents have the change, two of them could each hold the vote in another etcd.
    const char* hint = "to move to another etcd, first run: pgcm config unset lease.etcd";
    const auto is_same = co_await etcd::share_etcd(current, next);
    if (!is_same)
        co_return fail(ErrorCode::refused,
                       "could not compare the new endpoints with the present ones: " + is_same.error().what, hint);
    if (!*is_same) co_return fail(ErrorCode::refused, "the new endpoints belong to another etcd cluster", hint);
    co_return Result<void>{};
}

Policy policy_with_etcd_votes(const config::Config& config, int most) {
    auto policy = config.policy;
    policy.witnesses.resize(static_cast<std::size_t>(config.voting_witnesses()) +
                            static_cast<std::size_t>(std::min(config.lease.etcd.votes, most)));
    return policy;
}

Result<config::Config> with_etcd_votes(config::Config config, int votes) {
    config.lease.etcd.votes = votes;
    const auto members = config::members_of(config, config.policy.members);
    if (!members) return fail(members.error());
    return configuration_with(config, *members);
}

}  // namespace pgcm::commands
