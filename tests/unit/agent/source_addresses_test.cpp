#include "agent/source_addresses.hpp"

#include <gtest/gtest.h>

#include <boost/algorithm/string/replace.hpp>

#include "../config/sample.hpp"

namespace pgcm::agent {
namespace {

struct SourceAddresses : testing::Test {
    config::Config config = config::parse(config::three_nodes, "f").value();

    SourceAddresses() { config.local = config.nodes[0].name; }

    std::string signed_with(const std::string& key) const {
        return with_source_addresses("rules", {"10.1.0.1"}, config, key);
    }
    // Of a status message in the name of that node's agent.
    node::NodeHosts authentic(const std::string& message, std::size_t node = 0) const {
        View view;
        auto& server = view.nodes.emplace_back();
        server.reach = Reach::accepting;
        server.rules[agent_session(config.nodes[node].name)] = message;
        return read_source_reports(view, config, "key").authentic;
    }
};

TEST_F(SourceAddresses, count_only_with_the_signature_of_their_node_and_list) {
    EXPECT_EQ(authentic(signed_with("key")), (node::NodeHosts{{"p1", "10.1.0.1"}}));
    EXPECT_EQ(authentic(signed_with("")), node::NodeHosts{});
    EXPECT_EQ(authentic(signed_with("guessed")), node::NodeHosts{});
    EXPECT_EQ(authentic(signed_with("key"), 1), node::NodeHosts{});
    EXPECT_EQ(authentic(boost::replace_all_copy(signed_with("key"), "10.1.0.1", "192.0.2.1")), node::NodeHosts{});
}

}  // namespace
}  // namespace pgcm::agent
