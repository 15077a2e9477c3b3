// A switch exchanges the voters one at a time: one comes, and one goes. So the cluster never has more than one voter
// too many, which keeps the derived sync.count as it is, and commits keep a standby in the primary's site. The primary
// moves when both sites have equally many votes. Some member is passive at all times, and by that the other rules know
// that the cluster has a second site.
#include "failover/membership/site_switch.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "failover/membership/members.hpp"
#include "failover/membership/recovery.hpp"
#include "model/assert.hpp"

namespace pgcm::failover {
namespace {

// With fewer voters there would be no lease.
constexpr std::ptrdiff_t fewest_voters = 3;

class SiteSwitchPlanner {
  public:
    SiteSwitchPlanner(std::string site, NodeName primary, const View& view, const Policy& policy,
                      std::optional<NodeName> preferred)
        : site_(std::move(site)),
          primary_(std::move(primary)),
          preferred_(std::move(preferred)),
          view_(view),
          policy_(policy),
          members_(policy.site_members) {
        std::erase_if(members_, [&](const SiteMember& member) { return is_shared(member, policy); });
    }

    std::optional<std::vector<SiteStep>> plan() {
        if (members_.empty()) return steps_;
        while (site_of_primary() != site_)
            if (!approach()) return std::nullopt;
        while (settle()) continue;
        return steps_;
    }

  private:
    const std::string& site_of_primary() const { return policy_.find(primary_)->site; }

    template <class Holds>
    std::ptrdiff_t count(Holds holds) const {
        return std::ranges::count_if(members_, holds);
    }
    std::ptrdiff_t active_voters() const {
        return count([](const SiteMember& member) { return member.votes && !member.is_passive; });
    }
    bool has_spare_voter() const {
        const auto usual = count([&](const auto& member) { return member.votes && member.site == site_of_primary(); });
        return active_voters() > std::max(usual, fewest_voters);
    }

    // The more useful, the earlier it comes and the later it goes.
    auto usefulness(const SiteMember& member) const {
        const auto* node = policy_.find(member.name);
        const int priority = node != nullptr ? node->priority : 0;
        return std::tuple{member.votes,       is_up(member, view_),      member.leads,
                          member.is_eligible, member.name == preferred_, priority};
    }

    template <class Holds>
    SiteMember* most_useful(Holds holds) {
        SiteMember* best = nullptr;
        for (auto& member : members_)
            if (holds(member) && (best == nullptr || usefulness(member) > usefulness(*best))) best = &member;
        return best;
    }

    SiteMember* next_to_come() {
        return most_useful([&](const SiteMember& member) { return member.is_passive && member.site == site_; });
    }

    SiteMember* next_to_go() {
        SiteMember* worst = nullptr;
        for (auto& member : members_) {
            if (member.is_passive || member.site == site_ || member.name == primary_) continue;
            if (worst == nullptr || usefulness(member) <= usefulness(*worst)) worst = &member;
        }
        return worst;
    }

    bool flip(SiteMember* member) {
        if (member == nullptr) return false;
        member->is_passive = !member->is_passive;
        steps_.push_back({member->is_passive ? SiteStep::Kind::passivate : SiteStep::Kind::activate, member->name});
        PGCM_ASSERT(member->name != primary_ || !member->is_passive);
        return true;
    }

    // Returns false if the primary cannot move there.
    bool approach() {
        const auto is_active_there = [&](const SiteMember& member) {
            return !member.is_passive && member.site == site_;
        };
        const auto serves = [&](const SiteMember& one) {
            return is_active_there(one) && one.leads && is_up(one, view_);
        };
        const auto votes_there =
            count([&](const SiteMember& member) { return is_active_there(member) && member.votes; });

        auto* coming = next_to_come();
        if (coming != nullptr && !(coming->votes && is_up(*coming, view_))) coming = nullptr;

        const bool is_balanced = count(serves) >= 2 && 2 * votes_there >= active_voters();
        if (!is_balanced) return coming == nullptr || has_spare_voter() ? flip(next_to_go()) : flip(coming);

        const auto* target = most_useful(serves);
        if (!target->is_eligible) return false;
        primary_ = target->name;
        steps_.push_back({SiteStep::Kind::switchover, primary_});
        return true;
    }

