#pragma once
// New addresses of nodes, which this host uses before the membership has them (PROTOCOL.md, "Addresses").
// `pgcm alter --addresses` requests them, and the agent verifies them.
#include <functional>

#include "config/members.hpp"

namespace pgcm::config {

struct Move {
    NodeName node;
    Conninfo from;  // in the membership; the move lapses when that has another
    Conninfo to;
    std::vector<std::string> admitted;  // by pg_hba.conf: the new host, and those from which the node connects
    WallTime expires;                   // unless it is verified
    bool is_verified = false;           // only then does this host connect to it

    bool is_pending() const { return !is_verified && to != from; }
    bool operator==(const Move&) const = default;
};
using Moves = std::vector<Move>;

// "p1=10.0.1.1", or "p1=10.0.1.1,10.0.2.1" with the addresses from which it connects. `stored` is the configuration
// by the membership alone. Error: usage.
Result<Moves> parse_moves(const std::vector<std::string>& arguments, const Config& stored, WallTime expires);

// Without those that have lapsed or expired.
Moves current_moves(Moves moves, const Config& stored, WallTime now);
// `stored` is the configuration by `members`.
Membership with_verified_moves(Membership members, const Config& stored, const Moves& moves);

// In the state directory. All of these block.

// Empty: there are none, or the file cannot be read.
Moves read_moves(const std::string& state_dir);
// Error: busy, while another process changes them.
Result<void> update_moves(const std::string& state_dir, const std::function<void(Moves&)>& change);

struct StoredMembership {
    Membership members;
    Config config;  // without any move
};
// Error: usage, if this host keeps no membership.
Result<StoredMembership> load_stored_membership(const Config& host);

}  // namespace pgcm::config
