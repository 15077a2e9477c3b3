#pragma once
// The variables of libpq that prepare_process() removes from the environment.
#include <array>

namespace pgcm {

// They redirect a connection or change its session even if the connection string is complete. PostgreSQL's tools and
// the walreceiver of a server that pgcm starts would inherit them. The other variables of libpq only supply what a
// connection string omits, such as credentials and TLS settings.
inline constexpr std::array ignored_libpq_variables = {"PGAPPNAME", "PGCLIENTENCODING",     "PGDATESTYLE",
                                                       "PGGEQO",    "PGHOSTADDR",           "PGLOADBALANCEHOSTS",
                                                       "PGOPTIONS", "PGTARGETSESSIONATTRS", "PGTZ"};

}  // namespace pgcm
