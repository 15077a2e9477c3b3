#pragma once
// What the loss of the active site would cost, and the alerts of a cluster with passive members. Pure.
#include "model/alert.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

// What the primary has, and the best node of a passive site lacks. An empty figure is not known.
struct SiteLag {
    std::string site;
    bool streams = false;  // some node there answers, and receives WAL from the primary
    std::optional<std::uint64_t> bytes{};
    std::optional<milliseconds> time{};
    bool operator==(const SiteLag&) const = default;
};

// For each site with a passive node, but the primary's. None without exactly one primary.
std::vector<SiteLag> site_lags(const View& view, const Policy& policy);
Alerts assess_sites(const View& view, const Policy& policy, std::uint64_t most_lag_bytes);
// There is no primary, and no agent of an active node has evidence against a takeover. Its first fact is the site.
std::optional<Alert> awaited_site_alert(View view, const Policy& policy);

// When an agent that has no primary in view last saw one.
struct LastContact {
    WallTime at;
    std::int64_t logical_slots = 0;  // that the primary had then
};
std::optional<LastContact> last_contact(const NodeName& node, const View& view);

// A single view cannot show since when a silent site lacks WAL. So each agent keeps measuring, and publishes that.
class SiteLagMeter {
  public:
    void observe(const View& view, const Policy& policy);
    std::string with_report(std::string status_message) const;

  private:
    struct Sample {
        Lsn written;
        WallTime at;
    };
    std::optional<Sample> awaited_;           // the next position that the passive sites are to reach
    std::optional<WallTime> complete_until_;  // they have all commits from before
    std::optional<LastContact> contact_;
    bool is_behind_ = false;
    bool has_primary_ = false;
};

}  // namespace pgcm::failover
