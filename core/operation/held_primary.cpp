#include "operation/held_primary.hpp"

#include "failover/membership/members.hpp"
#include "model/sync_set.hpp"
#include "node/state_store.hpp"
#include "os/clock.hpp"
#include "server/data_directory/data_directory.hpp"

namespace pgcm::operation {

bool can_commit(const Observation& primary) {
    if (!accepts_as(Role::primary, primary)) return false;
    const auto names = read_sync_names(primary.synchronous_standby_names.value_or(""));
    const auto confirms = [](const Replica& one) { return one.sync_state == "sync" || one.sync_state == "quorum"; };
    return !names || std::ranges::count_if(primary.replicas.value_or(std::vector<Replica>{}), confirms) >= names->count;
}

Result<void> write_first_lease(const config::Config& config, View view, Term term) {
    const auto postmaster = server::read_postmaster_file(config.server.data_dir);
    if (!postmaster || !*postmaster) return {};
    view.host.emplace().postmaster_pid = (*postmaster)->pid;

    auto lease = failover::initial_lease(view, State{}, config.policy);
    if (!lease) return {};
    lease->term = std::max(lease->term, term + 1);
    return node::store_lease_file(config.state_dir, node::lease_document({*lease}, boot_id()));
}

}  // namespace pgcm::operation
