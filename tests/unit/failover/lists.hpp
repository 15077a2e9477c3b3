#pragma once
// Lists of members of up to six nodes, a to f.
#include "failover/membership/members.hpp"
#include "voters.hpp"

namespace pgcm::failover {

using Set = unsigned;  // nodes as bits
inline constexpr int all_nodes = 6;

inline NodeName node_of(int number) {
    return called(std::string(1, static_cast<char>('a' + number)).c_str());
}

struct List {
    Edition edition;
    Set nodes = 0;
};

inline Policy policy_of(const List& list) {
    Policy policy;
    policy.quorum = Quorum::majority;
    policy.members = list.edition;
    for (int node = 0; node < all_nodes; ++node)
        if ((list.nodes >> node & 1U) != 0) policy.nodes.push_back({node_of(node), 100, false, {}});
    return policy;
}

}  // namespace pgcm::failover
