#pragma once
// What a cluster guarantees: what may fail, what can be lost, and how long a failover takes.
#include "failover/outlook.hpp"
#include "failover/site_lag.hpp"
#include "model/policy.hpp"
#include "model/view.hpp"
#include "output/document.hpp"
#include "output/table.hpp"

namespace pgcm::output {

struct Guarantee {
    int tolerated_failures = 0;                  // hosts
    bool lossless = false;                       // no failover loses an acknowledged commit
    std::optional<milliseconds> failover_after;  // the wait for a lost primary; empty: no automatic failover
    std::string text;
    std::vector<failover::LossOutlook> losses{};
    std::map<std::string, failover::LossOutlook> sites{};
    std::optional<milliseconds> outage{};  // to expect without the primary
    std::vector<FailoverDelay> delays{};   // which both times include
    std::vector<failover::SiteLag> passive_sites{};
};

// Of the configuration, once all nodes are up.
Guarantee guarantee_of(const Policy& policy, int major_version);
// Of the cluster as it is now.
Guarantee guarantee_of(const Policy& policy, const View& view);

std::string guarantee_text(const Guarantee& guarantee, const Style& style);
// That JSON object with the field guarantee: {tolerated_failures, lossless, failover_after_ms, text, losses, sites,
// delays, passive_sites}.
std::string with_guarantee(std::string_view document, const Guarantee& guarantee, Layout layout);

// For `pgcm elect --without`. The document is pgcm.election/1 with the field loss.
std::string outlook_text(const failover::LossOutlook& outlook, const Style& style);
std::string outlook_json(const failover::LossOutlook& outlook, Layout layout);

}  // namespace pgcm::output
