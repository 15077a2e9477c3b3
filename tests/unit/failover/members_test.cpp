#include <gtest/gtest.h>

#include "failover/decide.hpp"
#include "failover/rules.hpp"
#include "lists.hpp"

namespace pgcm::failover {
namespace {

struct Three {
    Policy policy = policy_of({{2, 1}, 0b111});
    View view;
    Three() {
        policy.local = node_of(1);
        const auto rules = rules_of(policy);
        for (int node = 0; node < 3; ++node) {
            auto& seen = view.nodes.emplace_back();
            seen.node = node_of(node);
            seen.reach = Reach::accepting;
            seen.role = node == 0 ? Role::primary : Role::standby;
            seen.system_identifier = 7;
            seen.members = policy.members;
            seen.vote.emplace();
            seen.vote->holder = node_of(0);
            seen.vote->term = 2;
            seen.rules[agent_session(seen.node)] = rules;
        }
    }
};

TEST(Members, a_newer_list_is_seen_in_a_catalog) {
    Three three;
    EXPECT_EQ(newest_list(three.view, three.policy), nullptr);
    three.view.nodes[2].members = {2, 2};
    EXPECT_EQ(newest_list(three.view, three.policy), &three.view.nodes[2]);
    three.view.nodes[1].members = three.view.nodes[0].members = {2, 3};
    EXPECT_EQ(newest_list(three.view, three.policy), &three.view.nodes[0]) << "the newest one, and of two the first";
    three.view.nodes[0].members = three.view.nodes[1].members = {2, 1};
    three.view.nodes[1].members = {2, 2};
    three.view.nodes[2].members = {2, 3};
    EXPECT_EQ(newest_list(three.view, three.policy), &three.view.nodes[2]);
    three.view.nodes[1].members = {2, 1};
    three.view.nodes[2].reach = Reach::silent;
    EXPECT_EQ(newest_list(three.view, three.policy), nullptr) << "nobody can ask it for the text";
    three.view.nodes[2].reach = Reach::accepting;
    three.view.nodes[2].system_identifier = 8;
    EXPECT_EQ(newest_list(three.view, three.policy), nullptr) << "it is another cluster's";
    auto newer = three.policy;
    newer.members = {3, 1};
    three.view.nodes[0].rules[agent_session(node_of(2))] = rules_of(newer);
    EXPECT_EQ(newest_list(three.view, three.policy), nullptr) << "no server has it any more, and nobody waits for it";
}

TEST(Members, the_primary_writes_the_first_list_and_each_one_of_an_earlier_term_again) {
    Three three;
    EXPECT_FALSE(must_be_written(three.view, three.policy));
    EXPECT_EQ(next_edition(three.view, three.policy), (Edition{2, 2}));
    for (auto& node : three.view.nodes) node.vote->term = 5;
    three.view.nodes[1].role = Role::primary;
    EXPECT_EQ(next_edition(three.view, three.policy), (Edition{2, 2}))
        << "of two primaries nobody knows whose term holds";
    three.view.nodes[1].role = three.view.nodes[0].role = Role::standby;
    EXPECT_FALSE(must_be_written(three.view, three.policy)) << "there is nobody to write it";
    three.view.nodes[0].role = Role::primary;
    for (auto& node : three.view.nodes) node.vote->holder = node_of(1);
    EXPECT_FALSE(must_be_written(three.view, three.policy)) << "another one's term";
    for (auto& node : three.view.nodes) node.vote->holder = node_of(0);
    EXPECT_EQ(against_change(three.view, three.policy), "the primary has not stored the current membership");
    EXPECT_TRUE(must_be_written(three.view, three.policy));
    EXPECT_EQ(next_edition(three.view, three.policy), (Edition{5, 1}));
    for (auto& node : three.view.nodes) node.vote.reset();
    EXPECT_EQ(next_edition(three.view, three.policy), (Edition{2, 2})) << "never an earlier term, also without a lease";
    three.view.nodes[0].members = {1, 7};
    EXPECT_TRUE(must_be_written(three.view, three.policy)) << "it was promoted before the list came to it";
    three.policy.members = three.view.nodes[0].members = {};
    EXPECT_TRUE(must_be_written(three.view, three.policy)) << "the files have the members";
}

TEST(Members, a_change_names_what_it_waits_for) {
    Three three;
    const auto why = [&] { return against_change(three.view, three.policy); };
    EXPECT_EQ(why(), "");
    auto &a = three.view.nodes[0], &b = three.view.nodes[1], &c = three.view.nodes[2];
    b.members = c.members = {2, 0};
    EXPECT_EQ(why(), "1 nodes have the current membership, 2 are required");
    c.members = {2, 1};
    EXPECT_EQ(why(), "");
    c.reach = Reach::silent;
    EXPECT_EQ(why(), "1 nodes have the current membership, 2 are required");
    c.reach = Reach::accepting;
    auto other = three.policy;
    other.members = {2, 0};
    b.rules[agent_session(b.node)] = rules_of(other);
    EXPECT_EQ(why(), "the agent of b uses another membership version");
    EXPECT_EQ(against_writing(three.view, three.policy), "") << "only that of the primary counts";
    b.reach = Reach::silent;
    EXPECT_EQ(agent_behind(three.view, three.policy), "") << "what it showed may be long ago";
    b.reach = Reach::accepting;
    a.rules[agent_session(a.node)] = rules_of(other);
    EXPECT_EQ(against_writing(three.view, three.policy), "the agent of a uses another membership version");
    a.rules.clear();
    auto files = three;
    for (auto& node : files.view.nodes) node.members = files.policy.members = {};
    for (auto& node : files.view.nodes) node.rules = {{agent_session(c.node), rules_of(policy_of({{2, 1}, 0b1111}))}};
    EXPECT_EQ(against_writing(files.view, files.policy), "") << "that list was lost with its primary";
    for (auto& node : files.view.nodes) node.rules = {{agent_session(c.node), rules_of(policy_of({{}, 0b1111}))}};
    EXPECT_EQ(against_writing(files.view, files.policy), "the agent of c uses another membership version");
    a.vote->ripens = b.vote->ripens = true;
    EXPECT_EQ(why(), "the lease of a is not valid yet");
    a.vote->ripens = b.vote->ripens = false;
    a.vote->holder = b.vote->holder = b.node;
    EXPECT_EQ(why(), "the lease of a is not valid yet");
    three.policy.quorum = Quorum::any;
    EXPECT_EQ(against_writing(three.view, three.policy), "");
    three.policy.quorum = Quorum::majority;
    b.role = Role::primary;
    EXPECT_EQ(why(), "there is more than one primary");
    a.role = b.role = Role::standby;
    EXPECT_EQ(why(), "there is no primary");
}

TEST(Members, none_is_written_while_the_primarys_agent_could_not_reconnect) {
    Three three;
    auto& a = three.view.nodes[0];
    const auto locked_out = rules_of(three.policy) + " | locked_out=1";
    a.rules[agent_session(three.view.nodes[1].node)] = locked_out;
    EXPECT_EQ(against_writing(three.view, three.policy), "");

    a.rules[agent_session(a.node)] = locked_out;
    EXPECT_EQ(against_writing(three.view, three.policy),
              "the agent of a gets no new login, so it would lose the lease");
    three.policy.quorum = Quorum::any;
    EXPECT_EQ(against_writing(three.view, three.policy), "");
}

TEST(Members, a_newer_list_is_no_reason_to_give_locks_away) {
    Three three;
    three.view.local = three.policy.local;
    three.view.nodes[0].members = {2, 2};
    three.view.lease.emplace();
    three.view.lease->locked_since = three.view.at;
    EXPECT_EQ(decide(three.view, {}, three.policy).wish.kind, LeaseWishKind::seek);
    three.view.lease->locked_since.reset();
    EXPECT_EQ(decide(three.view, {}, three.policy).wish.kind, LeaseWishKind::none);
}

TEST(Members, of_files_that_differ_by_more_than_one_voter_keep_everybody_from_leading) {
    Three three;
    three.policy.members = {};
    three.view.local = three.policy.local;
    for (auto& node : three.view.nodes) node.members = {};
    const auto says = [&](const std::string& voters) {
        for (auto& node : three.view.nodes) node.rules[agent_session(node_of(2))] = "quorum voters=" + voters;
    };
    says("3/0");
    EXPECT_EQ(works_apart(three.view, three.policy), node_of(2)) << "of other names";
    says("5/0");
    EXPECT_EQ(works_apart(three.view, three.policy), node_of(2));
    three.view.lease.emplace();
    three.view.lease->locked_since = three.view.at;
    EXPECT_EQ(decide(three.view, {}, three.policy).wish.kind, LeaseWishKind::seek) << "locks in hand are kept";
    for (const auto* voters : {"2/0", "4/0", "3/0 members=1.1", "none"}) {
        says(voters);
        EXPECT_FALSE(works_apart(three.view, three.policy)) << voters;
    }
    says("5/0");
    three.policy.quorum = Quorum::any;
    EXPECT_FALSE(works_apart(three.view, three.policy));
    three.policy.quorum = Quorum::majority;
    three.policy.members = {1, 1};
    EXPECT_FALSE(works_apart(three.view, three.policy)) << "the list of the cluster counts";
}

TEST(Members, that_differ_leave_no_server_down) {
    Three three;
    three.policy.members = {};
    three.view.local = three.policy.local;
    for (auto& node : three.view.nodes) {
        node.members = {};
        node.rules[agent_session(node_of(2))] = "quorum voters=5/0";
    }
    three.view.nodes[1].reach = Reach::refused;
    three.view.host.emplace();
    three.view.host->process = Process::stopped;
    three.view.host->directory_role = DataDirectoryRole::standby;
    const auto actions = decide(three.view, {}, three.policy).actions;
    ASSERT_FALSE(actions.empty());
    EXPECT_EQ(actions.front().kind, ActionKind::start);
}

TEST(Members, one_voter_more_takes_nothing_from_the_lease) {
    const auto before = policy_of({{2, 1}, 0b111}), after = policy_of({{2, 2}, 0b1111});
    const auto kept = [](int node, int seconds) {
        return LeaseRecord::Kept{node_of(node), BootTime{std::chrono::seconds{seconds}}};
    };
    LeaseRecord record;
    record.votes = {kept(0, 3), kept(1, 5)};
    record.unripe = {kept(2, 9)};
    auto longer = record;
    longer.votes.push_back(kept(3, 3));
    EXPECT_EQ(by_new_list(record, before, after), longer) << "as long as the lease lasts by the old list";
    EXPECT_EQ(by_new_list(record, after, before), record) << "one voter less";
    EXPECT_EQ(by_new_list(record, before, policy_of({{2, 1}, 0b1111})), record) << "only the file has changed";
    EXPECT_EQ(by_new_list(record, after, policy_of({{2, 1}, 0b11111})), record) << "an older list";
    EXPECT_EQ(by_new_list(record, before, policy_of({{2, 2}, 0b11110})), record) << "two more, and one less";
    EXPECT_EQ(by_new_list(record, before, policy_of({{2, 2}, 0b11111})), record) << "two voters more";
    EXPECT_EQ(by_new_list(record, before, policy_of({{2, 2}, 0b1011})), record) << "one in the place of another";
    record.votes.pop_back();
    EXPECT_EQ(by_new_list(record, before, after), record) << "there is no lease";
}

struct Rebuilt : Three {
    State state;
    Rebuilt() {
        view.at = start + 1h;
        for (auto& node : view.nodes) node.asked_at = view.at;
        state.backed_since = {{"a", start}, {"b", start}, {"c", start}};  // for the primary
        view.local = policy.local;
        view.nodes[0].rebuild = RebuildRequest{node_of(1), "alice", {}};
        view.host.emplace();
        view.host->process = Process::running;
        view.host->directory_role = DataDirectoryRole::standby;
    }
    bool begins() const {
        const auto actions = decide(view, state, policy).actions;
        return !actions.empty() && actions.front() == Action{ActionKind::rejoin, node_of(0), std::string(asked_anew)};
    }
};

TEST(Rebuild, is_done_by_the_agent_of_the_node) {
    Rebuilt node;
    EXPECT_TRUE(node.begins());
    node.view.nodes[0].rebuild->node = node_of(2);
    EXPECT_FALSE(node.begins());
}

TEST(Rebuild, waits_for_a_server_that_starts) {
    Rebuilt node;
    node.view.nodes[1].reach = Reach::refused;
    EXPECT_FALSE(node.begins());
    node.view.host->process = Process::stopped;
    EXPECT_TRUE(node.begins());
}

TEST(Rebuild, is_not_for_a_server_that_is_not_managed) {
    Rebuilt node;
    node.policy.managed = false;
    EXPECT_FALSE(node.begins());
}

TEST(Rebuild, waits_until_the_primary_can_do_without_this_vote) {
    Rebuilt node;
    node.state.backed_since.erase("c");
    EXPECT_FALSE(node.begins());
}

TEST(Members, a_change_waits_until_votes_by_an_older_list_are_over) {
    Three three;
    EXPECT_EQ(changes_after(three.policy), ripening(three.policy.lease_ttl));
    three.policy.quorum = Quorum::any;
    EXPECT_EQ(changes_after(three.policy), 0ns);
}

}  // namespace
}  // namespace pgcm::failover
