#pragma once
// `pgcm init` and `pgcm join`: how a host becomes a member of a cluster.

#include "bootstrap/host_server.hpp"
#include "commands/commands.hpp"
#include "output/guarantee.hpp"

namespace pgcm::bootstrap {

// Where a new cluster gets its data. Each function returns the detail of its step.
struct DataSource {
    std::string what;     // for the plan
    std::string bin_dir;  // of the data's version
    // Replaces the data of a server that has never run.
    std::function<Result<std::string>(const HostServer&)> restore;
    // Once the server runs and the host has its admin key.
    std::function<Result<std::string>(const HostServer&, const config::Config&)> continue_archive;
};

struct SetUpRequest {
    std::string config_file;  // where the configuration is written
    std::string address;      // under which the other hosts reach this one; empty: found
    std::string data_dir;     // of the server; empty: Debian's only one, or where the cluster's file says
    std::string name;         // of the node; empty: this host's name
    std::string instance{};   // empty: the default cluster of this host
    int http_port = 0;        // of a new cluster's agents, which also take the next port; 0: the default, or a free one
    bool adopt = false;       // only a server that runs
    bool restart = false;     // also while clients are connected
    bool dry_run = false;
    bool before_pause = false;                       // Patroni runs the server, and need not be paused yet
    std::optional<config::Durability> durability{};  // empty: adaptive where possible, unless the cluster is adopted
    config::Etcd etcd{};                             // of a new cluster
    commands::Progress progress{};                   // may be empty
    commands::Agree agree{};                         // may be empty
    std::optional<DataSource> source{};              // of init
    std::string site{};                              // of a node that joins
    bool is_passive = false;                         // which it also is in a site whose nodes are all passive
};

struct SetUp {
    OperationReport report;
    std::string join_line;                         // what is to be run on the next host
    std::string agent_line;                        // what starts the agent; empty: it runs
    std::optional<output::Guarantee> guarantee{};  // empty in a dry run
};

// Makes this host's server the first node of a cluster, and prepares all that further hosts need. What exists already
// stays as it is, so that it can be called again: then it makes a new line to join with. Runs as root; an ordinary user
// gets a server of their own in `data_dir`, and starts the agent. Error: usage or refused, before anything is changed;
// else the step that failed.
Result<SetUp> init(const std::string& cluster, const SetUpRequest& request);

// Makes this host a standby of the cluster that `host` is a member of. `code`: what `pgcm init` has printed there.
Result<SetUp> join(const std::string& host, const std::string& code, const SetUpRequest& request);

}  // namespace pgcm::bootstrap
