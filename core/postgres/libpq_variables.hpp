#pragma once
// The environment variables that influence a connection.
#include <string>
#include <vector>

namespace pgcm::postgres {

// As the loaded version of libpq knows them.
std::vector<std::string> all_libpq_variables();

}  // namespace pgcm::postgres
