#include "config/durability.hpp"

#include "config/cluster_keys.hpp"

namespace pgcm::config {
namespace {

bool mode_contradicts(Durability wanted, const Config& config) {
    if (!config.sources.given.contains("sync.mode")) return false;
    switch (config.policy.sync_mode) {
        case SyncMode::off: return true;
        case SyncMode::automatic: return wanted != Durability::async && wanted != Durability::relaxed;
        case SyncMode::quorum:
        case SyncMode::priority: break;
    }
    return wanted == Durability::async;
}

}  // namespace

KeyValues keys_for_durability(Durability wanted, const Config& current, const Config& in_file) {
    // An absent agent prevents the first derived_value, and must not keep the operator from unblocking commits.
    const bool is_weak = wanted == Durability::async || wanted == Durability::relaxed;

    KeyValues keys{{"sync.strict", std::nullopt}};
    if (in_file.sources.given.contains("sync.strict")) keys["sync.strict"] = is_weak ? "false" : derived_value;
    if (!mode_contradicts(wanted, current)) return keys;

    keys["sync.mode"] = std::nullopt;
    if (mode_contradicts(wanted, in_file)) keys["sync.mode"] = is_weak ? "auto" : derived_value;
    return keys;
}

}  // namespace pgcm::config
