#include "failover/membership/etcd_vote_change.hpp"

#include <algorithm>

#include "model/policy.hpp"

namespace pgcm::failover {

int etcd_votes_during(int present, int intended, const View& view) {
    const auto fewer = std::min(present, std::max(intended, 1));
    if (intended == 0) return fewer;

    // With several nodes down, the primary may need all votes of etcd until one of those nodes is removed.
    auto lowered = view;
    lowered.witnesses.resize(view.witnesses.size() - static_cast<std::size_t>(present - fewer));
    const auto voters = lowered.voters();
    const auto reachable = std::ranges::count(voters, Reach::accepting, &Observation::reach);
    return reachable >= majority_of(voters.size()) ? fewer : present;
}

EtcdVoteChange::Instruction EtcdVoteChange::advance(int present, const View& view) {
    if (!has_made_change_) {
        if (present > during_) return SetVotes{present - 1};
        has_made_change_ = true;
        return MakeRequestedChange{};
    }
    if (present > intended_) return SetVotes{present - 1};

    // A new vote of an etcd that is down could cost the primary its majority. The next command continues then.
    const bool gains_vote = present < intended_ && view.witnesses.back().reach == Reach::accepting;
    return gains_vote ? Instruction{SetVotes{present + 1}} : Done{};
}

}  // namespace pgcm::failover
