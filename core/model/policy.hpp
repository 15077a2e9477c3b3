#pragma once
// The part of the configuration that decisions depend on. Names and defaults are those of the configuration file.
#include <vector>

#include "model/edition.hpp"
#include "model/names.hpp"
#include "model/node_name.hpp"
#include "model/time.hpp"

namespace pgcm {

enum class FailoverMode { automatic, manual };
enum class Quorum { any, majority };
enum class OnCrash { restart, failover, automatic };
enum class ConflictKeep { timeline, largest, manual };
enum class SyncMode { off, automatic, quorum, priority };

struct NodePolicy {
    NodeName name;
    int priority = 100;
    bool nofailover = false;
    std::vector<Address> addresses;  // all under which it is reached; compared with what primary_conninfo says
    bool synchronous = true;         // a commit may wait for it
    std::string site{};              // where it stands; empty: not said
    bool votes = true;
    std::optional<NodeName> follows{};  // a copy: the node that it streams from, while that is there
    milliseconds delay{0};              // a copy: how long after the primary it replays
    std::string maintenance{};          // who paused the node, and why; empty: it is not in maintenance
    bool operator==(const NodePolicy&) const = default;
};

// A node or a witness of a cluster that has passive members (PROTOCOL.md, "Sites").
struct SiteMember {
    NodeName name;
    std::string site;
    bool is_passive = false;
    bool is_witness = false;
    // What it is while it is active.
    bool votes = true;
    bool leads = false;        // it is neither a witness nor a non-promotable standby
    bool is_eligible = false;  // nor has it nofailover
    bool operator==(const SiteMember&) const = default;
};

struct Policy {
    std::string cluster;
    std::optional<NodeName> local;
    std::string instance;           // of several clusters on this host; empty: the default one
    std::vector<NodePolicy> nodes;  // the configuration's order, without the copies
    // Standbys that never lead, and that no commit waits for. To the rules of failover they do not exist, but for their
    // votes: there such a server is like a witness.
    std::vector<NodePolicy> copies;
    Edition members;      // which list of nodes and witnesses this is
    bool managed = true;  // the agent starts and stops the server
    std::string slot = "pgcm_{node}";

    milliseconds scan_period{1000};
    milliseconds probe_timeout{1000};
    milliseconds failover_after{10000};
    milliseconds suspect_after{500};
    milliseconds sick_after{30000};
    milliseconds conflict_after{35000};
    milliseconds primary_start_timeout{60000};
    milliseconds follow_check_after{15000};
    // A definite error shortens only timings that the cluster has not set.
    bool has_default_sick_after = false;
    bool has_default_start_timeout = false;

    std::vector<NodeName> witnesses;  // voters beside the nodes
    milliseconds lease_ttl{7000};
    milliseconds fence_margin{2000};
    bool trust_refused = false;

    FailoverMode mode = FailoverMode::automatic;
    Quorum quorum = Quorum::any;
    OnCrash on_crash = OnCrash::restart;
    std::optional<std::uint64_t> max_lag_bytes;
    ConflictKeep keep = ConflictKeep::timeline;

    SyncMode sync_mode = SyncMode::automatic;
    int sync_count = 1;
    bool sync_strict = false;
    bool sync_elsewhere = false;  // commits wait only for standbys of other sites than the primary's
    milliseconds sync_degrade_after{5000};
    // Strict with two nodes, but the primary continues alone once the first witness has recorded that.
    bool sync_adaptive = false;
    bool is_in_transition = false;  // by an intermediate version of the membership; no decision depends on it

    // Empty unless one is passive. A passive node is among the copies, and a passive witness is not among the
    // witnesses.
    std::vector<SiteMember> site_members{};
    bool awaits_passive_site = true;  // after a cold start, before any node leads
    bool operator==(const Policy&) const = default;

    // A node or a copy.
    const NodePolicy* find(const NodeName& name) const {
        for (const auto& node : nodes)
            if (node.name == name) return &node;
        return find_copy(name);
    }
    const NodePolicy* find_copy(const NodeName& name) const {
        for (const auto& copy : copies)
            if (copy.name == name) return &copy;
        return nullptr;
    }
    bool has_passive_members() const { return !site_members.empty(); }
    const SiteMember* find_site_member(const NodeName& name) const {
        for (const auto& member : site_members)
            if (member.name == name) return &member;
        return nullptr;
    }
    bool is_passive(const NodeName& name) const {
        const auto* member = find_site_member(name);
        return member != nullptr && member->is_passive;
    }
    std::size_t voters() const { return voter_names().size(); }
    // The nodes, then the witnesses, then the copies that vote.
    std::vector<NodeName> voter_names() const {
        std::vector<NodeName> names;
        names.reserve(nodes.size() + witnesses.size());
        for (const auto& node : nodes) names.push_back(node.name);
        names.insert(names.end(), witnesses.begin(), witnesses.end());
        for (const auto& copy : copies)
            if (copy.votes) names.push_back(copy.name);
        return names;
    }
    // During some changes of the membership, commits must go on waiting for their standbys.
    static constexpr milliseconds never = std::chrono::years{1};
    bool may_continue_alone() const { return sync_adaptive && sync_degrade_after < never; }
    // How many standbys a commit waits for, while there are so many.
    int synchronous_standbys() const { return sync_mode == SyncMode::automatic ? 1 : sync_count; }
};

}  // namespace pgcm
