#pragma once
// Connection strings in another driver's syntax. libpq takes "host=a;password=b" for one host name, which is then
// printed in messages.
#include "postgres/conninfo.hpp"

namespace pgcm::config {

// Error: usage, if a value looks like several parameters. The message does not contain the value.
Result<void> check_separators(const postgres::Conninfo& conninfo);

}  // namespace pgcm::config
