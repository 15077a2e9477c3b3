#pragma once
// Verifies that a node's new address leads to that node, and that no other voter's address does. Otherwise one server
// could give two votes, or a foreign server one (PROTOCOL.md, "Addresses").
#include <boost/asio/awaitable.hpp>

#include "config/moves.hpp"

namespace pgcm::node {

enum class MoveVerdict {
    verified,
    unproven,   // so far
    held_back,  // it is right, but another member's old address leads to the same server
    wrong,      // it leads to another server
};

struct MoveCheck {
    config::Move move;
    MoveVerdict verdict = MoveVerdict::unproven;
    std::string why;
};

// One result for each pending move. Those that are verified are safe only if they take effect together.
// `stored` is the configuration by the membership alone, and has a local node.
boost::asio::awaitable<std::vector<MoveCheck>> check_moves(config::Config stored, config::Moves moves);

}  // namespace pgcm::node
