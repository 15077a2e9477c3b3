#pragma once
// The state machine that keeps etcd's share of the votes around a membership change (PROTOCOL.md, "The lease in etcd",
// 5). Pure: the commands and the simulator carry out each instruction as one MembershipChange.
#include <variant>

#include "model/view.hpp"

namespace pgcm::failover {

// How many votes etcd has while the change is made. It gives up votes first and gains them afterwards, so that the
// other voters are a majority at every moment. Its `present` votes are the last witnesses of the view.
int etcd_votes_during(int present, int intended, const View& view);

// Depends only on the stored membership, so the same command continues an interrupted one.
class EtcdVoteChange {
  public:
    struct SetVotes {
        int votes = 0;  // one more or one less
    };
    struct MakeRequestedChange {};
    struct Done {};
    using Instruction = std::variant<SetVotes, MakeRequestedChange, Done>;

    // `intended`: the votes of etcd after the requested change; 0 without etcd.
    EtcdVoteChange(int present, int intended, const View& view)
        : during_(etcd_votes_during(present, intended, view)), intended_(intended) {}

    // Call again only after the instruction has succeeded.
    Instruction advance(int present, const View& view);

  private:
    int during_;
    int intended_;
    bool has_made_change_ = false;
};

}  // namespace pgcm::failover
