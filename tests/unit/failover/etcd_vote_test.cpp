#include "failover/etcd_vote.hpp"

#include <gtest/gtest.h>

namespace pgcm::failover {
namespace {

const NodeName a = *NodeName::make("a"), b = *NodeName::make("b"), c = *NodeName::make("c");
const NodeName removed = *NodeName::make("removed");
const std::vector<NodeName> nodes{a, b, c};

VoterQuestion take(Term term = 0, bool overrules = false) {
    return {.kind = QuestionKind::take, .term = term, .to = {}, .tell = Told{7s, false}, .overrules = overrules};
}

VoterQuestion renew(Term term = 0, std::optional<Told> tell = {}) {
    return {.kind = QuestionKind::renew, .term = term, .to = {}, .tell = tell};
}

VoterQuestion release(std::optional<NodeName> to = {}) {
    return {.kind = QuestionKind::release, .term = 0, .to = std::move(to)};
}

class EtcdVotes : public testing::Test {
  protected:
    // As etcd carries out a transaction.
    bool apply(const EtcdVote::Write& write) {
        if (write.if_revision != key.revision) return false;
        revision += 1;
        key = write.entry ? EtcdKey{revision, write.entry} : EtcdKey{};
        return true;
    }

    VoterAnswer ask(EtcdVote& vote, const VoterQuestion& question) {
        const auto write = vote.plan(question, key);
        if (write && apply(*write)) vote.written(*write, key);
        return vote.answer(key);
    }

    EtcdKey key;
    std::int64_t revision = 1;
    EtcdVote of_a{a, nodes}, of_b{b, nodes}, of_c{c, nodes};
};

TEST_F(EtcdVotes, the_first_to_take_the_key_holds_it_and_others_see_what_it_tells) {
    EXPECT_EQ(vote_in(key, nodes), Vote{});
    EXPECT_TRUE(of_a.plan(take(3), key)->takes);
    const auto first = ask(of_a, take(3));
    EXPECT_TRUE(first.held);
    EXPECT_EQ(first.promised, 3U);
    EXPECT_FALSE(first.favoured);
    EXPECT_EQ(first.seen, Vote{});

    const auto second = ask(of_b, take(4));
    EXPECT_FALSE(second.held);
    EXPECT_EQ(second.promised, 0U);
    EXPECT_EQ(second.seen, (Vote{.holder = a, .term = 3, .silent = {}, .ttl = 7s, .ripens = true}));
}

TEST_F(EtcdVotes, of_two_that_have_read_the_same_revision_one_gets_the_key) {
    const auto late = of_b.plan(take(), key);
    EXPECT_TRUE(ask(of_a, take()).held);
    EXPECT_FALSE(apply(*late));
}

TEST_F(EtcdVotes, a_renewal_writes_only_what_is_new) {
    ask(of_a, take());
    EXPECT_FALSE(of_a.plan(renew(), key));
    EXPECT_FALSE(of_a.plan(renew(5), key)->takes);
    EXPECT_EQ(ask(of_a, renew(5)).promised, 5U);
    EXPECT_FALSE(of_a.plan(renew(4, Told{7s, false}), key));

    EXPECT_TRUE(ask(of_a, renew(0, Told{3s, true})).held);
    EXPECT_EQ(vote_in(key, nodes), (Vote{.holder = a, .term = 5, .silent = {}, .ttl = 3s}));
}

TEST_F(EtcdVotes, a_delayed_write_does_not_make_the_lock_unbroken) {
    const auto delayed = of_a.plan(take(), key);
    ask(of_a, take());
    ask(of_b, take(1, true));
    ask(of_b, release());
    ASSERT_TRUE(apply(*delayed));

    EXPECT_FALSE(of_a.owns(key));
    EXPECT_FALSE(of_a.plan(release(b), key));
    EXPECT_FALSE(ask(of_a, renew(2)).held);
    EXPECT_TRUE(ask(of_a, take()).held);
}

TEST_F(EtcdVotes, the_same_revision_after_a_loss_of_data_is_not_ours) {
    ask(of_a, take());
    key = {};
    revision = 1;
    EXPECT_FALSE(ask(of_a, renew()).held);
    ask(of_b, take());
    EXPECT_FALSE(ask(of_a, renew()).held);
}

TEST_F(EtcdVotes, the_next_agent_of_a_node_takes_the_key_of_the_last) {
    ask(of_a, take(2));
    EtcdVote next{a, nodes};
    EXPECT_FALSE(ask(next, renew()).held);
    EXPECT_TRUE(ask(next, take()).held);
    EXPECT_FALSE(ask(of_a, renew()).held);
}

TEST_F(EtcdVotes, only_a_higher_term_overrules_a_promise) {
    ask(of_a, take(3));
    EXPECT_FALSE(ask(of_b, take(4)).held);
    EXPECT_FALSE(ask(of_b, take(0, true)).held);
    EXPECT_FALSE(ask(of_b, take(3, true)).held);
    const auto overruled = ask(of_b, take(4, true));
    EXPECT_TRUE(overruled.held);
    EXPECT_FALSE(overruled.favoured);
}

TEST_F(EtcdVotes, a_holder_without_a_promise_is_overruled_without_a_term) {
    ask(of_a, take());
    EXPECT_TRUE(ask(of_b, take(0, true)).held);
}

TEST_F(EtcdVotes, a_release_deletes_the_key) {
    ask(of_a, take(3));
    EXPECT_FALSE(ask(of_a, release()).held);
    EXPECT_EQ(key.revision, 0);
    EXPECT_FALSE(ask(of_b, take()).favoured);
}

TEST_F(EtcdVotes, a_release_in_favour_of_a_node_is_for_that_node_alone) {
    ask(of_a, take(3));
    EXPECT_FALSE(ask(of_a, release(b)).held);
    EXPECT_TRUE(of_a.owns(key));
    EXPECT_EQ(vote_in(key, nodes), Vote{});
    EXPECT_FALSE(ask(of_a, renew(3)).held);
    EXPECT_FALSE(ask(of_c, take(9, true)).held);

    EXPECT_TRUE(ask(of_b, take()).favoured);
    EXPECT_FALSE(ask(of_b, take()).favoured);
}

TEST_F(EtcdVotes, the_last_holder_takes_its_release_back_without_a_favour) {
    ask(of_a, take(3));
    ask(of_a, release(b));
    const auto back = ask(of_a, take());
    EXPECT_TRUE(back.held);
    EXPECT_FALSE(back.favoured);
}

TEST_F(EtcdVotes, a_stranger_keeps_the_key) {
    key = {7, EtcdEntry{.node = removed, .favours = a}};
    const auto answer = ask(of_a, take(9, true));
    EXPECT_FALSE(answer.held);
    EXPECT_TRUE(answer.seen.stranger);
    EXPECT_FALSE(answer.seen.holder);
    EXPECT_EQ(answer.seen.session, "the agent of removed, which is not a member");

    key.entry.reset();
    EXPECT_EQ(ask(of_a, take(9, true)).seen.session, "a value that pgcm did not write");
}

}  // namespace
}  // namespace pgcm::failover
