#pragma once
// What applies here of Patroni 4's REST API, with its paths and in its words, so that load balancers and scripts that
// know Patroni need not learn anything. JSON on one line.
#include "http/published.hpp"

namespace pgcm::http {

// Of a health check 200 or 503, or 400 when ?lag= is no size; 0: the path is no health check. They and their parameters
// are in pgcm-serve(1). On a host without a node each of them is a no, but for /liveness.
int health_status(std::string_view path, std::string_view target, const LocalStatus& local_status);

// --- parameters of a request: the part of its target after the question mark

// The value of the first parameter of that name, decoded ("%41" is "A", "+" a space); empty text for one without "=".
// Nothing: there is no such parameter. `target` is a whole, well-formed target.
std::optional<std::string> parameter(std::string_view target, std::string_view name);

// "16777216", "10MB", "1.5 GB", "512kB": B, kB, MB, GB, TB in powers of 1024, whatever their case, also as KiB ... TiB.
// Nothing: no size, or one beyond 64 bits.
std::optional<std::uint64_t> parse_bytes(std::string_view text);

// --- documents

// The local node: state, role, server_version, xlog, timeline, database_system_identifier, replication, pause (only
// where it is true), patroni.
std::string patroni_json(const LocalStatus& local_status);
// The members with their roles, timelines and lags; pause, as above; scope.
std::string cluster_json(const LocalStatus& local_status);
// The keys of Patroni's dynamic configuration that have a counterpart; pause, as above.
std::string config_json(const LocalStatus& local_status);
// [[timeline, position where it ended, reason], ...] of the primary's timeline, oldest first.
std::string history_json(const LocalStatus& local_status);

}  // namespace pgcm::http
