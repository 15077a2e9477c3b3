#pragma once
// What would happen if a voter's host were lost now, by the present view. Pure. Where the outcome depends on which
// standby has the most WAL at that moment, the worst one counts.
#include "model/decision.hpp"
#include "model/failover_delay.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

struct LossOutlook {
    NodeName lost;                         // with all else on its host; empty for a site
    std::optional<NodeName> primary{};     // that commits afterwards; empty: writes may not resume without the operator
    std::optional<milliseconds> outage{};  // to expect; empty: no primary, or a timeout of minutes may have to end
    Reasons reasons{};                     // why there is no primary
    std::optional<Election> election{};    // if the primary is lost
    std::vector<FailoverDelay> delays{};   // which `outage` includes
};

// `lost` is a voter or a server of the view.
LossOutlook outlook_without(const NodeName& lost, const View& view, const Policy& policy);
// For each host with a reachable voter.
std::vector<LossOutlook> all_outlooks(const View& view, const Policy& policy);
// For each `site`. A witness is in none, unless it shares the host of a node.
std::map<std::string, LossOutlook> site_outlooks(const View& view, const Policy& policy);

// How many voters of a complete and healthy cluster may be lost together.
int configured_tolerance(const Policy& policy);
// How many more hosts may be lost now. `outlooks` are all_outlooks().
int present_tolerance(const std::vector<LossOutlook>& outlooks, const View& view, const Policy& policy);

// A strict cluster that waits for the lease may elect nobody after a second fault.
bool is_strict_without_promises(const View& view, const Policy& policy);
// The standbys that can confirm a commit, under the least favourable primary.
int confirming_standbys(const Policy& policy);
// From the loss of the primary's host until the next commit.
milliseconds expected_failover(const Policy& policy, bool by_promises, milliseconds round_trip);

// The session that holds its lock hangs, so the lock is neither renewed nor released.
bool is_vote_stuck(const Observation& voter, const Policy& policy);

}  // namespace pgcm::failover
