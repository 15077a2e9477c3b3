#pragma once
// The agent's part of `pgcm settings`, `hba` and `upgrade`: does for a command with the admin key what pgcm's role must
// not be able to do, and applies the changes that this node missed.
#include "agent/admin/local_hba.hpp"
#include "agent/admin/secret_keeper.hpp"
#include "node/admin/channel.hpp"
#include "node/child_call.hpp"
#include "node/log.hpp"
#include "node/workers.hpp"

namespace pgcm::agent {

class AdminService {
  public:
    template <class T>
    using Task = boost::asio::awaitable<T>;

    // `session` is the caller's, in the database pgcm of the local server. The references outlive it.
    AdminService(const boost::asio::any_io_executor& executor, const config::Config& config,
                 postgres::Resolver& resolver, postgres::Session& session, SecretKeeper& secrets, const Clock& clock,
                 node::Log& log, node::WorkerLauncher* workers);

    // Restores pg_hba.conf if the previous agent ended during a change. Needs no running server.
    Task<void> recover();

    // The service shares the caller's periodic query, so that it adds no work to an idle agent.
    std::string with_status_columns(const std::string& sql) const;
    void read_status(const postgres::Table& result);
    // The files may have been replaced.
    void recheck() { retry_at_ = BootTime{}; }

    // Serves a command for about that long, and returns true. Without one, applies missed changes.
    Task<bool> serve(milliseconds duration);
    void disconnect();
    // For the agent's own statements.
    Task<Result<void>> run_as_superuser(std::string sql);

  private:
    struct Status {
        std::int64_t hba_version = 0, settings_version = 0;
        bool is_standby = false;
        bool operator==(const Status&) const = default;
    };

    Task<void> accept_client();
    Task<void> answer(std::string encrypted);
    Task<Result<void>> check_key_is_private();
    Task<Result<std::string>> execute(node::Fields request);
    Task<Result<std::string>> first_row(std::string sql);
    Task<std::string> test_logins(node::Fields nodes);
    Task<Result<std::string>> test_start(node::Fields changes);
    Task<void> catch_up();
    Task<Result<void>> apply_deferred_settings();
    void warn(std::string_view operation, const Error& error);

    const config::Config& config_;
    postgres::Resolver& resolver_;
    postgres::Session& session_;
    SecretKeeper& secrets_;
    const Clock& clock_;
    node::Log& log_;
    node::WorkerLauncher* workers_;  // may be null
    node::AdminChannel channel_;
    node::LocalSuperuser superuser_;
    LocalHba hba_;
    Status status_;
    std::optional<BootTime> retry_at_;  // of catch_up(); empty: there is nothing to do
    BootTime last_request_at_{};
    std::string key_, last_message_, last_warning_;
    bool client_waits_ = false;
};

}  // namespace pgcm::agent
