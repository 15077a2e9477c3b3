#pragma once
// The keys that `pgcm config set` stores in the membership, for all hosts. They override those of the files.

#include "config/members.hpp"

namespace pgcm::config {

// The section of the membership that holds them. An earlier release rejects a membership with this section, where it
// would silently ignore a [sync].
inline constexpr std::string_view cluster_wide_section = "cluster_wide";

// Whether "section.key" may be set for the cluster. pgcm's database role writes the membership and every role can read
// it, so commands, hooks, paths and secrets may not.
bool is_cluster_wide(std::string_view key);

// As the cluster-wide value of sync.mode or sync.strict: cluster.durability decides, whatever a file says.
inline constexpr std::string_view derived_value = "derived";
bool is_derived(std::string_view toml_value);

ClusterKeys cluster_keys_of(const Membership& members);
Membership with_cluster_keys(Membership members, const ClusterKeys& keys);  // replaces all of them

// With a value as typed on a command line (quorum, true, 7s), or without the key. parse() validates the value.
// Error: usage, the key is unknown or not cluster-wide.
Result<Membership> with_key(Membership members, std::string_view key, const std::optional<std::string>& value);

}  // namespace pgcm::config
