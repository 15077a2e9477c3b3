#pragma once
// The agent's session as a superuser on its own server, by peer authentication. Its address comes from postmaster.pid
// and not from the membership, which pgcm's role could point at another server.
#include "config/config.hpp"
#include "postgres/session.hpp"

namespace pgcm::node {

// Its code is `failed` if the server rejected the statement, and `timeout` if the outcome is unknown.
Error statement_error(const postgres::Failure& failure);

class LocalSuperuser {
  public:
    LocalSuperuser(boost::asio::any_io_executor executor, const config::Config& config, postgres::Resolver& resolver)
        : config_(config), resolver_(resolver), session_(std::move(executor), resolver) {}

    // Connects if needed. Error: see statement_error().
    boost::asio::awaitable<Result<postgres::Table>> query(std::string sql);
    boost::asio::awaitable<Result<void>> test_login();
    void close() { session_.close(); }

  private:
    boost::asio::awaitable<Result<void>> log_in(postgres::Session& session);

    const config::Config& config_;
    postgres::Resolver& resolver_;
    postgres::Session session_;
};

}  // namespace pgcm::node
