#pragma once
// What is asked of a server, by its version, and how the answer becomes facts. failover/FACTS.md has what differs
// between versions.
#include <nlohmann/json_fwd.hpp>

#include "model/observation.hpp"
#include "postgres/lock_keys.hpp"

namespace pgcm::monitor {

// The advisory lock that is the vote of a server (PROTOCOL.md, "The lease is PostgreSQL's own lock").
struct LeaseLock {
    postgres::LockKeys keys;
    std::vector<NodeName> nodes;  // whose agents may hold it
};

// What a server answers the same way until its configuration is loaded anew, or the role's rights change.
struct ServerSettings {
    std::string loaded;  // when the configuration was loaded, as the server prints it
    std::string server;  // system identifier and the microsecond in which its postmaster started; empty: not known
    std::string role, database;               // oids of ours, as numbers
    std::optional<std::int64_t> connections;  // for ordinary roles
    bool nears_wraparound = false;            // the inventory has the details
    bool reads_stats = false;
    bool reads_hba = false;
    bool reads_files = false;
    std::string archive_mode = "off";  // also if the role may not see what is to be archived
    Observation seen;                  // the fields that are settings, and what is `missing` of them
};
// One statement, one row, one JSON object. Reads only; needs no grant, but says which ones would show more.
std::string settings_sql(bool witness);
// Error: the answer is not what the statement should give.
Result<ServerSettings> read_settings(std::string_view json);

// A server keeps the sessions of a host that lost power until TCP gives up. An agent whose session has been silent for
// this long, or for three probes if that is longer, counts as absent.
inline constexpr milliseconds shortest_agent_expiry = 10s;

// All else that every turn needs: a single statement whose row has ServerSettings::loaded, a JSON object and the
// server's execution time in ms. With a lock, also the vote. Works on 12 to 18 and on hot standbys.
std::string status_sql(const std::optional<LeaseLock>& lock = {}, milliseconds agent_expiry = shortest_agent_expiry);
// Whether a replication session can be asked so: with several statements, and comments (FACTS.md 10).
bool replication_takes_status(int server_version);
// Of a witness only that it lives, and its vote: it holds nothing of the cluster.
std::string witness_sql(const std::optional<LeaseLock>& lock);
// Fill the facts of the node from the JSON object. `wall` is our clock in the middle of the round trip. Error:
// likewise.
Result<void> read_status(std::string_view json, const ServerSettings& settings, WallTime wall, Observation& node,
                         const std::optional<LeaseLock>& lock = {});
Result<void> read_witness(std::string_view json, const ServerSettings& settings, WallTime wall, Observation& witness,
                          const std::optional<LeaseLock>& lock);

// Who holds the lock, by the JSON object of either statement. A session of another role, or without the name of a
// node's agent, is a stranger's.
Vote read_vote(const nlohmann::json& row, const ServerSettings& settings, const LeaseLock& lock);

// The costly figures: sizes, pg_wal, slots.
// To measure it, the server looks at each file.
enum class DatabaseSize { omitted, measured };
std::string inventory_sql(int server_version, DatabaseSize size = DatabaseSize::measured);
Result<Inventory> read_inventory(std::string_view json, BootTime now);

// Whether anything differs that a rule may turn on; figures that move all the time are left out.
bool shows_news(const Observation& before, const Observation& after);

}  // namespace pgcm::monitor
