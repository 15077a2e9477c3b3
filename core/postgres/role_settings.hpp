#pragma once
// What the whole cluster must know, as settings of pgcm's own role: their texts, and the statements that keep them.
// Requests are JSON, with times as `_ms` since 1970, in UTC.

#include "model/lease.hpp"
#include "model/request.hpp"
#include "postgres/protocol.hpp"

namespace pgcm::postgres {

// "<id>/<timeline>/<lsn>/<term>". `at`: where the promotion was asked for; for people who read the catalog.
std::string mark_text(const PromotionMark& mark, Lsn at);
std::string pause_text(const Pause& pause);
std::string switchover_text(const SwitchoverRequest& request);
std::string rebuild_text(const RebuildRequest& request);
// The inverse; what is no such text is nothing. The term of a mark may be absent.
std::optional<PromotionMark> parse_mark(std::string_view text);
std::optional<Pause> parse_pause(std::string_view text);
std::optional<SwitchoverRequest> parse_switchover(std::string_view text);
std::optional<RebuildRequest> parse_rebuild(std::string_view text);
// What an agent leaves in the place of a request for a restart that it declines. It is no request to any release.
std::string declined_text(const Error& error);
std::optional<Error> parse_declined(std::string_view text);
// Nothing for an operation that has ended.
std::optional<PlannedSummary> parse_planned(std::string_view text);
// The same for a document whose keys may be in any order.
std::optional<PlannedSummary> summarize_operation(std::string_view text);

// For a session of pgcm's role, on the primary. An empty text removes the setting. The statement waits for no standby,
// which may not be there.
std::string keep_setting(std::string_view setting, std::string_view text);
// Wakes the agents that listen, so that they read the settings before their next probe is due. Send it as a query of
// its own and ignore its failure: all NOTIFYs of a server share one lock, which an application's commit holds for as
// long as it waits for a standby.
std::string notify_sql();
std::string listen_sql();
// One row, one column: the setting's text; no row where it is not set.
std::string read_setting(std::string_view setting);

}  // namespace pgcm::postgres
