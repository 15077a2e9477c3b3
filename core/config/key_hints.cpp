#include "config/key_hints.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "config/cluster_keys.hpp"
#include "config/nearest.hpp"
#include "os/invocation.hpp"

namespace pgcm::config {
namespace {

constexpr auto counterparts = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"synchronous_standby_names", "pgcm config set cluster.durability=MODE"},
    {"synchronous_mode", "pgcm config set cluster.durability=MODE"},
    {"synchronous_mode_strict", "pgcm config set cluster.durability=strict"},
    {"synchronous_node_count", "pgcm config set sync.count=NUMBER"},
    {"maximum_lag_on_failover", "pgcm config set failover.max_lag=SIZE"},
    {"loop_wait", "pgcm config set timing.scan_period=DURATION"},
    {"failover_priority", "pgcm alter NODE priority=NUMBER"},
    {"noloadbalance", "pgcm alter NODE reads=false"},
    {"nosync", "pgcm alter NODE synchronous=false"},
    {"replicatefrom", "pgcm alter NODE follows=NODE"},
    {"recovery_min_apply_delay", "pgcm alter NODE delay=DURATION"},
    {"pg_hba", "pgcm hba add ENTRY"},
});

// Any other value may be a secret.
std::string shown_assignment(std::string_view key, std::string_view value) {
    const bool is_plain = value.size() <= 20 && shell_quoted(value) == value && !names_secret(key) &&
                          value.find_first_of("@=") == std::string_view::npos;
    return fmt::format("{}={}", key, is_plain ? value : "VALUE");
}

std::string instruction_for(const SectionKeys& section, std::string_view name, std::string_view value) {
    const auto key = fmt::format("{}.{}", section.section, name);
    if (is_cluster_wide(key)) return "pgcm config set " + shown_assignment(key, value);
    if (section.section == "node") return "pgcm alter NODE " + shown_assignment(name, value);
    if (section.repeated) return fmt::format("pgcm {} add NAME CONNINFO", section.section);
    return "edit pgcm.toml on each host, then run: sudo systemctl reload pgcm-watch";
}

bool is_misspelled_own_key(std::string_view key) {
    constexpr std::size_t most_letters = 2;
    const auto name = key.substr(key.rfind('.') + 1);
    return std::ranges::any_of(known_sections(), [&](const SectionKeys& section) {
        return std::ranges::any_of(section.keys,
                                   [&](auto known) { return edit_distance(known, name) <= most_letters; });
    });
}

bool looks_like_parameter(std::string_view key) {
    if (key.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_.") != std::string_view::npos) return false;
    if (key == "autovacuum" || key == "fsync" || key == "jit" || key == "ssl" || key == "timezone") return true;
    const auto prefix = key.substr(0, key.find('.'));
    return prefix.contains('_') && (prefix != key || !is_misspelled_own_key(key));
}

}  // namespace

std::optional<std::string> how_to_set_own_key(std::string_view key, std::string_view value) {
    const auto dot = key.rfind('.');
    const auto name = key.substr(dot + 1);
    for (const auto& [foreign, command] : counterparts)
        if (name == foreign) return std::string{command};

    const auto* named = dot == std::string_view::npos ? nullptr : known_section(key.substr(0, dot));
    if (named != nullptr && named->has(name)) return instruction_for(*named, name, value);
    if (named == nullptr && name != key && !key.starts_with("tags.")) return std::nullopt;

    std::optional<std::string> instructions;
    for (const auto& section : known_sections()) {
        if (!section.has(name)) continue;
        const auto instruction = instruction_for(section, name, value);
        if (!instructions || !instructions->ends_with(instruction))
            instructions = instructions ? *instructions + ", or " + instruction : instruction;
    }
    return instructions;
}

std::optional<std::string> how_to_set(std::string_view key, std::string_view value) {
    if (auto own = how_to_set_own_key(key, value)) return own;

    for (const std::string_view prefix : {"postgresql.", "postgres.", "parameters."})
        if (key.starts_with(prefix)) key.remove_prefix(prefix.size());
    if (!looks_like_parameter(key)) return std::nullopt;
    return "for a parameter of PostgreSQL, run: pgcm settings " + shown_assignment(key, value);
}

}  // namespace pgcm::config
