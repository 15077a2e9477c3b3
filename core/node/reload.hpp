#pragma once
// Reloads a server's configuration files, and waits until every new login sees the result.
#include "postgres/session.hpp"

namespace pgcm::node {

// `called` names the server in errors.
boost::asio::awaitable<Result<void>> reload_and_wait(postgres::Session& session, std::string called,
                                                     milliseconds timeout);

}  // namespace pgcm::node
