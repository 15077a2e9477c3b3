#include "node/recovery.hpp"

#include "failover/membership/recovery.hpp"
#include "node/disk_writer.hpp"
#include "node/local_node.hpp"
#include "node/state_store.hpp"
#include "os/blocking.hpp"
#include "os/clock.hpp"

namespace pgcm::node {
namespace {

Result<void> store_membership(const config::Config& config, const config::Membership& members) {
    return write_durably(config::members_path(config.state_dir), config::members_document(members, config.cluster));
}

Result<void> stop_dropped_server(const config::Config& config) {
    constexpr milliseconds timeout = 15s;  // shorter than the service's watchdog
    const SystemClock clock;
    postgres::Resolver resolver;
    LocalNode node{config, clock, false, {}};

    return block_on(node.site(resolver).server.stop(server::StopMode::immediate, timeout));
}

}  // namespace

bool is_still_member(const config::Config& before, const config::Config& recovered) {
    const auto* node = recovered.find(*before.local);
    return node != nullptr && node->conninfo.addresses() == before.find(*before.local)->conninfo.addresses();
}

Result<void> store_recovery(const config::Config& config, const config::Membership& members, const State& state) {
    const auto document = state_document(failover::state_after_recovery(state, members.edition), boot_id());
    if (auto stored = store_state(config.state_dir, document); !stored) return stored;
    return store_membership(config, members);
}

Result<void> stand_down(const config::Config& config, const config::Membership& members) {
    // A standby is stopped too: it would serve stale reads, and vote for the other dropped hosts.
    if (config.server.managed)
        if (auto stopped = stop_dropped_server(config); !stopped) return stopped;
    return store_membership(config, members);
}

}  // namespace pgcm::node
