#include "failover/membership/etcd_vote_change.hpp"

#include <gtest/gtest.h>

namespace pgcm::failover::etcd_vote_change_test {

View view_of(int nodes_up, int nodes_down, int votes, Reach etcd) {
    View view;
    for (int i = 0; i < nodes_up + nodes_down; ++i)
        view.nodes.emplace_back().reach = i < nodes_up ? Reach::accepting : Reach::silent;
    for (int i = 0; i < votes; ++i) view.witnesses.emplace_back().reach = etcd;
    return view;
}

// The numbers of votes that are stored, and "c" for the requested change, which is the one that adds or drops etcd.
std::string course(int present, int intended, int nodes_up = 4, int nodes_down = 0, Reach etcd = Reach::accepting) {
    EtcdVoteChange machine{present, intended, view_of(nodes_up, nodes_down, present, etcd)};
    std::string steps;
    while (steps.size() < 10) {
        const auto instruction = machine.advance(present, view_of(nodes_up, nodes_down, present, etcd));
        if (std::holds_alternative<EtcdVoteChange::Done>(instruction)) break;

        const auto* set = std::get_if<EtcdVoteChange::SetVotes>(&instruction);
        steps += set != nullptr ? std::to_string(set->votes) : "c";
        present = set != nullptr ? set->votes : intended == 0 ? 0 : std::max(present, 1);
    }
    return steps;
}

TEST(EtcdVoteChange, GivesUpVotesFirstAndGainsThemAfterwardsOneAtATime) {
    EXPECT_EQ(course(3, 2), "2c");
    EXPECT_EQ(course(3, 0), "21c");
    EXPECT_EQ(course(2, 3), "c3");
    EXPECT_EQ(course(0, 3), "c23");
    EXPECT_EQ(course(3, 3), "c");
    EXPECT_EQ(course(0, 0), "c");
}

TEST(EtcdVoteChange, KeepsVotesThatTheMajorityNeedsUntilTheNodeIsRemoved) {
    EXPECT_EQ(course(3, 2, 2, 2), "2c");
    EXPECT_EQ(course(3, 2, 1, 3), "c2");
    EXPECT_EQ(course(3, 0, 1, 3), "21c");
    EXPECT_EQ(etcd_votes_during(1, 0, view_of(1, 3, 1, Reach::accepting)), 1);
    EXPECT_EQ(etcd_votes_during(0, 0, view_of(1, 3, 0, Reach::accepting)), 0);
}

TEST(EtcdVoteChange, GivesNoVoteToAnEtcdThatIsDown) {
    EXPECT_EQ(course(2, 3, 4, 0, Reach::silent), "c");
}

}  // namespace pgcm::failover::etcd_vote_change_test
