#pragma once
// Looks for tables and indexes whose file is gone. Nothing else notices that on a standby, and after its promotion a
// rewind would remove the file from the other nodes too.
#include "config/config.hpp"
#include "postgres/resolver.hpp"

namespace pgcm::agent {

// One of them, in words; empty: none. It may have been dropped a moment ago. Error: the check could not be made.
boost::asio::awaitable<Result<std::string>> find_missing_relation(const config::Config& config,
                                                                  postgres::Resolver& resolver);

}  // namespace pgcm::agent
