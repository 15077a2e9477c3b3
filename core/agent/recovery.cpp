#include "agent/recovery.hpp"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>

#include "agent/disk_writer.hpp"
#include "agent/local_node.hpp"
#include "agent/state_store.hpp"
#include "failover/membership/recovery.hpp"
#include "os/clock.hpp"
#include "os/files.hpp"
#include "os/lock.hpp"

namespace pgcm::agent {
namespace {

Result<void> store_membership(const config::Config& config, const config::Members& members) {
    return write_durably(config::members_path(config.state_dir), config::members_document(members, config.cluster));
}

Result<void> stop_dropped_server(const config::Config& config) {
    constexpr milliseconds timeout = 15s;  // shorter than the service's watchdog
    const SystemClock clock;
    asio::io_context io{1};
    postgres::Resolver resolver;
    LocalNode node{config, clock, false, {}};

    Result<void> stopped;
    asio::co_spawn(io, node.site(resolver).server.stop(server::StopMode::immediate, timeout),
                   [&](const std::exception_ptr& bug, Result<void> result) {
                       if (bug) std::rethrow_exception(bug);
                       stopped = std::move(result);
                       io.stop();
                   });
    io.run();
    return stopped;
}

}  // namespace

std::string recovery_lock_path(const std::string& state_dir) {
    return state_dir + "/recover.lock";
}

bool is_recovery_running(const std::string& state_dir) {
    const auto path = recovery_lock_path(state_dir);
    if (!exists(path).value_or(false)) return false;
    const auto lock = FileLock::take(path, "watch");
    return !lock && lock.error().code == ErrorCode::busy;
}

bool is_still_member(const config::Config& before, const config::Config& recovered) {
    const auto* node = recovered.find(*before.local);
    return node != nullptr && node->conninfo.addresses() == before.find(*before.local)->conninfo.addresses();
}

Result<void> store_recovery(const config::Config& config, const config::Members& members, const State& state) {
    const auto document = state_document(failover::state_after_recovery(state, members.edition), boot_id());
    if (auto stored = store_state(config.state_dir, document); !stored) return stored;
    return store_membership(config, members);
}

Result<void> stand_down(const config::Config& config, const config::Members& members) {
    // A standby is stopped too: it would serve stale reads, and vote for the other dropped hosts.
    if (config.server.managed)
        if (auto stopped = stop_dropped_server(config); !stopped) return stopped;
    return store_membership(config, members);
}

}  // namespace pgcm::agent
