#include "node/damage.hpp"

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
        return exists(damage_marker(config)).map([](bool found) { return std::string{found ? "yes" : ""}; });
    };
    const auto marked = co_await call_in_child(config.server.run_as, look, disk_timeout);
    co_return !marked.value_or("").empty();
}

asio::awaitable<std::size_t> count_kept_copies(const config::Config& config) {
    const auto list = [&config] {
        return server::side_copy_names(server_files(config), server::suspect_copy).map(pack);
    };
    const auto names = co_await call_in_child(config.server.run_as, list, disk_timeout);
    co_return unpack(names.value_or("")).size();
}

}  // namespace

asio::awaitable<Result<void>> store_damage(const config::Config& config, bool is_damaged) {
    const auto store = [&] {
        const auto marker = damage_marker(config);
        return (is_damaged ? write_file(marker, "") : remove_file(marker)).map([] { return std::string{}; });
    };
    const auto stored = co_await call_in_child(config.server.run_as, store, disk_timeout);
    co_return stored.map([](const std::string&) {});
}

asio::awaitable<void> allow_for_damage(const config::Config& config, const View& view, server::RejoinRequest& request) {
    const bool is_source_damaged = failover::reports_damage(request.to, view);
    if (is_source_damaged) request.keeps_old_data = true;
    if (request.method == server::Method::automatic) {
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
