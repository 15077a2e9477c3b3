#pragma once
// The order in which another site becomes the active one (PROTOCOL.md, "Sites"). It depends only on the membership, the
// primary and who is up, so the same plan continues an interrupted switch, and undoes one. Pure.
#include "model/view.hpp"

namespace pgcm::failover {

struct SiteStep {
    enum class Kind { activate, passivate, switchover };
    Kind kind{};
    NodeName member;  // of a switchover, the target
    bool operator==(const SiteStep&) const = default;
};

// It is a witness at a site without nodes, and votes whichever site is active.
bool is_shared(const SiteMember& member, const Policy& policy);
// A witness that answers, or a node that answers and has an agent.
bool is_up(const SiteMember& member, const View& view);

// While an adaptive primary is alone, an activation suspends failover until it is complete. So a switch waits for a
// standby whose agent runs. Returns which one does not stream yet; empty: none.
std::string returning_standby(const View& view, const Policy& policy);

// Why the site cannot become the active one; empty: it can. `accepts_losses`: although some of its members are down.
std::string against_site_switch(const std::string& site, const View& view, const Policy& policy, bool accepts_losses);

// Why that site is not the active one yet, with a primary that holds its lease and commits; empty: it is.
std::string against_active_site(const std::string& site, const View& view, const Policy& policy);

// The steps that are left until the primary and all voters are in `site`. Empty optional: no node there can take over.
// `preferred` is to be the primary.
std::optional<std::vector<SiteStep>> plan_site_switch(const std::string& site, const NodeName& primary,
                                                      const View& view, const Policy& policy,
                                                      const std::optional<NodeName>& preferred = {});

}  // namespace pgcm::failover
