#include <gtest/gtest.h>

#include "changing_cluster.hpp"

namespace pgcm::failover {
namespace {

// Executes the instructions. After each new version the cluster is healthy again.
struct ChangeRun {
    ChangeRequest request;
    MembershipChange machine{request};
    Policy policy = request.current;
    View view = healthy_view(policy);
    bool witnesses_writable = true;
    bool commits_wait = true;

    std::string after(nanoseconds time) {
        const auto now = view.at += time;
        const auto instruction = machine.advance(view, policy);
        if (const auto* error = std::get_if<Error>(&instruction)) return error->what;
        if (const auto* store = std::get_if<MembershipChange::Store>(&instruction)) {
            if (store->version.base == MembersVersion::Base::target) policy = request.target;
            policy.members = store->edition;
            view = healthy_view(policy);
            view.at = now;
            return store->version.proposes_witness ? "propose" : std::string{name_of(store->version.base)};
        }
        if (const auto* record = std::get_if<MembershipChange::RecordOnWitness>(&instruction)) {
            if (witnesses_writable) machine.witness_recorded(record->witness);
            return record->witness.str() + "=" + to_string(record->edition);
        }
        if (std::holds_alternative<MembershipChange::TestCommit>(instruction) && commits_wait) {
            machine.commit_waited();
            return after(0s);
        }
        return std::array{"wait", "", "", "logins", "drop", "done", "commit"}[instruction.index()];
    }

    // The instructions after each of these numbers of seconds.
    std::string run(std::initializer_list<int> pauses) {
        std::string text;
        for (const int pause : pauses) text += " " + after(pause * 1s);
        return text.substr(1);
    }

    // What it would time out with.
    std::string obstacle() const {
        auto copy = *this;
        EXPECT_EQ(copy.after(0s), "wait");
        const auto text = copy.after(1h);
        return text.substr(text.find(": ") + 2);
    }

