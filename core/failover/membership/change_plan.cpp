#include "failover/membership/change_plan.hpp"

#include <algorithm>

#include "failover/sync_names.hpp"
#include "model/assert.hpp"

namespace pgcm::failover {
namespace {

std::vector<NodeName> promotable_nodes(const Policy& policy) {
    std::vector<NodeName> names;
    std::ranges::transform(policy.nodes, std::back_inserter(names), &NodePolicy::name);
    return names;
}

std::vector<NodeName> synchronous_nodes(const Policy& policy) {
    auto names = promotable_nodes(policy);
    std::erase_if(names, [&](const NodeName& name) { return !policy.find(name)->synchronous; });
    return names;
}

// A failover may have made any node the primary, so only the standbys' rules of an unfinished change are certain.
Transition rules_in_force(const ChangeRequest& request) {
    const auto configured = SyncRules::of(request.current);
    auto rules = request.unfinished.value_or(Transition{{}, configured, configured});
    rules.primary = request.primary;
    rules.on_primary = rules.on_standbys;
    rules.standby_ttl = std::max(rules.standby_ttl, request.current.lease_ttl);
    return rules;
}

// From adaptive durability, by a key or with a third node.
bool becomes_strict(const ChangeRequest& request) {
    const auto target = SyncRules::of(request.target);
    return rules_in_force(request).on_standbys.adaptive && !target.adaptive && guaranteed_standbys(target) > 0;
}

class ChangePlanner {
  public:
    explicit ChangePlanner(const ChangeRequest& request)
        : request_(request),
          current_(request.current),
          target_(request.target),
          rules_(rules_in_force(request)),
          standbys_before_(guaranteed_standbys(rules_.on_standbys)),
          standbys_after_(guaranteed_standbys(SyncRules::of(target_))) {}

    std::vector<ChangeStep> plan() {
        if (needs_login_test(request_))
            steps_.push_back({ChangeStepKind::test_witness, MembersVersion{.proposes_witness = true}});
        if (replaces_standby(request_)) {
            suspend_failover();
        } else {
            stop_committing_alone();
            prepare();
            introduce_standbys();
        }
        switch_primary_first();
        store_target(std::nullopt, false);
        steps_.push_back({.kind = ChangeStepKind::adopt, .awaits_commits = tightens_commits(request_)});
        if (request_.drops_slot) steps_.push_back({ChangeStepKind::drop_slot});
        return steps_;
    }

  private:
    bool stays_strict() const { return std::min(standbys_before_, standbys_after_) > 0; }
    bool uses_lease() const { return current_.quorum == Quorum::majority; }

    bool changes_majorities() const {
        const auto electorate = [](const Policy& policy) {
            return std::tuple{policy.quorum, policy.voter_names(), promotable_nodes(policy), synchronous_nodes(policy)};
        };
        return electorate(current_) != electorate(target_);
    }

    // A strict standby is elected without asking the third voter, so it must have every commit from then on.
    void stop_committing_alone() {
        if (!becomes_strict(request_)) return;

        auto rules = rules_;
        rules.on_primary.never_degrades = rules.on_standbys.never_degrades = true;
        steps_.push_back({ChangeStepKind::prepare, MembersVersion{MembersVersion::Base::current, rules}, false, true});
        rules_.on_standbys.adaptive = rules_.on_standbys.never_degrades = false;
        rules_.on_primary = rules_.on_standbys;
    }

    // Commits must not wait for the lost standby. Instead, no other node is elected until a standby has them all.
    void suspend_failover() {
        rules_.on_primary = rules_.on_standbys = SyncRules::of(current_);
        for (const auto& node : target_.nodes)
            if (!node.nofailover && !std::ranges::contains(rules_.unpromotable, node.name))
                rules_.unpromotable.push_back(node.name);
        std::erase(rules_.unpromotable, request_.primary);
        steps_.push_back({ChangeStepKind::prepare, MembersVersion{MembersVersion::Base::current, rules_}});
        next_awaits_old_votes_ = true;
    }

