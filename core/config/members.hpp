#pragma once
// The list of members that the cluster keeps itself (PROTOCOL.md, "Members"). Where a host has it, it takes the place
// of the [[node]] and [[witness]] of its configuration file.

#include "config/config.hpp"
#include "model/transition.hpp"

namespace pgcm::config {

struct Membership {
    Edition edition;
    std::string toml;    // sections [[node]] and [[witness]], and config/cluster_keys.hpp
    int etcd_votes = 1;  // where lease.etcd is set; stored, because one change may add or remove only one vote
    std::vector<Pooler> poolers{};

    // The change in progress, which the next version of members_of() no longer has.
    std::optional<Transition> transition{};
    // Without a vote yet; all agents try to log in there.
    std::optional<Witness> proposed_witness{};
    std::vector<std::string> proposed_etcd{};

    bool has(const NodeName& node) const;

    // The stored form, without the edition. A damaged field keeps its default, and does not cost the membership.
    std::string text() const;
    static Membership from_text(Edition edition, std::string text);
};

// As the catalog has it (postgres::members_setting), and its inverse; what is no such text is nothing.
std::string setting_text(const Membership& members);
std::optional<Membership> read_setting(std::string_view text);

// The members and the cluster-wide keys of a configuration. Error: a connection string has a password, which all
// users of the database could read in the catalog.
Result<Membership> members_of(const Config& config, Edition edition);

// With other values for the keys of a node or a witness, each as "priority=200". Error: usage, there is no such node or
// key.
Result<Membership> altered(Membership members, const NodeName& node, const std::vector<std::string>& keys);

// Without the keys of [[node]] that have their default value.
Membership without_defaults(Membership members);

// The text of a configuration file with these nodes and witnesses in the place of its own. Nothing else is copied from
// the membership: pgcm's database role must not be able to put a command into a file.
std::string with_members(std::string_view toml, const Membership& members);

// The text of a configuration file with this value, written as TOML, for a key of a section; empty: without that key.
std::string with_value(std::string_view toml, std::string_view section, std::string_view key, std::string_view value);

// In the state directory. Empty: there is none for a cluster of that name, or it cannot be read.
std::optional<Membership> kept_members(const std::string& state_dir, const std::string& cluster);
std::string members_document(const Membership& members, const std::string& cluster);
std::string members_path(const std::string& state_dir);

}  // namespace pgcm::config
