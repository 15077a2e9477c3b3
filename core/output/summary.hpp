#pragma once
// What tables, JSON and the page say of nodes and votes beyond the bare facts.
#include "model/view.hpp"

namespace pgcm::output {

// The accepting primaries of the view's own cluster.
std::vector<const Observation*> primaries_of(const View& view);
// "p1, p2".
std::string names_of(const std::vector<const Observation*>& nodes);

struct NodeSummary {
    // Bytes from the node's position to what its primary has written; the primary is the one that serves, or of
    // several the one it follows. Empty where either is unknown, and on a primary.
    std::optional<std::uint64_t> lag_bytes;
    // The node of the cluster whose WAL it streams, or points at: by its walreceiver, by a primary's
    // pg_stat_replication, by primary_conninfo, in this order.
    std::optional<NodeName> follows;
    bool streaming = false;  // it does receive WAL from there now
    // The accepting primary that shows a session of a copy that this node makes, and by what: "pg_basebackup",
    // "pg_rewind".
    std::optional<NodeName> copies_from;
    std::string_view copies_by;
    // The primary's pg_stat_replication: sync_state, or state while it is not streaming ("catchup").
    std::optional<std::string> sync;
};
NodeSummary summary_of(const View& view, const Observation& node);

// The same as text, printable, for a table or a page; empty where there is nothing to tell.
struct StatusRow {
    NodeName name;
    bool local = false;
    Role role = Role::unknown;
    std::string state;     // "accepting", "rejecting 53300", "accepting, paused" (replay)
    std::string timeline;  // "3"
    std::string lsn;       // its position: "0/3000148"
    std::string lag;       // "16 KiB"
    std::string replay;    // age of the last replayed transaction while replay is behind: "1.2 s"
    std::string sync;      // "sync", "async", "quorum", "catchup"
    std::string follows;   // "p1", "p1, not streaming", "p1, cloning", "10.0.0.9:5432", "nobody"
    NodeSummary summary;
};
// One for each node of the view, in its order.
std::vector<StatusRow> status_rows(const View& view);
// "a", "b, passive"; empty without passive members.
std::string site_text(const NodeName& member, const Policy& policy);

// The votes of the lease under quorum = "majority", as a look at the voters shows them. What is held here is a lock:
// how long its holder may count on it, only the holder's agent knows for certain.
struct VoteCount {
    int voters = 0;
    int needed = 0;
    std::map<NodeName, int> held;      // by holder
    std::map<NodeName, int> ripening;  // of those, how many do not count yet
    int strangers = 0;                 // held by sessions that are not pgcm's
    int free = 0;
    int unknown = 0;                 // of voters that did not answer or were not asked
    std::optional<NodeName> holder;  // of a majority
};
// `voters`: how many there are, in view or not.
VoteCount count_votes(const View& view, std::size_t voters);
// "p1 holds 2 of 3 votes, 2 needed", "p1 holds 3 of 3 votes, 1 of them not counted yet, 2 needed", "nobody holds a
// majority: p2 1, free 2; 2 of 3 needed".
std::string words(const VoteCount& votes);

}  // namespace pgcm::output
