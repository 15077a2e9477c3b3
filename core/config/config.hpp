#pragma once
// The configuration file, checked and complete: whoever holds a Config need not check it again.
#include <map>

#include "model/settings.hpp"
#include "os/host.hpp"
#include "postgres/conninfo.hpp"

namespace pgcm::config {

using postgres::Conninfo;

struct Node {
    NodeName name;
    Conninfo conninfo;
    std::optional<Conninfo> local_conninfo;
    int priority = 100;
    bool nofailover = false;
    bool synchronous = true;
    std::string site{};
    bool votes = true;
    std::string follows{};      // a node's name; empty: the primary
    milliseconds delay{0};      // of its replay
    bool reads = true;          // load balancers may send it readers
    std::string slot{};         // its replication slot; empty: by the pattern postgres.slot
    std::string maintenance{};  // who paused the node, and why; empty: it is not in maintenance
    std::string tags{};         // "dc=a,rack=2"; see model/tags.hpp
    bool passive = false;       // its site is not the active one
    bool takes_readers() const { return reads && maintenance.empty(); }
    bool is_voter() const { return votes && !passive; }
    // It can be the primary while its site is active.
    bool can_lead() const { return votes && follows.empty() && delay == milliseconds{0}; }
    // It does not lead, and no commit waits for it.
    bool is_copy() const { return passive || !can_lead(); }
    // It may become the primary, so writers must be able to reach it.
    bool needs_routes() const { return can_lead() && !nofailover; }
    bool operator==(const Node&) const = default;
};

struct Witness {
    NodeName name;
    Conninfo conninfo;
    std::string site{};
    bool passive = false;
    bool operator==(const Witness&) const = default;
};

// The admin console of a PgBouncer.
struct Pooler {
    NodeName name;
    Conninfo conninfo;
    bool of_cluster = false;  // stored by `pgcm pooler add`, not in the file
    std::string site{};
    bool operator==(const Pooler&) const = default;
};

// See config/etcd.hpp.
struct Etcd {
    std::vector<std::string> endpoints;    // "https://e1:2379"; empty: the cluster uses no etcd
    std::string ca, cert, key, auth_file;  // paths
    int votes = 0;                         // stored in the membership, or derived from the other voters
    bool operator==(const Etcd&) const = default;
};

struct Lease {
    milliseconds ttl{7000};
    milliseconds fence_margin{2000};
    bool trust_refused = false;
    std::uint16_t port = 9890;
    std::string watchdog;  // a device that the holder of the lease opens and feeds; empty: none
    Etcd etcd{};
    bool operator==(const Lease&) const = default;
};

// Without an interface, a command and arbiters, the local network counts as up.
struct Network {
    std::string interface;
    Command command;                    // server.commands.network is always the same one
    std::vector<std::string> arbiters;  // "host:port"
    std::string virtual_ip{};           // for the primary's host: an address, or "a=ADDRESS,b=ADDRESS" by site
    bool operator==(const Network&) const = default;
};

struct Serve {
    std::vector<std::string> listen;  // "127.0.0.1:9889", "[::1]:9889", "unix:/path"; empty: no HTTP
    std::string cert, key;            // paths; both or none
    std::string client_ca;            // path; only with a certificate
    std::string token;
    bool operator==(const Serve&) const = default;
};

// What is run when something happens, and what is asked before a promotion.
struct Hooks {
    Command on_event;
    Command before_promote;
    milliseconds timeout{10000};  // of each run
    bool operator==(const Hooks&) const = default;
};

enum class LogFormat { text, json };

// The defaults of [sync]. automatic: strict from three synchronous nodes on, relaxed with fewer. strict: from two on.
// relaxed: commits wait for a standby while there is one. async: they never wait. adaptive: as automatic, but two nodes
// with a third vote have Policy::sync_adaptive.
enum class Durability { automatic, strict, relaxed, async, adaptive };

// "sync.strict" and its value as TOML; see config/cluster_keys.hpp.
using ClusterKeys = std::map<std::string, std::string>;

enum class Source { file, cluster, upgrade };

// A key or a member in the file that has no effect, because the cluster has another value.
struct Override {
    std::string key, what, hint;
};

struct Sources {
    std::map<std::string, Source> given;  // "sync.mode", "node[1].priority"; all other keys have their default
    std::vector<Override> overridden;
    std::vector<Override> untrusted;  // parts of the membership that are ignored; also among `overridden`
    // Configurations with the same values are equal, wherever those come from.
    bool operator==(const Sources&) const { return true; }
};

struct Config {
    std::string path;  // the file it came from
    std::string cluster;
    std::optional<NodeName> local;
    std::string dbname = "postgres";
    std::vector<Node> nodes;
    std::vector<Witness> witnesses;
    std::vector<Pooler> poolers{};
    ServerSettings server;
    milliseconds command_timeout{60000};
    milliseconds drain_timeout{2000};
    Lease lease;
    Network network;
    Serve serve;
    LogFormat log_format = LogFormat::text;
    std::string state_dir = state_folder();
    Hooks hooks;
    Policy policy;  // everything that decisions depend on
    Durability durability = Durability::relaxed;
    ClusterKeys cluster_keys{};  // their values are in the fields above too
    Sources sources{};

    const Node* find(const NodeName& name) const;
    // How many can lead, one after the other.
    int leaders() const;
    // How many of those a commit may wait for.
    int synchronous_nodes() const;
    int voting_witnesses() const;
    // All nodes of that site are passive, and it has some.
    bool is_passive_site(const std::string& site) const;
    // The virtual IP address of that site, or of the local node's; empty: it has none.
    std::string virtual_ip_in(const std::string& site) const;
    std::string local_virtual_ip() const;
    // The conninfo by which this host reaches the node or the witness: for the local node its
    // local_conninfo, where there is one, and what that leaves open from its conninfo; dbname where it is not given;
    // application_name always "pgcm/<local>", by which a holder of the lease is known ("pgcm" without a local node).
    Conninfo reach(const Node& node) const;
    Conninfo reach(const Witness& witness) const;

    bool operator==(const Config&) const = default;
};

// conninfo with local_conninfo laid over it; as conninfo where there is none.
Conninfo local_reach(const Node& node);

// Error: usage, no node is in that site.
Result<void> check_site_exists(const Config& config, const std::string& site);

}  // namespace pgcm::config
