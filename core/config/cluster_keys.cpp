#include "config/cluster_keys.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "config/key_hints.hpp"
#include "config/nearest.hpp"
#include "config/sources.hpp"
#include "config/toml_edit.hpp"
#include "config/toml_syntax.hpp"
#include "config/values.hpp"

namespace pgcm::config {
namespace {

// Listed one by one, so that a new key is never cluster-wide by accident.
constexpr auto cluster_wide_keys = std::to_array<std::string_view>({
    "cluster.durability",
    "timing.scan_period",
    "timing.probe_timeout",
    "timing.failover_after",
    "timing.suspect_after",
    "timing.sick_after",
    "timing.conflict_after",
    "timing.primary_start_timeout",
    "timing.follow_check_after",
    "timing.command_timeout",
    "timing.drain_timeout",
    "failover.mode",
    "failover.quorum",
    "failover.on_crash",
    "failover.max_lag",
    "failover.await_passive",
    "lease.ttl",
    "lease.fence_margin",
    "lease.trust_refused",
    "lease.etcd",
    "conflict.keep",
    "sync.mode",
    "sync.count",
    "sync.strict",
    "sync.elsewhere",
    "sync.degrade_after",
    "rejoin.source",
    "rejoin.max_rate",
    "network.virtual_ip",
});

Error not_cluster_wide(std::string_view key, const std::optional<std::string>& value) {
    const auto command = how_to_set(key, value.value_or("VALUE"));
    const auto dot = key.find('.');
    const auto* section = known_section(key.substr(0, dot));
    const auto name = key.substr(dot + 1);
    if (section == nullptr || !section->has(name)) {
        const auto distance = [&](std::string_view known) {
            return known.substr(known.find('.') + 1) == key ? 0 : edit_distance(known, key);
        };
        return {ErrorCode::usage,
                fmt::format("there is no key {}; the nearest is {}", toml_string(key),
                            *std::ranges::min_element(cluster_wide_keys, {}, distance)),
                command.value_or("`pgcm config show` lists the keys; `pgcm settings` changes those of PostgreSQL")};
    }

    return {ErrorCode::usage, fmt::format("{} cannot be set for the whole cluster", key), command.value_or("")};
}

std::optional<std::int64_t> integer_in(std::string_view text) {
    std::int64_t number = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    return error == std::errc{} && end == text.data() + text.size() ? std::optional{number} : std::nullopt;
}

// The default of a key shows its type: "off" is a Boolean for sync.strict, and a string for sync.mode.
std::string literal_for(std::string_view key, const std::string& value) {
    const auto defaults = entries_of(Config{});
    const auto& sample = std::ranges::find(defaults, key, &Entry::label)->value;

    if (const auto flag = boolean_meant(value); !flag.empty() && !boolean_meant(sample).empty())
        return std::string{flag};
    if (const auto number = integer_in(value); number && integer_in(sample)) return std::to_string(*number);
    return toml_string(value);
}

// Cluster-wide keys have no other types, which the reader verifies.
std::string literal_of(const toml::node& value) {
    if (const auto* flag = value.as_boolean()) return flag->get() ? "true" : "false";
    if (const auto* number = value.as_integer()) return std::to_string(number->get());
    return toml_string(value.value_or(std::string{}));
}

}  // namespace

bool is_cluster_wide(std::string_view key) {
    return std::ranges::contains(cluster_wide_keys, key);
}

bool is_derived(std::string_view toml_value) {
    return toml_value == toml_string(derived_value);
}

ClusterKeys cluster_keys_of(const Membership& members) {
    const auto root = table_if_valid(members.toml);
    if (!root) return {};

    ClusterKeys keys;
    for (const auto key : cluster_wide_keys)
        if (const auto* value = (*root)[cluster_wide_section].at_path(key).node())
            keys.emplace(key, literal_of(*value));
    return keys;
}

Membership with_cluster_keys(Membership members, const ClusterKeys& keys) {
    std::string section = keys.empty() ? "" : fmt::format("[{}]\n", cluster_wide_section);
    for (const auto& [key, value] : keys) section += fmt::format("{} = {}\n", key, value);
    members.toml = section + nodes_and_witnesses(members.toml);
    return members;
}

Result<Membership> with_key(Membership members, std::string_view key, const std::optional<std::string>& value) {
    if (!is_cluster_wide(key)) return fail(not_cluster_wide(key, value));
    if (value && !is_utf8(*value)) return fail(ErrorCode::usage, fmt::format("the value of {} is not UTF-8", key));

    auto keys = cluster_keys_of(members);
    keys.erase(std::string{key});
    if (value) keys.emplace(key, literal_for(key, *value));
    return with_cluster_keys(std::move(members), keys);
}

}  // namespace pgcm::config
