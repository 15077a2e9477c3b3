#pragma once
// Which voters share a host, as far as their addresses show. A host is called as the first voter on it.
#include <map>
#include <string>
#include <vector>

namespace pgcm {

// The name of etcd's first vote.
inline constexpr const char* first_etcd_voter = "etcd";

struct EtcdMember {
    std::string host;          // its URL, if no voter is there
    bool is_endpoint = false;  // of lease.etcd
    bool is_down = false;
    bool operator==(const EtcdMember&) const = default;
};

struct Placement {
    std::map<std::string, std::string> hosts;  // of each node or witness that is not the first on its host
    std::vector<EtcdMember> etcd;              // empty: unknown, or the cluster has no etcd
    bool operator==(const Placement&) const = default;
};

}  // namespace pgcm
