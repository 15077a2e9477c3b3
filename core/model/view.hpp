#pragma once
// The cluster as one agent sees it at one moment.

#include "model/local_host.hpp"
#include "model/observation.hpp"
#include "model/operation.hpp"
#include "model/placement.hpp"
#include "model/policy.hpp"

namespace pgcm {

struct View {
    std::string cluster;
    std::optional<NodeName> local;   // who looks; empty on a host without a node
    BootTime at;                     // the moment of the view, by the looker's clock
    WallTime taken_at;               // the same for people
    std::vector<Observation> nodes;  // one for each configured node, in the configuration's order
    std::vector<Observation> witnesses;
    std::vector<Observation> copies;          // Policy::copies
    std::optional<LeaseSeen> lease;           // of the agent that looks; empty where there is no agent or no lease
    std::optional<LocalHost> host;            // empty when `local` is, or when nobody looked
    std::optional<OperationFile> operation;   // under way on the local node, or left there by one that was killed
    std::optional<PlannedSummary> planned{};  // an upgrade or a restore by this host's record, which needs no server
    Placement placement{};
    std::vector<Observation> passive_witnesses{};  // have no vote, so no rule of failover looks at them
    bool operator==(const View&) const = default;

    // A node or a copy.
    const Observation* find(const NodeName& name) const {
        for (const auto* group : {&nodes, &copies})
            for (const auto& server : *group)
                if (server.node == name) return &server;
        return nullptr;
    }
    // Null: nobody looks at `local`.
    const Observation* local_node() const { return local ? find(*local) : nullptr; }
    // A node or a witness.
    const Observation* find_voter(const NodeName& name) const {
        for (const auto& witness : witnesses)
            if (witness.node == name) return &witness;
        return find(name);
    }
    // In the order of Policy::voter_names().
    std::vector<const Observation*> voters() const;
    // All that have the cluster's data: the nodes, then the copies.
    std::vector<const Observation*> servers() const;
};

bool accepts_as(Role role, const Observation& node);
// The system identifier of this cluster: what was known before, else the local node's, else the first one seen.
std::optional<std::uint64_t> cluster_system(const View& view, const std::optional<std::uint64_t>& known = {});
// Whether `node` belongs to another cluster than `identifier`; unknown is no.
bool other_system(const Observation& node, const std::optional<std::uint64_t>& identifier);
// The accepting primaries of the cluster with that identifier; in a healthy one exactly one.
std::vector<const Observation*> primaries(const View& view, const std::optional<std::uint64_t>& identifier);

// What this view shows of a pause: what the one primary says, or, where there is none or several, what the local node
// says, or else anybody. Empty: none; where nobody can be asked, `known`.
std::optional<Pause> pause_of(const View& view, const std::optional<Pause>& known = {});
// Whether it holds for the local node at the moment of the view.
bool holds(const Pause& pause, const View& view);
// Whether this request is to be heeded at the moment of the view: not answered, not expired.
bool stands(const SwitchoverRequest& request, const View& view);

// Application names by which pgcm's sessions tell what they are there for.
std::string agent_session(const NodeName& node);   // the node's agent, on the servers that it looks at
std::string clone_session(const NodeName& node);   // pg_basebackup, on the server that is copied to the node
std::string rewind_session(const NodeName& node);  // pg_rewind, likewise
// Begins that of the command that has the cluster's command lock. The rest describes the command.
inline constexpr std::string_view command_session = "pgcm-lock/";
// Of `pgcm recover`, on each survivor, from before its last check until the new membership is stored.
inline constexpr std::string_view recovery_session = "pgcm-recover";
// On the target of a switchover: the old primary's server is proven stopped, and the target has all of its WAL.
std::string handover_session(const std::string& id);
// The target of a switchover opens it on its own server, then looks for the handover session, then calls pg_promote.
// The old primary ends the handover session first and then looks for this one: so it learns for certain whether it was
// too late. `word` is handover_session() of the request.
std::string promoting_session(const std::string& word);
// A promoting session lives on this standby: it may be primary any moment.
bool is_being_promoted(const Observation& node);
bool has_session(const Observation& node, const std::string& name);

// Whether the standby receives WAL from the primary now, seen from either end: its walreceiver streams and its
// upstream is one of the primary's addresses, or the primary lists it by its application_name. An upstream that is
// called otherwise than in the configuration is the primary where that feeds somebody whose name is no node's.
bool streams(const Observation& standby, const Observation& primary, const Policy& policy);
// Whether the primary lists the standby by its own name, which is all that synchronous_standby_names goes by. One made
// by pg_basebackup -R is called "walreceiver", or as cluster_name says.
bool is_named(const Observation& standby, const Observation& primary);
// Whether the replica is called as one of the cluster's nodes.
bool is_of_a_node(const Replica& replica, const Policy& policy);
// A replication session in which an agent or a command asks or reads WAL, as to compare it. It confirms no commit.
bool is_own_session(const Replica& replica, const Policy& policy);
// Whether a commit can be made to wait for the standby: it streams, and where nodes are listed, under its own name.
bool can_be_synchronous(const Observation& standby, const Observation& primary, const Policy& policy);
// Whether the primary still counts on a standby of the cluster that does not answer: a frozen one stays in
// pg_stat_replication until wal_sender_timeout, and may be the one that commits wait for.
bool counts_on_silent(const Observation& primary, const View& view, const Policy& policy);
// Whether the primary feeds somebody who is no standby of the cluster, such as a subscriber of logical replication: '*'
// in synchronous_standby_names means that one, too, and what only it has is lost with the primary.
bool feeds_strangers(const Observation& primary, const View& view, const Policy& policy);
// Whether primary_conninfo points at one of the node's addresses. Unknown (not readable) counts as no.
bool points_at(const Observation& standby, const NodePolicy& node);
// Whether its walreceiver, of which a standby has one at most, streams from one of the node's addresses.
bool receives_from(const Observation& standby, const NodePolicy& node);
// The node that primary_conninfo points at; null when it is none of the cluster's.
const NodePolicy* upstream_of(const Observation& standby, const Policy& policy);

// By the primary's last inventory, the standby's slot does not serve it.
// WAL that the slot kept is gone, and who left off there cannot go on (PostgreSQL 13 and later tell).
bool slot_is_lost(const Observation& standby, const Observation& primary, const Policy& policy);
// The standby asks for its slot, and there is none.
bool slot_is_missing(const Observation& standby, const Observation& primary, const Policy& policy);

// Whether two nodes tell of different promotions to the same timeline: their histories parted there, whatever their
// positions (FACTS.md 1). One that has not replayed the mark of its timeline yet shows an older one, which tells
// nothing.
bool other_mark(const std::optional<PromotionMark>& a, const std::optional<PromotionMark>& b);
// Whether the standby has WAL that is not in the primary's history, so that it can never follow as it is. Unknown
// (no history seen, no position) is empty.
std::optional<bool> diverged(const Observation& standby, const Observation& primary);

}  // namespace pgcm
