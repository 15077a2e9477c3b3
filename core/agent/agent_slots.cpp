// Drops pgcm's replication slots that were left on the local standby, where they would retain WAL for ever.
#include <fmt/ranges.h>

#include "agent/agent.hpp"
#include "failover/manual_checks.hpp"
#include "server/server_connection.hpp"

namespace pgcm::agent {
namespace {

bool is_leftover_slot(const std::string& slot, const config::Config& config) {
    for (const auto& node : config.nodes)
        if (slot_name(config.server.slot, node.name) == slot) return node.follows != config.local->str();
    // Of a removed node. With another prefix it cannot be told from the site's own slots.
    return config.server.slot.starts_with("pgcm_") && slot.starts_with("pgcm_");
}

}  // namespace

// Only after follow_check_after: a switchover, an election and a join create slots shortly before they use them.
std::vector<std::string> Agent::expire_leftover_slots(const View& view) {
    const auto before = std::exchange(slot_idle_since_, {});
    if (!failover_.has_come_through(view) || failover::paused(view, failover_.state())) return {};

    std::vector<std::string> expired;
    for (const auto& slot : view.local_node()->idle_slots) {
        if (!is_leftover_slot(slot, config_)) continue;
        const auto since = before.contains(slot) ? before.at(slot) : view.at;
        if (view.at >= since + config_.policy.follow_check_after)
            expired.push_back(slot);
        else
            slot_idle_since_[slot] = since;
    }
    return expired;
}

asio::awaitable<void> Agent::drop_slots(std::vector<std::string> slots) {
    server::ServerConnection local{io_.get_executor(), observer_.resolver(),
                                   config_.reach(*config_.find(*config_.local)), "the local server",
                                   config_.policy.probe_timeout};
    const auto text = fmt::format("drop the inactive replication slots {}", fmt::join(slots, ", "));
    const auto dropped = co_await server::drop_idle_slots(local, std::move(slots));
    if (dropped)
        around_.log.say(Level::info, "operation", text + "; " + *dropped);
    else
        around_.log.say(Level::warning, "operation", "could not " + text + ": " + dropped.error().what);
}

}  // namespace pgcm::agent