    Observation& a() { return view.nodes[0]; }
    Observation& b() { return view.nodes[1]; }
    void agent_lags(bool lags) {
        a().rules[agent_session(node_of(1))] = with_protocol_version(rules_of(lags ? Policy{} : policy));
    }
};

TEST(MembersChange, waits_a_whole_lock_delay_without_an_obstacle) {
    auto request = change_of(cluster_of(0b1111), cluster_of(0b111));
    request.drops_slot = true;
    ChangeRun c{request};
    EXPECT_EQ(c.run({0, 7}), "wait wait");
    c.agent_lags(true);
    EXPECT_EQ(c.run({60}), "wait");
    c.agent_lags(false);
    EXPECT_EQ(c.run({0, 7, 1, 0}), "wait wait target done");
    c.agent_lags(true);
    EXPECT_EQ(c.obstacle(), "the agent of b uses another membership version");
    c.agent_lags(false);
    c.b().members = c.view.nodes[2].members = {};
    EXPECT_EQ(c.run({0, 0, 0}), "done drop done");
    EXPECT_TRUE(c.machine.is_done());
}

TEST(MembersChange, stores_nothing_while_the_agent_of_the_primary_is_busy) {
    for (const bool is_written_again : {false, true}) {
        ChangeRun c{change_of(cluster_of(0b111), cluster_of(0b111))};
        if (is_written_again) c.a().members = {};
        auto& message = c.a().rules[agent_session(node_of(0))];
        const auto idle = std::exchange(message, with_busy_agent(message));
        EXPECT_EQ(c.obstacle(), "the agent of a is busy with an operation or a hook");
        message = idle;
        EXPECT_EQ(c.run({0}), is_written_again ? "stored" : "target");
    }
}

TEST(MembersChange, a_busy_agent_matters_only_to_a_lease_under_which_clients_commit) {
    auto policy = cluster_of(0b111);
    auto primary = healthy_view(policy).nodes[0];
    primary.rules.clear();
    EXPECT_EQ(busy_agent(primary, policy), "");
    primary.rules[agent_session(primary.node)] = with_busy_agent(rules_of(policy));
    EXPECT_NE(busy_agent(primary, policy), "");
    primary.commit_wait = 6s;
    EXPECT_EQ(busy_agent(primary, policy), "");
    primary.commit_wait.reset();
    policy.quorum = Quorum::any;
    EXPECT_EQ(busy_agent(primary, policy), "");
}

TEST(MembersChange, measures_the_standby_only_when_the_primary_cannot_go_on_alone_any_more) {
    ChangeRun c{change_of(adaptive_pair(), cluster_of(0b11, 1, {called("w")}))};
    ASSERT_EQ(c.run({0}), "current");
    auto& rules = c.a().rules;
    const auto present = std::exchange(rules[agent_session(node_of(0))], rules_of(adaptive_pair()));
    EXPECT_EQ(c.obstacle(), "the agent of a does not use the new membership yet");
    rules.erase(agent_session(node_of(0)));
    EXPECT_EQ(c.obstacle(), "the agent of a does not use the new membership yet");

    rules[agent_session(node_of(0))] = present;
    c.a().synchronous_standby_names = "ANY 1 (b)";
    EXPECT_EQ(c.run({0, 1}), "wait done");
}

TEST(MembersChange, ends_soon_without_the_standby_that_it_makes_commits_wait_for) {
    ChangeRun c{change_of(adaptive_pair(), cluster_of(0b111, 1, {called("w")}))};
    ASSERT_EQ(c.run({0}), "current");
    for (const bool is_prepared : {false, true}) {
        c.b().reach = Reach::silent;
        EXPECT_EQ(c.run({0}), "wait");
        EXPECT_TRUE(c.run({1}).starts_with("the standby was lost")) << is_prepared;
        c.b().reach = Reach::accepting;
        c.a().synchronous_standby_names = "ANY 1 (b)";
        if (is_prepared) break;
        ASSERT_EQ(c.run({0, 1}), "wait done");
        c.witnesses_writable = false;
        c.b().reach = Reach::silent;
        c.run({0});
    }
}

TEST(MembersChange, a_removal_ends_when_commits_need_the_leaving_standby) {
    ChangeRun c{change_of(cluster_of(0b111, 1, {called("w")}), adaptive_pair())};
    ASSERT_EQ(c.run({0, 8}), "wait current");
    c.policy.nodes[2].synchronous = false;
    c.b().reach = c.view.nodes[2].reach = Reach::silent;
    EXPECT_EQ(c.run({0, 1}), "wait wait") << "it is lost too";
    c.view.nodes[2].reach = Reach::accepting;
    EXPECT_TRUE(c.run({0, 1}).starts_with("wait the standby was lost"));
}

TEST(MembersChange, a_removal_ends_when_a_streaming_standby_confirms_nothing) {
    ChangeRun c{change_of(cluster_of(0b111, 1, {called("w")}), adaptive_pair())};
    ASSERT_EQ(c.run({0, 8}), "wait current");
    c.a().commit_wait = 5001ms;
    EXPECT_EQ(c.run({0, 1}), "wait done") << "commits have as many standbys as before";
    c.policy.nodes[2].synchronous = false;
    c.a().commit_wait = 5s;
    EXPECT_EQ(c.run({0, 1}), "wait wait");
    c.a().commit_wait = 5001ms;
    EXPECT_TRUE(c.run({0, 1}).ends_with("it confirms no commits"));
    EXPECT_TRUE(std::get<Error>(c.machine.advance(c.view, c.policy)).hint.ends_with("retry: b"));
}

TEST(MembersChange, asks_a_witness_in_the_place_of_a_standby_that_holds_commits_up) {
    const auto policy = cluster_of(0b111, 1, {called("w")});
    ChangeRun c{change_of(policy, policy)};
    c.b().members = {};
    c.agent_lags(true);
    EXPECT_EQ(c.run({0}), "wait");
    c.a().commit_wait = 6s;
    EXPECT_EQ(c.run({0, 0}), "w=2.1 target");
}

TEST(MembersChange, goes_on_without_a_standby_that_it_replaces_or_gives_up) {
    auto join = change_of(adaptive_pair(), cluster_of(0b111, 1, {called("w")}));
    join.unfinished = plan_change(join).front().stores->transition;
    join.lacks_standby = true;
    for (const auto& request : {join, change_of(adaptive_pair(), cluster_of(0b11, 0, {called("w")}))}) {
        ChangeRun c{request};
        for (int turn = 0; turn < 12 && !c.machine.is_done(); ++turn) {
            c.b().reach = Reach::silent;
            EXPECT_FALSE(c.run({1}).starts_with("the standby was lost"));
        }
    }
}

TEST(MembersChange, needs_the_same_primary_and_the_newest_version) {
    ChangeRun c{change_of(cluster_of(0b111), cluster_of(0b111))};
    c.b().role = Role::primary;
    EXPECT_EQ(c.obstacle(), "there is more than one primary");
    c.a().role = Role::standby;
    EXPECT_EQ(c.run({0}), "the primary changed during the membership change");
    c.b().role = Role::standby;
    EXPECT_EQ(c.obstacle(), "there is no primary");
    c.b().members = {2, 2};
    EXPECT_EQ(c.run({0}), "another command has changed the membership");
}

TEST(MembersChange, stores_a_version_again_in_a_new_term_and_keeps_its_transition) {
    auto longer = cluster_of(0b111);
    longer.lease_ttl = 20s;
    ChangeRun c{change_of(longer, cluster_of(0b111))};
    EXPECT_EQ(c.run({0, 0}), "target done");
    c.a().vote->term = 3;
    c.a().vote->ripens = c.b().vote->ripens = true;
    EXPECT_EQ(c.obstacle(), "the lease of a is not valid yet");
    c.a().vote->ripens = false;
    EXPECT_EQ(c.run({0, 0, 20, 1}), "stored wait wait target");
    EXPECT_EQ(c.policy.members, (Edition{3, 2}));
}

TEST(MembersChange, activates_strict_when_a_standby_has_all_earlier_commits) {
    ChangeRun c{change_of(cluster_of(0b111), cluster_of(0b111, 1))};
    const auto replicas = std::exchange(c.a().replicas, std::nullopt);
    EXPECT_EQ(c.obstacle(), "only 0 of the 1 required synchronous standbys have caught up with a");
    c.a().replicas = replicas;
    EXPECT_EQ(c.run({0}), "target");
    c.a().written.reset();
    EXPECT_EQ(c.obstacle(), "the WAL position of the primary is unknown");
    c.a().written = Lsn{200};
    EXPECT_EQ(c.run({5, 1}), "wait wait");

    c.a().synchronous_standby_names = "";
    EXPECT_EQ(c.run({0}), "wait");
    c.a().synchronous_standby_names = "ANY 1 (b, c)";
    c.a().written = Lsn{300};
    c.a().replicas->front().flushed = Lsn{200};
    EXPECT_EQ(c.run({0, 1}), "wait wait") << "commits were acknowledged without a standby in between";
    c.a().written = Lsn{400};
    c.a().replicas->front().flushed = Lsn{300};
    EXPECT_EQ(c.run({0}), "done");

    c.agent_lags(true);
    EXPECT_EQ(c.run({0, 59}), "wait wait") << "each wait has its own timeout";
    EXPECT_NE(ChangeRun{c}.run({1}), "wait");
    c.agent_lags(false);
    EXPECT_EQ(c.run({0, 0}), "target done");
    c.b().members = c.view.nodes[2].members = {};
    EXPECT_EQ(c.obstacle(), "1 nodes have the current membership, 2 are required");
    c.b().members = c.policy.members;
    EXPECT_EQ(c.run({0, 1}), "wait done");
}

TEST(MembersChange, activates_strict_only_after_a_commit_has_waited) {
    ChangeRun c{change_of(cluster_of(0b111), cluster_of(0b111, 1))};
    EXPECT_EQ(c.run({0, 0}), "target wait");
    c.commits_wait = false;
    EXPECT_EQ(c.run({0}), "wait");
    c.a().synchronous_standby_names = "";
    EXPECT_EQ(c.run({0}), "wait");
    c.a().synchronous_standby_names = "ANY 1 (b, c)";
    EXPECT_EQ(c.run({0, 5}), "commit commit");
    EXPECT_TRUE(c.after(1h).ends_with("commits on a do not wait for a standby yet"));
}

TEST(MembersChange, waits_for_the_count_of_the_transition) {
    ChangeRun c{change_of(cluster_of(0b1111, 2), cluster_of(0b111, 1))};
    EXPECT_EQ(c.run({0, 8}), "wait current");
    c.policy.sync_count = 1;  // as derived from three synchronous nodes
    EXPECT_EQ(c.obstacle(), "synchronous_standby_names on a is still 'ANY 1 (b, c)'");
}

TEST(MembersChange, withdraws_a_witness_unless_all_agents_log_in) {
    ChangeRun c{change_of(cluster_of(0b11), cluster_of(0b11, 0, {called("w")}))};
    EXPECT_EQ(c.run({0, 5, 3}), "propose logins logins");
    c.agent_lags(true);
    EXPECT_EQ(c.run({9}), "wait");
    c.agent_lags(false);
    c.machine.witness_logins({node_of(0)});
    EXPECT_EQ(ChangeRun{c}.run({0, 4, 0}),
              "logins stored the agent of b could not log in to the witness, which was not added");
    c.machine.witness_logins({node_of(0), node_of(1)});
    EXPECT_EQ(c.run({0, 0, 0, 0}), "done target done done");
}

TEST(MembersChange, counts_a_witness_that_has_recorded_the_version) {
    ChangeRun c{change_of(cluster_of(0b11, 0, {called("w")}), cluster_of(0b1, 0, {called("w")}))};
    const std::string too_few = "1 nodes have the current membership, 2 are required";
    EXPECT_EQ(c.run({0}), "wait");
    c.b().members = {};
    EXPECT_EQ(c.obstacle(), too_few) << "b will replay it";
    c.b().reach = Reach::silent;

    auto other = c;
    other.view.witnesses[0].reach = Reach::silent;
    EXPECT_EQ(other.obstacle(), too_few);
    other = c;
    other.a().rules[agent_session(node_of(0))] = rules_of(c.policy);
    EXPECT_EQ(other.obstacle(), too_few) << "an earlier release";
    other = c;
    other.witnesses_writable = false;
    EXPECT_EQ(other.run({0}), "w=2.1");
    EXPECT_EQ(other.obstacle(), too_few);

    EXPECT_EQ(c.run({8, 0, 8, 0, 0, 0}), "w=2.1 wait target done w=2.2 done");
}

// The removed node could otherwise return, and become a second primary with the witness.
TEST(MembersChange, is_not_done_before_a_witness_that_it_needed_has_the_last_version) {
    ChangeRun c{change_of(cluster_of(0b11, 0, {called("w")}), cluster_of(0b1, 0, {called("w")}))};
    c.b().reach = Reach::silent;
    ASSERT_EQ(c.run({0, 0, 8, 0}), "w=2.1 wait target done");
    const std::string behind = "the witness w has not recorded the new membership";

    auto other = c;
    other.view.witnesses[0].reach = Reach::stalled;
    EXPECT_EQ(other.obstacle(), behind);
    other = c;
    other.a().rules[agent_session(node_of(0))] = rules_of(c.policy);
    EXPECT_EQ(other.obstacle(), behind);

    c.witnesses_writable = false;
    EXPECT_EQ(c.run({0, 0}), "w=2.2 wait");
    c.witnesses_writable = true;
    EXPECT_EQ(c.run({0, 0}), "w=2.2 done");
}

TEST(MembersChange, does_not_wait_for_a_witness_that_it_did_not_need) {
    ChangeRun c{change_of(cluster_of(0b111, 0, {called("w")}), cluster_of(0b11, 0, {called("w")}))};
    ASSERT_EQ(c.run({0, 8, 0}), "wait target done");
    c.view.witnesses[0].reach = Reach::silent;
    EXPECT_EQ(c.run({0}), "done");
}

TEST(MembersChange, records_a_removal_or_the_end_of_the_lease_on_the_witnesses) {
    const auto current = cluster_of(0b111, 0, {called("w")});
    auto no_lease = current;
    no_lease.quorum = Quorum::any;
    for (const auto& target : {cluster_of(0b11, 0, {called("w")}), no_lease}) {
        ChangeRun c{change_of(current, target)};
        EXPECT_EQ(c.run({0, 8, 0}), "wait target done");
        c.b().members = {};
        EXPECT_EQ(c.obstacle(), "b has not replayed the new membership");
        c.b().members = c.policy.members;
        EXPECT_EQ(c.run({0, 0}), "w=2.2 done");
    }
}

TEST(MembersChange, completes_strict_with_a_witness_when_a_node_is_down) {
    ChangeRun c{change_of(cluster_of(0b111, 0, {called("w")}), cluster_of(0b111, 1, {called("w")}))};
    EXPECT_EQ(c.run({0, 0, 1, 0, 0}), "target wait done target done");
    c.b().members = {};
    EXPECT_EQ(c.run({0}), "wait");
    c.b().reach = Reach::silent;
    auto read_only = c;
    read_only.witnesses_writable = false;
    EXPECT_EQ(read_only.run({0, 0}), "w=2.3 wait");
    EXPECT_EQ(c.run({0, 0, 1}), "w=2.3 wait done");
}

TEST(MembersChange, removes_the_lost_witness_of_a_single_node) {
    ChangeRun c{change_of(cluster_of(0b1, 0, {called("w")}), cluster_of(0b1))};
    c.view.witnesses[0].reach = Reach::silent;
    EXPECT_EQ(c.run({0, 0, 0}), "target done done");
}

}  // namespace
}  // namespace pgcm::failover