    // What a majority must know before any agent uses the target.
    void prepare() {
        // A standby that elects by promises does not wait for the lease of a primary that acknowledges commits alone.
        const bool ends_promises = uses_lease() && standbys_before_ > 0 && standbys_after_ == 0;
        if (ends_promises) rules_.on_primary = rules_.on_standbys = {SyncMode::quorum, standbys_before_, false, true};

        // A candidate with the old lock delay would count a vote that the primary still counts.
        const bool lengthens_lease = uses_lease() && target_.lease_ttl > current_.lease_ttl;
        rules_.standby_ttl = std::max(rules_.standby_ttl, target_.lease_ttl);

        // A commit must not leave the cluster with the only standby that has it.
        auto counted = synchronous_nodes(current_);
        std::ranges::copy(rules_.asynchronous, std::back_inserter(counted));
        const auto leaving = names_without(counted, synchronous_nodes(target_));
        if (stays_strict() && !leaving.empty()) {
            std::ranges::copy(names_without(leaving, rules_.asynchronous), std::back_inserter(rules_.asynchronous));
            steps_.push_back(
                {ChangeStepKind::do_without, MembersVersion{MembersVersion::Base::current, rules_}, true, true});
        } else if (ends_promises || lengthens_lease) {
            steps_.push_back({ChangeStepKind::prepare, MembersVersion{MembersVersion::Base::current, rules_}});
        }
        next_awaits_old_votes_ = rules_.on_standbys.never_degrades || lengthens_lease || changes_majorities();
    }

    // An election that does not know a node would miss the commits that only this node has.
    void introduce_standbys() {
        rules_.asynchronous = names_without(synchronous_nodes(target_), synchronous_nodes(current_));
        if (!stays_strict() || rules_.asynchronous.empty()) return;

        store_target(rules_, false);
        next_kind_ = ChangeStepKind::count_on;
        PGCM_ASSERT(next_awaits_old_votes_);
    }

    // Elections may rely on more copies of each commit, or on a shorter lease, only once that is true of the past too.
    void switch_primary_first() {
        const bool raises_guarantee = standbys_after_ > standbys_before_;
        const bool shortens_lease = uses_lease() && target_.lease_ttl < rules_.standby_ttl;
        const bool resumes_failover = standbys_after_ > 0 && !target_.sync_adaptive &&
                                      (replaces_standby(request_) || !rules_.unpromotable.empty());
        if (!raises_guarantee && !shortens_lease && !resumes_failover) return;

        const auto wanted = SyncRules::of(target_);
        const auto on_standbys = raises_guarantee ? rules_.on_standbys : wanted;
        store_target(Transition{request_.primary, wanted, on_standbys, rules_.standby_ttl, {}, rules_.unpromotable},
                     raises_guarantee || resumes_failover);
        next_kind_ = ChangeStepKind::activate;
        next_awaits_old_votes_ = shortens_lease;
    }

    void store_target(std::optional<Transition> transition, bool awaits_commits) {
        steps_.push_back({next_kind_, MembersVersion{MembersVersion::Base::target, std::move(transition)},
                          next_awaits_old_votes_, awaits_commits});
    }

    const ChangeRequest& request_;
    const Policy& current_;
    const Policy& target_;
    Transition rules_;
    const int standbys_before_;
    const int standbys_after_;
    std::vector<ChangeStep> steps_;
    ChangeStepKind next_kind_ = ChangeStepKind::list;
    bool next_awaits_old_votes_ = false;
};

}  // namespace

std::vector<ChangeStep> plan_change(const ChangeRequest& request) {
    const auto before = request.current.voter_names();
    const auto after = request.target.voter_names();
    PGCM_ASSERT(names_without(before, after).size() + names_without(after, before).size() <= 1);
    PGCM_ASSERT(std::ranges::count(request.target.nodes, request.primary, &NodePolicy::name) == 1);

    return ChangePlanner{request}.plan();
}

bool needs_login_test(const ChangeRequest& request) {
    return request.tests_logins.value_or(!names_without(request.target.witnesses, request.current.witnesses).empty());
}

bool replaces_standby(const ChangeRequest& request) {
    const bool gains_node = request.target.nodes.size() > request.current.nodes.size();
    return request.lacks_standby && gains_node && becomes_strict(request);
}

int guaranteed_standbys(const SyncRules& sync) {
    if (!sync.strict || sync.mode == SyncMode::off) return 0;
    return sync.mode == SyncMode::automatic ? 1 : sync.count;
}

std::vector<NodeName> synchronous_candidates(const Policy& policy, const NodeName& primary) {
    auto names = promotable_nodes(policy);
    std::erase_if(names, [&](const NodeName& name) { return !may_be_waited_for(name, primary, policy); });
    return names;
}

bool tightens_commits(const ChangeRequest& request) {
    const auto after = guaranteed_standbys(SyncRules::of(request.target));
    if (after > guaranteed_standbys(rules_in_force(request).on_standbys) || becomes_strict(request)) return true;

    const auto dropped = names_without(synchronous_candidates(request.current, request.primary),
                                       synchronous_candidates(request.target, request.primary));
    return after > 0 && !dropped.empty();
}

std::vector<NodeName> names_without(std::vector<NodeName> names, const std::vector<NodeName>& others) {
    std::erase_if(names, [&](const NodeName& name) { return std::ranges::contains(others, name); });
    return names;
}

}  // namespace pgcm::failover
