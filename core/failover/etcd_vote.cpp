#include "failover/etcd_vote.hpp"

#include <algorithm>

namespace pgcm::failover {
namespace {

bool is_of_a_member(const EtcdKey& key, const std::vector<NodeName>& nodes) {
    return key.entry && std::ranges::contains(nodes, key.entry->node);
}

}  // namespace

Vote vote_in(const EtcdKey& key, const std::vector<NodeName>& nodes) {
    Vote vote;
    if (key.revision == 0) return vote;

    if (!is_of_a_member(key, nodes)) {
        vote.stranger = true;
        vote.session = key.entry ? "the agent of " + key.entry->node.str() + ", which is not a member"
                                 : "a value that pgcm did not write";
        return vote;
    }
    if (key.entry->favours) return vote;

    vote.holder = key.entry->node;
    vote.term = key.entry->term;
    vote.ttl = key.entry->told.ttl;
    vote.ripens = !key.entry->told.counts;
    return vote;
}

// After etcd has lost its data, another agent's write may get the same revision.
bool EtcdVote::owns(const EtcdKey& key) const {
    return key.entry && key.entry->node == self_ && key.revision == revision_;
}

bool EtcdVote::may_take(const VoterQuestion& ask, const EtcdKey& key) const {
    if (key.revision == 0) return true;
    if (!is_of_a_member(key, nodes_)) return false;

    // Of this node's last agent, or of a write whose answer was lost.
    if (key.entry->node == self_) return true;
    if (key.entry->favours) return key.entry->favours == self_;
    return ask.overrules && key.entry->term < std::max(ask.term, Term{1});
}

std::optional<EtcdVote::Write> EtcdVote::plan(const VoterQuestion& ask, const EtcdKey& key) const {
    Write write{.if_revision = key.revision};
    if (ask.kind == QuestionKind::take) {
        if (!may_take(ask, key)) return std::nullopt;

        write.entry = EtcdEntry{.node = self_, .term = ask.term, .told = ask.tell.value_or(Told{})};
        write.takes = true;
        write.favoured = key.entry && key.entry->favours == self_;
        return write;
    }

    // The name in the key would not do: another agent may have held the lock before a delayed write of ours arrived.
    if (!holds(key)) return std::nullopt;

    if (ask.kind == QuestionKind::release) {
        if (ask.to) write.entry = EtcdEntry{.node = self_, .favours = ask.to};
        return write;
    }

    write.entry = key.entry;
    write.entry->term = std::max(key.entry->term, ask.term);
    if (ask.tell) write.entry->told = *ask.tell;
    return write.entry == key.entry ? std::nullopt : std::optional{write};
}

void EtcdVote::written(const Write& write, const EtcdKey& key) {
    revision_ = key.revision;
    favoured_ = write.favoured;
}

VoterAnswer EtcdVote::answer(const EtcdKey& key) const {
    VoterAnswer answer;
    answer.held = holds(key);
    if (answer.held) {
        answer.promised = key.entry->term;
        answer.favoured = favoured_;
    } else {
        answer.seen = vote_in(key, nodes_);
    }
    return answer;
}

}  // namespace pgcm::failover
