#include <gtest/gtest.h>

#include "changing_cluster.hpp"

namespace pgcm::failover {
namespace {

// Each step with its waits. A transition is "(count on the primary/on the standbys, their ttl, asynchronous
// !unpromotable nodes)".
std::string outline(const ChangeRequest& request) {
    const auto count = [](const SyncRules& sync) {
        return sync.never_degrades ? "hold" + std::to_string(sync.count) : std::to_string(guaranteed_standbys(sync));
    };
    std::string text;
    for (const auto& step : plan_change(request)) {
        text += (step.awaits_old_votes ? " delay " : " ") + std::string{name_of(step.kind)};
        if (const auto rules = step.stores.value_or(MembersVersion{}).transition) {
            EXPECT_EQ(rules->primary, request.primary);
            text += "(" + count(rules->on_primary) + "/" + count(rules->on_standbys) + " " +
                    std::to_string(rules->standby_ttl / 1s) + "s";
            for (const auto& name : rules->asynchronous) text += " " + name.str();
            for (const auto& name : rules->unpromotable) text += " !" + name.str();
            text += ")";
        }
        if (step.awaits_commits) text += " flush";
    }
    return text.substr(1);
}

std::string outline(const Policy& current, const Policy& target) {
    return outline(change_of(current, target));
}

TEST(MembersPlan, delays_only_a_change_of_majorities) {
    auto other = cluster_of(0b111, 1);
    other.nodes[1].priority = 5;
    other.sync_mode = SyncMode::priority;
    EXPECT_EQ(outline(cluster_of(0b111, 1), other), "list adopt");
    other.quorum = Quorum::any;
    EXPECT_EQ(outline(cluster_of(0b111, 1), other), "delay list adopt");
    EXPECT_EQ(outline(cluster_of(0b111), cluster_of(0b1111)), "delay list adopt");
    EXPECT_EQ(outline(cluster_of(0b1111), cluster_of(0b111)), "delay list adopt");
    EXPECT_EQ(outline(cluster_of(0b11), cluster_of(0b11, 0, {called("w")})), "test_witness delay list adopt");
}

TEST(MembersPlan, raises_a_guarantee_on_the_primary_first) {
    EXPECT_EQ(outline(cluster_of(0b111), cluster_of(0b111, 1)), "list(1/0 7s) flush activate adopt flush");
    EXPECT_EQ(outline(cluster_of(0b11), cluster_of(0b111, 1)), "delay list(1/0 7s) flush activate adopt flush");
    EXPECT_EQ(outline(cluster_of(0b1111, 1), cluster_of(0b11111, 2)),
              "delay list(1/1 7s e) delay count_on(2/1 7s) flush activate adopt flush");
    EXPECT_EQ(outline(cluster_of(0b111, 2), cluster_of(0b111, 1)), "list adopt");
}

TEST(MembersPlan, ends_promises_before_the_primary_may_degrade) {
    EXPECT_EQ(outline(cluster_of(0b111, 2), cluster_of(0b111)), "prepare(hold2/hold2 7s) delay list adopt");
    EXPECT_EQ(outline(cluster_of(0b111, 1), cluster_of(0b11)), "prepare(hold1/hold1 7s) delay list adopt");
    EXPECT_EQ(outline(cluster_of(0b11, 1), cluster_of(0b11)), "list adopt") << "no lease, no promises";
    EXPECT_EQ(guaranteed_standbys({SyncMode::off, 2, true}), 0);
    EXPECT_EQ(guaranteed_standbys({SyncMode::automatic, 2, true}), 1);
}

TEST(MembersPlan, gets_the_standby_in_sync_before_it_can_be_elected_without_the_third_voter) {
    const auto strict = cluster_of(0b11, 1, {called("w")}), relaxed = cluster_of(0b11, 0, {called("w")});
    const auto adaptive = adaptive_pair();
    EXPECT_EQ(outline(adaptive, strict), "prepare(hold1/hold1 7s) flush list adopt flush");
    EXPECT_EQ(outline(adaptive, relaxed), "prepare(hold1/hold1 7s) delay list adopt");
    EXPECT_EQ(outline(adaptive, adaptive), "list adopt");
    EXPECT_EQ(outline(strict, adaptive), "list adopt");
    EXPECT_EQ(outline(relaxed, adaptive), "list(1/0 7s) flush activate adopt flush");

    const auto join = change_of(adaptive, cluster_of(0b111, 1, {called("w")}));
    EXPECT_EQ(outline(join), "prepare(hold1/hold1 7s) flush delay list(1/1 7s c) delay count_on adopt flush");
    const auto steps = plan_change(join);
    EXPECT_TRUE(steps[0].stores->transition->on_standbys.adaptive);
    EXPECT_FALSE(steps[1].stores->transition->on_standbys.adaptive);
    EXPECT_FALSE(steps[1].stores->transition->on_primary.adaptive);
}

TEST(MembersPlan, suspends_the_failover_instead_of_commits_while_a_lost_standby_is_replaced) {
    const auto three = cluster_of(0b111, 1, {called("w")});
    auto join = change_of(adaptive_pair(), three);
    join.lacks_standby = true;
    const std::string whole = "prepare(1/1 7s !b !c) delay list(1/1 7s !b !c) flush activate adopt flush";
    EXPECT_EQ(outline(join), whole);
    const auto steps = plan_change(join);

    auto again = join;
    again.unfinished = steps[0].stores->transition;
    again.unfinished->on_standbys.never_degrades = true;
    EXPECT_EQ(outline(again), whole);
    again.unfinished = steps[0].stores->transition;
    again.target = adaptive_pair();
    EXPECT_EQ(outline(again), "list adopt") << "the sync record still holds";
    again.current = again.target = three;
    again.unfinished = steps[1].stores->transition;
    EXPECT_EQ(outline(again), "list(1/1 7s !b !c) flush activate adopt");
    again.target.sync_strict = false;
    EXPECT_EQ(outline(again), "prepare(hold1/hold1 7s !b !c) delay list adopt");

    join.target.nodes[1].nofailover = join.target.nodes[2].nofailover = true;
    EXPECT_EQ(outline(join), "prepare(1/1 7s) delay list(1/1 7s) flush activate adopt flush");
    join.target.sync_strict = false;
    EXPECT_FALSE(replaces_standby(join));
    join.target = cluster_of(0b11, 1, {called("w")});
    EXPECT_FALSE(replaces_standby(join));
}

TEST(MembersPlan, refuses_what_adaptive_durability_cannot_do) {
    const auto adaptive = adaptive_pair();
    auto view = healthy_view(adaptive);
    auto begin = change_of(cluster_of(0b11, 1, {called("w")}), adaptive);
    view.nodes[0].server_version = 130000;
    EXPECT_EQ(against_request(begin, view), "");
    view.nodes[0].server_version = 129999;
    EXPECT_EQ(against_request(begin, view), "adaptive durability needs PostgreSQL 13 or later");
    EXPECT_EQ(against_request(change_of(begin.current, begin.current), view), "");

    view = healthy_view(adaptive);
    begin.needs_upgraded_agents = true;
    view.nodes[0].rules[agent_session(called("b"))] = "rules | protocol=2";
    EXPECT_EQ(against_request(begin, view), "");
    begin.least_protocol = protocol_with_adaptive;
    EXPECT_EQ(against_request(begin, view), "the agent of b must be upgraded to this release of pgcm first");

    const auto three_nodes = cluster_of(0b111, 1, {called("w")});
    EXPECT_EQ(against_request(change_of(adaptive, three_nodes), view), "");
    view.nodes[0].replicas->front().state = "catchup";
    EXPECT_EQ(against_request(change_of(adaptive, three_nodes), view), "") << "the new node streams";
    view.nodes[0].replicas->back().state = "catchup";
    EXPECT_TRUE(against_request(change_of(adaptive, three_nodes), view).starts_with("only 0 of the 1"));
    EXPECT_EQ(against_request(change_of(adaptive, adaptive), view), "");
    EXPECT_EQ(against_request(change_of(begin.current, three_nodes), view), "");
}

TEST(MembersPlan, never_gives_the_primary_the_longer_ttl) {
    auto brief = cluster_of(0b111, 1), longer = brief;
    longer.lease_ttl = 20s;
    EXPECT_EQ(outline(brief, longer), "prepare(1/1 20s) delay list adopt");
    longer.sync_count = 2;
    EXPECT_EQ(outline(longer, brief), "list(1/1 20s) delay activate adopt");
    longer.sync_count = 1;
    brief.quorum = longer.quorum = Quorum::any;
    EXPECT_EQ(outline(brief, longer), "list adopt");
    EXPECT_EQ(outline(longer, brief), "list adopt");
}

TEST(MembersPlan, of_an_interrupted_change_repeats_its_waits) {
    auto removal = change_of(cluster_of(0b1111, 1), cluster_of(0b111, 1));
    removal.drops_slot = true;
    EXPECT_EQ(outline(removal), "delay do_without(1/1 7s d) flush delay list adopt flush drop_slot");
    removal.unfinished = plan_change(removal).front().stores->transition;
    removal.current.nodes[3].synchronous = false;
    EXPECT_EQ(outline(removal), "delay do_without(1/1 7s d) flush delay list adopt drop_slot");
    removal.target = cluster_of(0b1111, 1);
    removal.drops_slot = false;
    EXPECT_EQ(outline(removal), "delay list(1/1 7s d) delay count_on adopt") << "another command undoes it";

    auto strict = change_of(cluster_of(0b111, 1), cluster_of(0b111, 1));
    strict.unfinished = Transition{node_of(1), SyncRules::of(strict.target), {}};
    EXPECT_EQ(outline(strict), "list(1/0 7s) flush activate adopt flush");
    strict.target = cluster_of(0b111);
    strict.target.lease_ttl = 9s;
    EXPECT_EQ(outline(strict), "prepare(0/0 9s) delay list adopt");
    strict.target.lease_ttl = 7s;
    strict.unfinished->on_standbys.never_degrades = true;
    EXPECT_EQ(outline(strict), "delay list adopt");
}

TEST(MembersChecks, refuse_what_would_stop_the_primary_or_its_commits) {
    auto request = change_of(cluster_of(0b11), cluster_of(0b111));
    auto view = healthy_view(request.current);
    view.nodes[1].reach = Reach::silent;
    view.nodes[0].replicas->clear();
    EXPECT_EQ(against_request(request, view), "");
    request.target = cluster_of(0b11);
    EXPECT_EQ(against_request(request, view), "");
    request.target = cluster_of(0b11, 1);
    EXPECT_EQ(against_request(request, view), "only 0 of the 1 required synchronous standbys have caught up with a");
    request.target.quorum = Quorum::majority;
    EXPECT_EQ(against_request(request, view),
              "only 1 of 2 voters would be reachable, and the primary needs a majority");
}

TEST(MembersChecks, refuse_to_end_strict_mode_if_no_majority_would_learn_of_it) {
    const auto refuses = [](const Policy& current, const Policy& target, std::size_t streaming) {
        auto view = healthy_view(current);
        view.nodes[0].replicas->resize(streaming);
        return against_request(change_of(current, target), view).starts_with("too few standbys stream");
    };
    EXPECT_TRUE(refuses(cluster_of(0b111, 1), cluster_of(0b111), 0));
    EXPECT_FALSE(refuses(cluster_of(0b111, 1), cluster_of(0b111), 1));
    EXPECT_FALSE(refuses(cluster_of(0b111, 1), cluster_of(0b111, 1), 0));
    EXPECT_FALSE(refuses(cluster_of(0b111), cluster_of(0b111), 0));
    EXPECT_FALSE(refuses(cluster_of(0b11, 1), cluster_of(0b11), 0));
    EXPECT_FALSE(refuses(cluster_of(0b11, 1, {called("w")}), cluster_of(0b11, 0, {called("w")}), 0));
}

TEST(MembersChecks, keep_the_standby_that_the_sites_own_setting_needs) {
    auto request = change_of(cluster_of(0b111), cluster_of(0b11));
    request.current.sync_mode = request.target.sync_mode = SyncMode::off;
    auto view = healthy_view(request.current);
    auto& primary = view.nodes[0];
    const auto refuses = [&](const char* names) {
        primary.synchronous_standby_names = names;
        return against_request(request, view).starts_with("commits would wait for c");
    };
    for (const auto* names : {"c", "C, other", "ANY 2 (b, c)", "FIRST 2 (*)"}) EXPECT_TRUE(refuses(names)) << names;
    for (const auto* names : {"", "b", "c, b", "*", "ANY 3 (b, c, other)"}) EXPECT_FALSE(refuses(names)) << names;

    primary.replicas->push_back({"pgcm/b", {}, "streaming", "async", {}, {}, {}});
    EXPECT_TRUE(refuses("FIRST 2 (*)")) << "a comparison of WAL is no spare standby";
    primary.replicas->pop_back();

    auto& replica = primary.replicas->back();
    replica.state = "catchup";
    EXPECT_FALSE(refuses("c"));

    replica.state = "streaming";
    replica.application_name = "Reports";
    EXPECT_FALSE(refuses("reports")) << "it is some other server";
    request.current.nodes[0].addresses = {{"a", 5432}};
    view.nodes[2].upstream = Address{"a", 5432};
    view.nodes[2].wal_receiver = WalReceiver{"streaming", "a", 5432, {}, Timeline{1}, 0ms};
    EXPECT_TRUE(refuses("reports"));
    EXPECT_FALSE(refuses("b"));

    request.target.sync_mode = SyncMode::automatic;
    EXPECT_FALSE(refuses("reports"));
}

TEST(MembersChecks, explain_how_unmanaged_standbys_get_their_names) {
    auto request = change_of(cluster_of(0b111), cluster_of(0b111, 1));
    request.current.sync_mode = SyncMode::off;
    auto view = healthy_view(request.current);
    EXPECT_EQ(against_request(request, view), "");
    for (auto& replica : *view.nodes[0].replicas) replica.application_name = "15/main";
    EXPECT_TRUE(against_request(request, view).ends_with("first run `pgcm config set sync.mode=quorum`"));
}

TEST(MembersChecks, refuse_what_an_agent_could_misread) {
    auto request = change_of(cluster_of(0b11), cluster_of(0b11));
    auto view = healthy_view(request.current);
    auto& agents = view.nodes[0].rules;
    agents[agent_session(node_of(1))] = rules_of(request.current);
    EXPECT_EQ(against_request(request, view), "");
    request.needs_upgraded_agents = true;
    EXPECT_EQ(against_request(request, view), "the agent of b must be upgraded to this release of pgcm first");
    agents.erase(agent_session(node_of(1)));
    EXPECT_EQ(against_request(request, view), "");
    request.target.witnesses = {called("w")};
    EXPECT_EQ(against_request(request, view), "the agent of b is not connected to the primary");
    request.target.witnesses.clear();
    agents.clear();
    EXPECT_EQ(against_request(request, view), "the agent of a is not connected to the primary");

    EXPECT_EQ(with_protocol_version("rules"), "rules | protocol=4");
    EXPECT_EQ(with_protocol_version("rules | promises"), "rules | promises protocol=4");
}

TEST(MembersChecks, count_only_standbys_that_commits_may_wait_for) {
    auto policy = cluster_of(0b111, 2);
    auto primary = healthy_view(policy).nodes[0];
    for (const auto* names : {"", "ANY 2 (*)", "ANY 1 (b, c)", "ANY 2 (b, c, d)", "ANY 2 (a, b)"}) {
        primary.synchronous_standby_names = names;
        EXPECT_NE(against_sync_names(primary, policy), "") << names;
    }
    primary.synchronous_standby_names = "FIRST 2 (B, c)";
    EXPECT_EQ(against_sync_names(primary, policy), "");

    EXPECT_EQ(against_replication(primary, policy, Lsn{100}, {}), "");
    EXPECT_NE(against_replication(primary, policy, Lsn{101}, {}), "");
    primary.replicas->back().state = "catchup";
    EXPECT_NE(against_replication(primary, policy, Lsn{100}, {}), "");
    policy.nodes[2].synchronous = false;
    EXPECT_EQ(against_replication(primary, policy, Lsn{100}, {}), "");
}

TEST(MembersInitialLease, lasts_a_ttl_from_the_last_probe_without_the_new_version) {
    const auto two = cluster_of(0b11);
    auto view = healthy_view(two);
    view.local = node_of(0);
    EXPECT_EQ(initial_lease(view, {}, two), LeaseRecord{}) << "the postmaster is unknown";
    view.host.emplace().postmaster_pid = 42;
    view.at = view.nodes[0].asked_at = start + 1s;
    view.nodes[1].asked_at = start;
    const auto record = initial_lease(view, {}, two).value();
    EXPECT_EQ(record.term, 3U);
    EXPECT_EQ(record.postmaster_pid, 42);

    auto next = cluster_of(0b111);
    EXPECT_EQ(by_new_list(record, two, next), LeaseRecord{}) << "only the file has changed";
    next.members = {2, 2};
    EXPECT_EQ(QuorumLease::end_of(by_new_list(record, two, next), 3), start + 7s);
    next.lease_ttl = 6s;
    EXPECT_EQ(by_new_list(record, two, next), LeaseRecord{});
    next = two;
    next.members = {2, 2};
    EXPECT_EQ(by_new_list(record, two, next), record) << "the next version may follow before another probe";

    view.nodes[1].members = {2, 2};
    EXPECT_FALSE(initial_lease(view, {}, two));
    view.nodes[1].members = {};
    view.nodes[1].reach = Reach::silent;
    EXPECT_FALSE(initial_lease(view, {}, two));
    view.nodes[1].reach = Reach::accepting;
    view.nodes[1].role = Role::primary;
    EXPECT_EQ(initial_lease(view, {}, two), LeaseRecord{}) << "two primaries";
    view.nodes[0].role = Role::standby;
    EXPECT_EQ(initial_lease(view, {}, two), LeaseRecord{}) << "a standby";
}

}  // namespace
}  // namespace pgcm::failover
