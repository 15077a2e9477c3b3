#pragma once
// The first statement of every SQL session that pgcm opens, through libpq or through psql.
#include <string_view>

namespace pgcm::postgres {

// Clears search_path. Otherwise any role that may create objects in schema public could add a function or operator
// that matches one of our calls better than the built-in one, and it would run with our privileges (CVE-2018-1058).
// It is one statement because replication sessions accepted no more before 14.2, 13.6 and 12.10. It returns one row,
// which starts with the backend's pid.
inline constexpr std::string_view session_setup =
    "SELECT pg_catalog.pg_backend_pid(), pg_catalog.set_config('search_path', '', false)";

}  // namespace pgcm::postgres
