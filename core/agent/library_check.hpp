#pragma once
// Compares the collations and extension libraries of this host with what the catalogs expect.
#include "config/config.hpp"
#include "postgres/resolver.hpp"

namespace pgcm::agent {

// What differs, with the indexes to rebuild; empty: nothing. Error: the local server did not answer.
boost::asio::awaitable<Result<std::string>> check_libraries(const config::Config& config, postgres::Resolver& resolver);

}  // namespace pgcm::agent
