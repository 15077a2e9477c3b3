#pragma once
// What the agents of a cluster with sync.strict promise to each other (PROTOCOL.md, "Failover by promises"), and the
// text by which they tell it: the comment before the statements that they send to each server.
#include <compare>
#include <string>
#include <vector>

#include "model/lease.hpp"
#include "model/service.hpp"
#include "model/sync_record.hpp"

namespace pgcm {

// How far the WAL of a node goes, comparable between nodes: the term of the promotion that began its timeline, then the
// position.
struct Progress {
    Term term = 0;
    Lsn lsn;
    auto operator<=>(const Progress&) const = default;
};

// The node acknowledges commits to no primary of a lower term any more. Each term is promised to one candidate.
struct Promise {
    Term term = 0;
    NodeName to;
    bool operator==(const Promise&) const = default;
};

// What a node suffers from whose server runs all the same.
enum class Sickness {
    none,
    disk_hangs,
    disk_unwritable,
    no_login,      // open sessions go on, and a new client gets no answer
    answers_late,  // the host swaps, or is overloaded
    packets_lost,  // on the way to all others
    gave_way,      // another one leads since, because this node was sick a short time ago
    not_serving,   // a new login or a commit fails in another way
};

// An agent that wants the lease asks for the votes of the nodes under repair (PROTOCOL.md, "A node under repair").
struct ProxyRequest {
    Term term = 0;       // of its lease; 0 while it has no majority of locks
    milliseconds at{0};  // when it asked, by its own clock
    bool operator==(const ProxyRequest&) const = default;
};

// The vote of a node whose server is down for a repair. Its agent gives it by repeating the request.
struct ProxyVote {
    NodeName to;
    ProxyRequest request;
    bool operator==(const ProxyVote&) const = default;
};

// How often a primary has stalled lately and then gone on.
struct Stalls {
    std::uint32_t count = 0;
    milliseconds longest{0};
    bool operator==(const Stalls&) const = default;
};

// What the agent of a node says.
struct Word {
    bool can_promise = false;  // its version and its settings know promises
    bool promises = false;     // it takes the cluster for one in which all nodes can
    bool misses = false;       // it does not hear the primary, and would promise its successor
    Term above = 0;            // it promises no term up to this one
    Term free = 0;             // the last one that it will never lead with: who has promised it may forget that
    Term promotes = 0;         // its server is about to be promoted with this term
    // Kept on disk. Of a candidate: to itself, which asks the others.
    std::optional<Promise> promise;
    // With a promise to another node: all WAL that the node has ever acknowledged to a primary of a lower term. Of a
    // candidate: what it has now.
    std::optional<Progress> reached;
    Sickness sick = Sickness::none;
    bool unsure = false;     // whether it can promise: its server has not told yet
    bool promoting = false;  // without a lease: its promotion has begun, and may restart the server
    bool unelected = false;  // it is a second primary that pgcm did not promote
    bool repairing = false;  // its data directory is being rewound or cloned, or waits for that
    std::optional<ProxyRequest> proxy_request{};
    std::optional<ProxyVote> proxy_vote{};
    bool no_majority = false;  // it has not reached a majority of the voters for lease.ttl, so it cannot be elected
    bool abstains = false;     // an election with its help could lose commits
    Stalls stalls{};
    std::optional<SyncRecord> record{};  // that it trusts, and has on disk
    Remedies remedies{};
    std::string keeper{};       // of the sync record, as status_text::plain(); earlier releases use the first witness
    bool record_fails = false;  // it cannot read the sync record, or cannot write it
    std::optional<WallTime> stalls_end{};  // when its `stalls` are forgotten
    bool site_is_active = false;           // it has evidence that no other site has taken over
    bool starting = false;                 // its standby admits no login yet, so the agent votes in its place
    bool operator==(const Word&) const = default;
};

// As "TERM:LSN", and its inverse.
std::string to_string(const Progress& progress);
std::optional<Progress> parse_progress(std::string_view text);

// An agent tells the rules that it works by, and its word: "<rules> | <word>".
std::string_view rules_in(std::string_view remark);
std::string_view word_in(std::string_view remark);

// The text of a word: without "*/" and "|", whatever the names of nodes are.
std::string text_of(const Word& word);
// Its inverse. A promise to somebody who is not among `nodes` is nobody's.
Word read_word(std::string_view text, const std::vector<NodeName>& nodes);

}  // namespace pgcm
