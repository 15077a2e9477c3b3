#include "node/damage.hpp"

#include <algorithm>

#include "failover/soundness.hpp"
#include "failover/standby_repair.hpp"
#include "node/child_call.hpp"
#include "node/local_node.hpp"
#include "os/files.hpp"
#include "server/data_directory/clone_directory.hpp"
#include "server/data_directory/used_places.hpp"

namespace pgcm::node {
namespace {

constexpr milliseconds disk_timeout = 5s;

std::string damage_marker(const config::Config& config) {
    return config.state_dir + "/server/damaged";
}

asio::awaitable<bool> is_marked_damaged(const config::Config& config) {
    const auto look = [&config] {
        return exists(damage_marker(config)).transform([](bool found) { return std::string{found ? "yes" : ""}; });
    };
    const auto marked = co_await call_in_child(config.server.run_as, look, disk_timeout);
    co_return !marked.value_or("").empty();
}

asio::awaitable<std::size_t> count_kept_copies(const config::Config& config) {
    const auto list = [&config] {
        return server::side_copy_names(server_files(config), server::suspect_copy).transform(pack);
    };
    const auto names = co_await call_in_child(config.server.run_as, list, disk_timeout);
    co_return unpack(names.value_or("")).size();
}

// No promotion has parted the two, and the standby's slot should have kept the WAL that it needs. So the primary may
// have been set back, as to a snapshot, and only its standbys have the commits since.
bool may_have_gone_back(const Observation& primary, const Observation& standby, const config::Config& config) {
    const bool is_one_history = standby.timeline == primary.timeline && standby.mark == primary.mark;
    if (!accepts_as(Role::standby, standby) || !is_one_history || !primary.inventory) return false;

    const auto own_slot = slot_name(config.server.slot, standby.node);
    return std::ranges::any_of(primary.inventory->slots.value_or(std::vector<Slot>{}), [&](const Slot& slot) {
        const bool retains = slot.restart_lsn && slot.wal_status != "lost" && slot.wal_status != "unreserved";
        return slot.name == own_slot && retains && slot.restart_lsn <= position(standby);
    });
}

}  // namespace

asio::awaitable<Result<void>> store_damage(const config::Config& config, bool is_damaged) {
    const auto store = [&] {
        const auto marker = damage_marker(config);
        return (is_damaged ? write_file(marker, "") : remove_file(marker)).transform([] { return std::string{}; });
    };
    const auto stored = co_await call_in_child(config.server.run_as, store, disk_timeout);
    co_return stored.transform([](const std::string&) {});
}

asio::awaitable<void> allow_for_damage(const config::Config& config, const View& view, server::RejoinRequest& request,
                                       bool is_diverged) {
    const bool is_source_damaged = failover::reports_damage(request.to, view);
    if (is_source_damaged) request.keeps_old_data = true;
    if (request.method == server::Method::automatic) {
        const auto *source = view.find(request.to), *local = view.local_node();
        if (is_diverged && source != nullptr && local != nullptr && may_have_gone_back(*source, *local, config))
            request.keeps_old_data = true;
        const bool is_damaged = co_await is_marked_damaged(config);
        // The fault may have come from the primary, unless another standby works.
        if (is_damaged && !failover::has_current_standby(view, config.policy)) request.keeps_old_data = true;
        // A rewind would keep the damage of this node, or remove what the source has lost.
        if ((is_damaged || is_source_damaged) && config.server.methods != std::vector{RejoinMethod::rewind})
            request.method = server::Method::clone;
    }
    if (request.keeps_old_data) request.kept_copies = co_await count_kept_copies(config);
}

}  // namespace pgcm::node
