#pragma once
// The rules of a cluster with passive members (PROTOCOL.md, "Sites"): the cold start, and what becomes of the commits
// that a takeover has left behind. Without such members none of this has any effect. Pure.
#include "model/decision.hpp"
#include "model/state.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

// The value of a rejoin that fails as ErrorCode::parted, and changes nothing, if it would discard a commit.
inline constexpr std::string_view unless_it_has_commits = "unless it has commits";

void track_sites(State& state, const View& view, const Policy& policy);

// Another site, of whose nodes too few show that it has not taken over.
std::optional<std::string> site_in_doubt(const View& view, const Policy& policy);
// The local agent has evidence of its own that no other site has taken over.
bool knows_site_is_active(const View& view, const State& state, const Policy& policy);
// A site that may have taken over, while no agent in view knows better. No node may begin to lead meanwhile.
std::optional<std::string> awaited_site(const View& view, const State& state, const Policy& policy);

// A takeover after that membership version of which another agent tells: it has that membership, or promises no term
// before it.
std::optional<Edition> reported_takeover(Edition known, const View& view, const Policy& policy);

// Its last promotion is from before the takeover that has led to this primary.
bool predates_takeover(const Observation& node, const Observation& primary, const Policy& policy);
// It is such a standby, has no upstream, and its WAL is not known to be in the primary's history.
bool may_keep_lost_commits(const Observation& node, const View& view, const Policy& policy);

}  // namespace pgcm::failover