    // Returns false when nothing is left to do.
    bool settle() {
        auto* coming = next_to_come();
        return flip(coming == nullptr || has_spare_voter() ? next_to_go() : coming);
    }

    const std::string site_;
    NodeName primary_;
    const std::optional<NodeName> preferred_;
    const View& view_;
    const Policy& policy_;
    std::vector<SiteMember> members_;  // after the steps so far
    std::vector<SiteStep> steps_;
};

}  // namespace

std::string returning_standby(const View& view, const Policy& policy) {
    const auto serving = primaries(view, cluster_system(view));
    if (!policy.sync_adaptive || serving.size() != 1) return {};

    const auto& primary = *serving.front();
    for (const auto& node : view.nodes)
        if (&node != &primary && has_session(primary, agent_session(node.node)) && !streams(node, primary, policy))
            return node.node.str() + " does not stream yet";
    return {};
}

bool is_shared(const SiteMember& member, const Policy& policy) {
    return std::ranges::none_of(
        policy.site_members, [&](const SiteMember& other) { return !other.is_witness && other.site == member.site; });
}

bool is_up(const SiteMember& member, const View& view) {
    const auto passive = std::ranges::find(view.passive_witnesses, member.name, &Observation::node);
    const auto* seen = passive != view.passive_witnesses.end() ? &*passive : view.find_voter(member.name);
    if (seen == nullptr || seen->reach != Reach::accepting) return false;
    return member.is_witness || has_session(*seen, agent_session(member.name));
}

std::string against_site_switch(const std::string& site, const View& view, const Policy& policy, bool accepts_losses) {
    // etcd counts as one, whatever its votes.
    const bool has_etcd = std::ranges::any_of(
        policy.witnesses, [&](const NodeName& witness) { return policy.find_site_member(witness) == nullptr; });
    std::ptrdiff_t voters = has_etcd ? 1 : 0, eligible = 0;

    for (const auto& member : policy.site_members) {
        if (is_shared(member, policy) && !member.is_passive) voters += 1;
        if (member.site != site || !member.votes) continue;
        voters += 1;
        eligible += member.is_eligible ? 1 : 0;
        if (accepts_losses) continue;

        if (!is_up(member, view)) return member.name.str() + " is down, or has no agent";
        const auto* node = view.find(member.name);
        const bool is_standby = node != nullptr && node->role == Role::standby;
        if (is_standby && member.leads && (!node->wal_receiver || node->wal_receiver->status != "streaming"))
            return member.name.str() + " does not stream";
    }
    if (voters < fewest_voters) return fmt::format("it has {} voters, and needs three to fail over by itself", voters);
    if (accepts_losses) return {};
    return eligible < 2 ? "fewer than two of its nodes may be promoted" : returning_standby(view, policy);
}

std::string against_active_site(const std::string& site, const View& view, const Policy& policy) {
    if (auto why = against_writing(view, policy); !why.empty()) return why;
    const auto& primary = *primaries(view, cluster_system(view)).front();
    if (policy.find(primary.node)->site != site) return "the primary is not in site " + site;

    for (const auto& member : policy.site_members)
        if (member.is_passive == (member.site == site) && !is_shared(member, policy))
            return member.name.str() + (member.is_passive ? " is still passive" : " is still active");
    if (!can_commit(primary)) return "commits on " + primary.node.str() + " wait for a standby";
    return agent_behind(view, policy);
}

std::optional<std::vector<SiteStep>> plan_site_switch(const std::string& site, const NodeName& primary,
                                                      const View& view, const Policy& policy,
                                                      const std::optional<NodeName>& preferred) {
    return SiteSwitchPlanner{site, primary, view, policy, preferred}.plan();
}

}  // namespace pgcm::failover
