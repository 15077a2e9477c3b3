// Which node keeps the old version's data.
#include "upgrade/method.hpp"

#include <gtest/gtest.h>

namespace pgcm::upgrade {
namespace {

struct ChosenMethods : testing::Test {
    std::vector<NodeCheck> nodes;
    Policy policy;

    // The first is the primary.
    NodeCheck& add(const std::string& name, FileTransfer method = FileTransfer::link, bool is_promotable = true) {
        (is_promotable ? policy.nodes : policy.copies).emplace_back().name = NodeName::make(name).value();
        auto& node = nodes.emplace_back(NodeCheck{name, nodes.empty()});
        node.method = method;
        return node;
    }

    std::string choose(bool may_link = true) {
        auto text = "keeper " + choose_methods(nodes, policy, may_link).str() + ":";
        for (const auto& node : nodes) text += " " + std::string{name_of(node.method)};
        return text;
    }
};

TEST_F(ChosenMethods, let_the_last_promotable_standby_copy) {
    for (const auto* name : {"a", "b", "c"}) add(name);
    add("delayed", FileTransfer::clone, false);
    EXPECT_EQ(choose(), "keeper c: link link copy clone");
}

TEST_F(ChosenMethods, prefer_a_standby_that_no_commit_waits_for) {
    for (const auto* name : {"a", "b", "c"}) add(name);
    policy.nodes[1].synchronous = false;
    EXPECT_EQ(choose(), "keeper b: link copy link");
}

TEST_F(ChosenMethods, need_no_copy_beside_reflinks) {
    add("a", FileTransfer::clone);
    add("b");
    EXPECT_EQ(choose(), "keeper a: clone link");
}

TEST_F(ChosenMethods, avoid_a_node_without_space_and_otherwise_report_it) {
    add("a");
    add("b");
    add("c").copy_problem = Error{ErrorCode::refused, "not enough space", ""};
    EXPECT_EQ(choose(), "keeper b: link copy link");
    EXPECT_TRUE(nodes[2].problems.empty());

    EXPECT_EQ(choose(false), "keeper : copy copy copy");
    EXPECT_EQ(nodes[2].problems.size(), 1U);
}

TEST_F(ChosenMethods, never_link_on_a_single_node) {
    add("a");
    EXPECT_EQ(choose(), "keeper : copy");
}

TEST_F(ChosenMethods, never_link_beside_an_earlier_release) {
    add("a");
    add("b", FileTransfer::copy).knows_methods = false;
    EXPECT_EQ(choose(), "keeper : copy copy");
}

}  // namespace
}  // namespace pgcm::upgrade
