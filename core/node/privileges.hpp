#pragma once
// The comment on the schema pgcm names the release that has last updated the grants and that schema.
#include <string>

#include "model/error.hpp"
#include "model/version.hpp"

namespace pgcm::node {

inline std::string record_privileges_sql() {
    return "COMMENT ON SCHEMA pgcm IS 'pgcm " + std::string{release_version()} + "';";
}

// An agent that was downgraded leaves those of a later release alone.
inline std::string privileges_are_outdated_sql() {
    return R"(SELECT coalesce(string_to_array(substring(obj_description('pgcm'::regnamespace, 'pg_namespace'),
        '^pgcm (\d{1,6}\.\d{1,6}\.\d{1,6})$'), '.')::int[], '{}') < string_to_array(')" +
           std::string{release_version()} + "', '.')::int[] OR to_regclass('pgcm.changes') IS NULL";
}

struct HostServer;
// Creates the missing roles, grants and tables, and records the release. Sets no password. For a primary on which
// find_superuser() has succeeded.
Result<void> update_privileges(const HostServer& server);

}  // namespace pgcm::node
