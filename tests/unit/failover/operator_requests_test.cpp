// The checks before a switchover (PROTOCOL.md, "Switchover") and the operator's other requests.
#include "failover/manual_checks.hpp"
#include "hosted_cluster.hpp"

namespace pgcm::failover::operator_requests_test {
namespace {

using Rules = std::vector<Rule>;

Rules rules(const Reasons& reasons) {
    Rules found;
    for (const auto& reason : reasons) found.push_back(reason.rule);
    return found;
}

// The primary b has two streaming standbys, and is asked to hand over to c.
struct Requested : HostedCluster {
    Requested() {
        be_primary();
        stream(a(), b());
        stream(c(), b());
        b().switchover = request(b(), c());
        scan();
    }
    Rules objections() const { return rules(against_switchover(view, state, policy, called("c"))); }
    std::string best_target() const { return switchover_target(view, state, policy).value().str(); }
};

TEST(RequestedSwitchover, is_not_held_back_by_an_earlier_one_that_failed) {
    Requested cluster;
    cluster.state.tried = TriedSwitchover{"earlier", "the target lags", start};
    cluster.state.not_before["switchover"] = start + 1h;
    EXPECT_TRUE(cluster.scan().does(ActionKind::switchover));
}

TEST(RequestedSwitchover, is_not_answered_while_there_are_two_primaries) {
    Requested cluster;
    Requested::promote(cluster.a());
    EXPECT_EQ(cluster.objections(), Rules{Rule::many_primaries});
    EXPECT_TRUE(cluster.scan().decision.actions.empty());
}

TEST(RequestedSwitchover, is_declined_if_the_agent_cannot_read_the_data_directory) {
    for (const auto role : {DataDirectoryRole::empty, DataDirectoryRole::unknown}) {
        Requested cluster;
        cluster.view.host->directory_role = role;
        EXPECT_TRUE(cluster.scan().does(ActionKind::decline_switchover));
    }
}

TEST(RequestedSwitchover, is_declined_after_the_target_missed_two_probes) {
    Requested cluster;
    Requested::stop(cluster.c(), Reach::silent);
    EXPECT_TRUE(cluster.scan(4s - 1ns).decision.actions.empty());
    EXPECT_TRUE(cluster.scan(1ns).does(ActionKind::decline_switchover));
}

TEST(RequestedSwitchover, waits_a_moment_for_an_agent_that_reconnects) {
    Requested cluster;
    cluster.view.taken_at = cluster.b().switchover->at + 4s - 1ms;
    cluster.b().sessions->clear();
    EXPECT_TRUE(cluster.scan().decision.actions.empty());
    cluster.view.taken_at += 1ms;
    EXPECT_TRUE(cluster.scan().does(ActionKind::decline_switchover));
}

TEST(RequestedSwitchover, needs_a_target_that_is_a_standby_and_a_member) {
    Requested unknown;
    unknown.c().role = Role::unknown;
    EXPECT_EQ(unknown.objections(), Rules{Rule::not_standby});
    Requested removed;
    removed.policy.nodes.pop_back();
    EXPECT_EQ(removed.objections(), Rules{Rule::not_standby});
}

TEST(RequestedSwitchover, needs_a_target_with_the_same_history) {
    Requested cluster;
    cluster.b().mark = PromotionMark{"one", Timeline{1}, 1};
    cluster.c().mark = PromotionMark{"another", Timeline{1}, 2};
    EXPECT_EQ(cluster.objections(), (Rules{Rule::other_mark, Rule::diverged}));
}

TEST(RequestedSwitchover, needs_a_target_known_to_lag_by_at_most_one_segment) {
    Requested cluster;
    cluster.b().written->value += 16U << 20U;
    EXPECT_EQ(cluster.objections(), Rules{});
    cluster.b().written->value += 1;
    EXPECT_EQ(cluster.objections(), Rules{Rule::target_lags});
    cluster.c().replays_own_wal = true;
    EXPECT_EQ(cluster.objections(), Rules{Rule::position_unknown});
}

// A strict cluster with a lease, in which c needs the promise of a.
struct RequestedByPromises : Requested {
    RequestedByPromises() {
        be_strict();
        policy.quorum = Quorum::majority;
        state.last_sync_names = R"(ANY 1 ("a", "c"))";
        state.by_promises = true;
    }
    void end_agent_of_a() {
        for (auto& node : view.nodes) std::erase(*node.sessions, agent_session(called("a")));
    }
    void end_stream_of_a() { b().replicas->erase(b().replicas->begin()); }
};

TEST(RequestedSwitchover, needs_the_promise_of_a_standby_that_streams_or_has_an_agent) {
    RequestedByPromises streaming;
    streaming.end_agent_of_a();
    EXPECT_EQ(streaming.objections(), Rules{});

    RequestedByPromises cluster;
    cluster.end_stream_of_a();
    EXPECT_EQ(cluster.objections(), Rules{});
    cluster.end_agent_of_a();
    const Reason lack{
        Rule::promises_out_of_reach, called("c"), {{"within_reach", std::int64_t{1}}, {"needed", std::int64_t{2}}}};
    EXPECT_EQ(against_switchover(cluster.view, cluster.state, cluster.policy, called("c")), Reasons{lack});
}

TEST(RequestedSwitchover, counts_on_the_promise_of_a_stopped_node_only_during_its_repair) {
    RequestedByPromises cluster;
    Requested::stop(cluster.a());
    EXPECT_EQ(cluster.objections(), (Rules{Rule::promises_out_of_reach, Rule::lease_out_of_reach}));
    Word repairing;
    repairing.repairing = true;
    cluster.reports("a", repairing);
    EXPECT_EQ(cluster.objections(), Rules{Rule::lease_out_of_reach});
}

TEST(RequestedSwitchover, needs_promises_only_if_an_agent_elects_by_them) {
    RequestedByPromises cluster;
    cluster.end_stream_of_a();
    cluster.end_agent_of_a();
    cluster.state = {};
    EXPECT_EQ(cluster.objections(), Rules{});
    Word promises;
    promises.can_promise = promises.promises = true;
    cluster.reports("c", promises);
    EXPECT_EQ(cluster.objections(), Rules{Rule::promises_out_of_reach});
}

TEST(RequestedSwitchover, prefers_a_synchronous_target_only_in_a_strict_cluster) {
    Requested cluster;
    cluster.b().replicas->back().sync_state = "quorum";
    EXPECT_EQ(cluster.best_target(), "a");
    cluster.be_strict();
    EXPECT_EQ(cluster.best_target(), "c");
}

TEST(RequestedSwitchover, expires_unless_the_primary_has_handed_over_to_a_standby) {
    Requested cluster;
    const auto pending = [&] { return asked_of_the_lost(cluster.view, cluster.state) != nullptr; };
    EXPECT_FALSE(pending()) << "no standby has the request";
    cluster.a().switchover = cluster.b().switchover;
    Requested::stop(cluster.b());
    EXPECT_TRUE(pending());

    cluster.view.taken_at = cluster.a().switchover->until;
    EXPECT_FALSE(pending());
    cluster.c().sessions->push_back(handover_session("id"));
    EXPECT_TRUE(pending());
    Requested::promote(cluster.c());
    EXPECT_FALSE(pending());
}

TEST(RequestedSwitchover, must_end_before_an_election_only_without_a_lease) {
    const auto any = three(Quorum::any);
    EXPECT_LT(switchover_patience(any) + promotion_patience(any), any.failover_after);
    EXPECT_GT(switchover_patience(three(Quorum::majority)), switchover_patience(any));
}

TEST(RequestedPause, reports_a_reason_only_if_one_was_given) {
    HostedCluster cluster;
    for (const std::string why : {"", "maintenance"}) {
        cluster.a().pause.emplace().why = why;
        const auto facts = paused(cluster.view, cluster.state).value().facts;
        EXPECT_EQ(std::ranges::count(facts, "why", &Fact::key), why.empty() ? 0 : 1);
    }
}

TEST(RequestedPause, is_removed_from_the_catalog_only_by_its_own_resume) {
    HostedCluster cluster;
    cluster.be_primary();
    cluster.b().pause = Pause{"postgres", {}, WallTime{2h}, WallTime{3h}};
    cluster.view.taken_at = WallTime{4h};
    cluster.view.host->resumed = WallTime{1h};
    EXPECT_FALSE(cluster.scan().does(ActionKind::end_pause));
    cluster.view.host->resumed = WallTime{2h};
    EXPECT_TRUE(cluster.scan().does(ActionKind::end_pause));
}

TEST(RequestedFollow, needs_a_running_standby_and_a_primary_of_this_cluster) {
    HostedCluster cluster;
    const auto objections = [&] { return rules(against_follow(cluster.view, {}, cluster.policy, called("a"))); };
    EXPECT_EQ(objections(), Rules{});
    cluster.a().system_identifier = 1;
    cluster.b().system_identifier = 2;
    EXPECT_EQ(objections(), Rules{Rule::system_differs});
    cluster.policy.nodes.erase(cluster.policy.nodes.begin());
    EXPECT_EQ(objections(), Rules{Rule::no_primary});
    HostedCluster::stop(cluster.b());
    EXPECT_EQ(objections(), Rules{Rule::not_accepting});
    cluster.view.local.reset();
    EXPECT_TRUE(is_impossible(objections().at(0))) << "--force cannot replace a local node";
}

TEST(RequestedFollow, defaults_to_the_primary_other_than_the_local_node) {
    HostedCluster cluster;
    HostedCluster::promote(cluster.b());
    EXPECT_EQ(other_primary(cluster.view), called("a"));
}

TEST(RequestedFollow, takes_a_bare_majority_of_locks_for_the_lease) {
    HostedCluster cluster(Quorum::majority);
    cluster.vote_for_a(1);
    cluster.c().vote.reset();
    EXPECT_EQ(lease_holder(cluster.view, cluster.policy), called("a"));
    cluster.b().vote.reset();
    EXPECT_FALSE(lease_holder(cluster.view, cluster.policy));
}

TEST(RequestedPromotion, of_the_best_standby_does_not_wait_for_the_timers_of_the_agent) {
    HostedCluster cluster;
    cluster.be_strict();
    cluster.a().synchronous_standby_names = R"(ANY 1 ("b", "c"))";
    cluster.scan();
    HostedCluster::stop(cluster.a());
    cluster.scan();
    cluster.c().asked_at -= 1ms;
    EXPECT_EQ(rules(against_promotion(cluster.view, cluster.state, cluster.policy)), Rules{});
}

}  // namespace
}  // namespace pgcm::failover::operator_requests_test
