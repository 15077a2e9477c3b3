#include "config/load.hpp"

#include <algorithm>

#include "config/cluster_keys.hpp"
#include "config/etcd.hpp"
#include "config/instance.hpp"
#include "config/moves.hpp"
#include "config/sources.hpp"
#include "config/stored_conninfo.hpp"
#include "config/upgraded_paths.hpp"
#include "config/validate.hpp"
#include "model/slot_names.hpp"

namespace pgcm::config {
namespace {

std::vector<SiteMember> site_members_of(const Config& config) {
    std::vector<SiteMember> members;
    members.reserve(config.nodes.size() + config.witnesses.size());
    for (const auto& node : config.nodes)
        members.push_back({.name = node.name,
                           .site = node.site,
                           .is_passive = node.passive,
                           .votes = node.votes,
                           .leads = node.can_lead(),
                           .is_eligible = node.needs_routes() && node.maintenance.empty()});
    for (const auto& witness : config.witnesses)
        members.push_back(
            {.name = witness.name, .site = witness.site, .is_passive = witness.passive, .is_witness = true});

    if (std::ranges::none_of(members, &SiteMember::is_passive)) members.clear();
    return members;
}

// The policy's copies of what stands elsewhere in the Config.
void fill_policy(Config& config) {
    auto& policy = config.policy;
    policy.cluster = config.cluster;
    policy.local = config.local;
    policy.instance = instance_of(config);
    policy.managed = config.server.managed;
    for (const auto& node : config.nodes)
        if (!node.slot.empty() && !config.server.slot.empty())
            add_explicit_slot(config.server.slot, node.name, node.slot);
    policy.slot = config.server.slot;
    policy.lease_ttl = config.lease.ttl;
    policy.fence_margin = config.lease.fence_margin;
    policy.trust_refused = config.lease.trust_refused;
    policy.site_members = site_members_of(config);
    for (const auto& witness : config.witnesses)
        if (!witness.passive) policy.witnesses.push_back(witness.name);
    std::ranges::copy(etcd_voters(config), std::back_inserter(policy.witnesses));
    // sync.mode = "off" would not do: it leaves in synchronous_standby_names whatever is there.
    const bool is_async =
        config.durability == Durability::async && policy.sync_mode == SyncMode::automatic && !policy.sync_strict;
    for (const auto& node : config.nodes) {
        NodePolicy entry{node.name, node.priority, node.nofailover, {}, node.synchronous && !is_async, node.site};
        entry.maintenance = node.maintenance;
        if (!node.maintenance.empty()) entry.nofailover = true;
        const auto add = [&](const Conninfo& conninfo) {
            for (auto& address : conninfo.addresses())
                if (!address.host.empty() &&
                    std::find(entry.addresses.begin(), entry.addresses.end(), address) == entry.addresses.end())
                    entry.addresses.push_back(std::move(address));
        };
        const auto add_all = [&](const Conninfo& conninfo) {
            add(conninfo);
            add(Conninfo{conninfo}.set("host", ""));  // hostaddr beside host
        };
        add_all(node.conninfo);
        add_all(local_reach(node));
        if (!node.is_copy()) {
            policy.nodes.push_back(std::move(entry));
            continue;
        }
        entry.nofailover = true;
        entry.synchronous = false;
        entry.votes = node.is_voter();
        if (!node.follows.empty()) entry.follows = NodeName::make(node.follows).value();  // validated
        entry.delay = node.delay;
        policy.copies.push_back(std::move(entry));
    }
}

}  // namespace

Config as_written(std::string_view toml, std::string_view path) {
    Config config;
    config.path = path;
    Reader reader{toml, config.path, false};
    list_keys(reader, config);
    config.sources = find_sources(config, reader, config, false);
    return config;
}

Result<Config> load(const std::string& path, const HostIdentity& around, const std::optional<Membership>& told) {
    const auto file = read_file(path);
    if (!file) return fail(file.error());
    const auto place = as_written(file->text, path);
    const auto members = told ? told : kept_members(place.state_dir, place.cluster);
    auto config = parse(file->text, path, around, file->others_may_read, members);
    if (const auto moves = config && members ? read_moves(place.state_dir) : Moves{}; !moves.empty())
        config = parse(file->text, path, around, file->others_may_read, with_verified_moves(*members, *config, moves));
    if (config && told && !kept_members(place.state_dir, place.cluster)) use_credentials_of(place, *config);
    return std::move(config).and_then(with_upgraded_paths);
}

Result<Config> parse(std::string_view toml, std::string_view path, const HostIdentity& around, bool others_may_read,
                     const std::optional<Membership>& members) {
    Config written;
    Reader file{toml, std::string{path}, false};
    list_keys(file, written);

    Config config;
    config.path = path;
    Reader reader{toml, config.path, others_may_read};
    if (members) {
        reader.take_members(members->toml, members_path(written.state_dir));
        config.policy.members = members->edition;
        config.cluster_keys = cluster_keys_of(*members);
    }
    list_keys(reader, config);
    if (members) std::ranges::copy(members->poolers, std::back_inserter(config.poolers));
    const auto untrusted = members ? restrict_stored_conninfos(config, written) : std::vector<Override>{};
    auto& etcd = config.lease.etcd;
    etcd.votes = members && !etcd.endpoints.empty() ? members->etcd_votes : intended_etcd_votes(config);
    validate(reader, config, around);
    if (reader.error()) return fail(*reader.error());
    fill_policy(config);
    config.sources = find_sources(config, file, written, members.has_value());
    config.sources.untrusted = untrusted;
    std::ranges::copy(untrusted, std::back_inserter(config.sources.overridden));
    if (!members) return config;

    auto& policy = config.policy;
    if (members->transition) members->transition->apply_to(policy);
    // Validation has seen the keys, but not the transition.
    if (policy.nodes.size() != 2 || policy.witnesses.empty()) policy.sync_adaptive = false;
    return config;
}

}  // namespace pgcm::config
