#pragma once
// One turn's decision for the local node. Pure: no clock, no socket, no file, no dice.

#include "model/decision.hpp"
#include "model/state.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

// The value of a rejoin for the only reason that the primary has no longer the WAL that the standby needs.
inline constexpr std::string_view wal_is_missing = "wal_missing";

// The value of a rejoin that a person asked for: all data is copied anew.
inline constexpr std::string_view asked_anew = "asked";

// The value of a rejoin whose source is a standby, because the cluster has no primary.
inline constexpr std::string_view from_standby = "from_standby";

// The value of a rejoin that discards what the node wrote as a second primary.
inline constexpr std::string_view lost_conflict = "conflict";

// The value of a follow() where both standbys have WAL of the same promotion, and the other one has no less.
inline constexpr std::string_view has_no_less = "has_no_less";

// The value of a follow() or a detach() of a standby that admits no login yet.
inline constexpr std::string_view before_login = "before_login";

// The sqlstate of a server that starts up or shuts down. That ends by itself, unlike a full server's rejections.
inline constexpr std::string_view cannot_connect_now = "57P03";

// The sqlstate ("admin_shutdown") of a local server that shuts down and waits until its clients have left: maybe for
// ever.
inline constexpr std::string_view waits_for_clients = "57P01";

// The sqlstate ("sqlclient_unable_to_establish_sqlconnection") of a local server that answers to open sessions only.
inline constexpr std::string_view login_unanswered = "08001";

// `state` is update_state() of this very view. Never fails: doubt yields no dangerous action, and a reason.
Decision decide(const View& view, const State& state, const Policy& policy);

// Whether the local standby can be stopped this very moment without taking the primary's majority.
bool spares_vote(const View& view, const State& state, const Policy& policy);

}  // namespace pgcm::failover
