#pragma once
// The advisory locks by which voters know who leads (PROTOCOL.md, "The lease is PostgreSQL's own lock"), and the name
// by which their sessions are known. All agents of a cluster must agree on these numbers: they never change.
#include <vector>

#include "model/node_name.hpp"
#include "model/time.hpp"

namespace pgcm::postgres {

// First keys (pg_locks.classid) of the two-key form; the second one (objid) says which of its kind.
struct LockKeys {
    std::int32_t lease_class;   // with lease_object: the lease itself
    std::int32_t term_class;    // with a term: the holder promised it
    std::int32_t favour_class;  // with favour_key(node): the last holder let go in favour of that node
    std::int32_t told_class;    // with told_key(): what the holder tells of its vote
    std::int32_t turn_class;    // with a TurnLock of protocol.hpp
    bool operator==(const LockKeys&) const = default;
};
inline constexpr std::int32_t lease_object = 1;

LockKeys lock_keys(std::string_view cluster);
std::int32_t favour_key(const NodeName& node);

// For how long somebody may count the vote once the lock is free, and whether the holder counts it now. Any higher key
// of the same evenness says the same, for a stranger may hold this one.
constexpr std::int64_t told_key(milliseconds ttl, bool counts) {
    return 2 * ttl.count() + (counts ? 1 : 0);
}
constexpr milliseconds told_ttl(std::int64_t key) {
    return milliseconds{key / 2};
}
constexpr bool told_counts(std::int64_t key) {
    return key % 2 == 1;
}

// application_name of the sessions of the node's agent: "pgcm/<application_name>", as the server cuts it.
std::string session_name(const NodeName& node);
// Those of all nodes, as a list of SQL literals.
std::string session_names(const std::vector<NodeName>& nodes);

}  // namespace pgcm::postgres
