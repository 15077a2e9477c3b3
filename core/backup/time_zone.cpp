#include "backup/time_zone.hpp"

#include <fmt/format.h>

#include <boost/algorithm/string/case_conv.hpp>

#include "node/sql.hpp"
#include "operation/blocking_cluster.hpp"

namespace pgcm::backup {
namespace {

// A cast would read the abbreviation by timezone_abbreviations, where IST is Israel's even on a server in India.
constexpr std::string_view moments_sql = R"(
SELECT pg_catalog.to_char(t AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"')
  FROM pg_catalog.generate_series(timestamptz {0} - interval '15h', timestamptz {0} + interval '15h', '15min') t
  WHERE t::timestamp = timestamp {0} AND ({2} OR pg_catalog.upper(pg_catalog.to_char(t, 'TZ')) = pg_catalog.upper({1})))";

}  // namespace

std::optional<WallTime> moment_by_abbreviation(WallTime local, const std::string& zone) {
    static const std::map<std::string, int> minutes_east{
        {"ACDT", 630}, {"ACST", 570}, {"ADT", -180}, {"AEDT", 660}, {"AEST", 600}, {"AKDT", -480}, {"AKST", -540},
        {"AST", -240}, {"AWST", 480}, {"BST", 60},   {"CAT", 120},  {"CEST", 120}, {"CET", 60},    {"CHST", 600},
        {"EAT", 180},  {"EDT", -240}, {"EEST", 180}, {"EET", 120},  {"EST", -300}, {"HDT", -540},  {"HKT", 480},
        {"HST", -600}, {"IDT", 180},  {"JST", 540},  {"KST", 540},  {"MDT", -360}, {"MSK", 180},   {"MST", -420},
        {"NDT", -150}, {"NST", -210}, {"NZDT", 780}, {"NZST", 720}, {"PDT", -420}, {"PKT", 300},   {"SAST", 120},
        {"SST", -660}, {"WAT", 60},   {"WEST", 60},  {"WET", 0},    {"WIB", 420},  {"WIT", 540},   {"WITA", 480}};
    const auto found = minutes_east.find(boost::to_upper_copy(zone));
    if (found == minutes_east.end()) return std::nullopt;
    return local - std::chrono::minutes{found->second};
}

std::optional<WallTime> moment_by_server(const config::Config& config, WallTime local, const std::string& zone) {
    operation::BlockingCluster cluster{config};
    cluster.probe();
    const auto primary = cluster.primary();
    if (!primary) return std::nullopt;
    const bool is_full_name = zone.contains('/');
    const auto name = is_full_name ? node::literal(zone) : "pg_catalog.current_setting('log_timezone')";
    if (!cluster.query(*primary, "SELECT pg_catalog.set_config('TimeZone', " + name + ", false)")) return std::nullopt;

    const auto moments = cluster.query(
        *primary, fmt::format(moments_sql, node::literal(format_time(local)), node::literal(zone), is_full_name));
    if (!moments || moments->rows.size() != 1) return std::nullopt;
    return parse_time(moments->single().value_or(""));
}

}  // namespace pgcm::backup
