#include "postgres/witness_sync_record.hpp"

#include <fmt/format.h>

#include "postgres/lock_keys.hpp"
#include "postgres/protocol.hpp"
#include "postgres/session.hpp"

namespace pgcm::postgres {
namespace {

// The record is stored behind this, and counts only while it is the same. It changes when the server may have lost a
// commit: by a restore or a failover of its own, and without fsync by any restart.
constexpr std::string_view server_history =
    "(SELECT concat_ws('/', system_identifier, left(pg_walfile_name(pg_current_wal_lsn()), 8), "
    "CASE current_setting('fsync') WHEN 'off' THEN date_part('epoch', pg_postmaster_start_time())::int8 END) "
    "FROM pg_catalog.pg_control_system())";

std::uint32_t oid_of_record(std::string_view cluster) {
    return static_cast<std::uint32_t>(lock_keys(cluster).term_class);
}

// An object of another role is ignored, or any user of the database could forge the record.
std::string own_object(std::string_view cluster) {
    return fmt::format(
        "pg_catalog.pg_largeobject_metadata WHERE oid = '{}' AND pg_get_userbyid(lomowner) = current_user",
        oid_of_record(cluster));
}

// What follows the second blank is left of a longer version.
std::string present_record(std::string_view cluster) {
    return fmt::format(
        "coalesce((SELECT split_part(content, ' ', 2) FROM (SELECT encode(lo_get(oid), 'escape') FROM {} OFFSET 0) "
        "AS stored (content) WHERE split_part(content, ' ', 1) = {}), '')",
        own_object(cluster), server_history);
}

}  // namespace

std::string read_sync_record(std::string_view cluster) {
    return "SELECT " + present_record(cluster);
}

// It waits for the witness's own disk, and for no standby of that server.
std::string replace_sync_record(std::string_view cluster, const std::string& expected, const std::string& replacement) {
    return fmt::format(
        "BEGIN ISOLATION LEVEL READ COMMITTED READ WRITE; SET LOCAL synchronous_commit = local;"
        "SELECT pg_advisory_xact_lock{lock};"
        "SELECT lo_create({oid}) WHERE NOT EXISTS (SELECT FROM {own});"
        "SELECT lo_put({oid}, 0, convert_to({history} || ' ' || {replacement} || ' ', 'UTF8')) WHERE {present} = "
        "{expected}; COMMIT; SELECT {present}",
        fmt::arg("lock", lock_arguments(cluster, TurnLock::sync_record)), fmt::arg("oid", oid_of_record(cluster)),
        fmt::arg("own", own_object(cluster)), fmt::arg("history", server_history),
        fmt::arg("present", present_record(cluster)), fmt::arg("expected", Session::quote_literal(expected)),
        fmt::arg("replacement", Session::quote_literal(replacement)));
}

}  // namespace pgcm::postgres
