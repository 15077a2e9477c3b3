#include "commands/rotate.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <list>

#include "commands/commands.hpp"
#include "commands/routes/host_key.hpp"
#include "failover/membership/change_checks.hpp"
#include "model/agent_status.hpp"
#include "monitor/observer.hpp"
#include "node/admin/key.hpp"
#include "node/cipher.hpp"
#include "node/rotation.hpp"
#include "operation/admin_client.hpp"
#include "operation/preconditions.hpp"
#include "os/blocking.hpp"
#include "postgres/password.hpp"

namespace pgcm::commands {
namespace {

// For the standbys to replay the change, and for the agents to sign with the new key.
constexpr milliseconds rotation_settle_timeout = 15s;

class RotateCommand {
  public:
    RotateCommand(const config::Config& config, const RotateRequest& request, std::string key, asio::io_context& io)
        : config_(config),
          request_(request),
          key_(std::move(key)),
          io_(io),
          observer_(io.get_executor(), config, clock_),
          report_{"rotate", request.dry_run, {}} {}

    asio::awaitable<Result<OperationReport>> run() {
        co_await observer_.look(false);
        auto done = find_nodes(observer_.view());
        if (done) done = co_await connect();
        if (done) done = co_await order_all(postgres::AdminRequest::rotation_check);
        if (done) done = co_await check_no_lost_hosts();
        if (done) done = co_await choose_secrets();
        if (done && request_.agree && !request_.dry_run) done = request_.agree(plan_text());
        if (done) done = co_await connect();  // the agents do not wait long for the operator's answer

        if (done) done = co_await step("distribute", "give the agents the new secrets", [&] { return distribute(); });
        if (done)
            done =
                co_await step("passwords", "change the passwords of pgcm and replicator", [&] { return activate(); });
        if (done) done = co_await finish();
        if (!done) co_return fail(done.error());
        co_return report_;
    }

  private:
    operation::AdminClient& primary() { return agents_.front(); }

    static auto failed_on(const operation::AdminClient& client, const Error& error) {
        return operation::failed_to("rotate the secrets on " + client.node().str(), error);
    }

    Result<void> find_nodes(const View& view) {
        const auto serving = operation::require_primary(view);
        if (!serving) return fail(serving.error());
        if (const auto outdated = failover::outdated_agent(view, failover::protocol_with_adaptive); !outdated.empty())
            return fail(ErrorCode::refused, outdated, "install the same version on all hosts");

        for (const auto* node : view.servers()) {
            if (node == *serving)
                agents_.emplace_front(io_.get_executor(), observer_.resolver(), config_, node->node);
            else if (accepts_as(Role::standby, *node) && !status_messages(node->node, view).empty())
                agents_.emplace_back(io_.get_executor(), observer_.resolver(), config_, node->node);
            else
                unavailable_ += (unavailable_.empty() ? "" : ", ") + node->node.str();
        }
        return {};
    }

    asio::awaitable<Result<void>> connect() { return operation::connect_all(agents_, "rotate the secrets"); }

    asio::awaitable<Result<void>> order_all(postgres::AdminRequest request) {
        for (auto& client : agents_)
            if (auto done = co_await client.order(request); !done) co_return failed_on(client, done.error());
        co_return Result<void>{};
    }

    // The hosts that `pgcm recover` has dropped learn of that by a login. Without it, they may elect a second primary.
    asio::awaitable<Result<void>> check_no_lost_hosts() {
        std::string sql = "SELECT to_regclass('pgcm.client_addresses')";
        auto found = co_await primary().query(std::move(sql));
        sql =
            "SELECT string_agg(DISTINCT substring(node FROM '^lost-host[.](.*)'), ', ') FROM pgcm.client_addresses"
            " WHERE expires_at = 'infinity'";
        if (found && found->single()) found = co_await primary().query(std::move(sql));
        if (!found) co_return failed_on(primary(), found.error());
        const auto lost = found->single();
        if (!lost) co_return Result<void>{};
        co_return fail(ErrorCode::refused,
                       fmt::format("if the hosts that `pgcm recover` has dropped ({}) returned after a rotation, they "
                                   "could start a second primary",
                                   *lost),
                       "once they cannot start again, run in the primary's database pgcm: DELETE FROM "
                       "pgcm.client_addresses WHERE expires_at = 'infinity';");
    }

    // Empty: there is no such table, or it has no row.
    asio::awaitable<Result<std::optional<std::string>>> read_sealed(std::string table) {
        const auto found = co_await primary().query(fmt::format("SELECT to_regclass('{}')", table));
        if (!found) co_return failed_on(primary(), found.error());
        if (!found->single()) co_return std::nullopt;

        const auto sealed = co_await primary().query("SELECT sealed FROM " + table);
        if (!sealed) co_return failed_on(primary(), sealed.error());
        co_return sealed->single();
    }

    asio::awaitable<Result<void>> choose_secrets() {
        // The agent may end the last rotation by this.
        if (!request_.dry_run)
            if (auto asked = co_await ask_for_stragglers(); !asked) co_return asked;
        std::string table = "pgcm.rotation";
        const auto sealed = co_await read_sealed(std::move(table));
        if (!sealed) co_return fail(sealed.error());

        is_stored_ = sealed->has_value();
        const auto next = is_stored_ ? node::unseal_secrets(**sealed, key_) : node::random_secrets();
        if (!next)
            co_return fail(ErrorCode::refused,
                           "the last rotation is not complete" + (stragglers_.empty() ? "" : ": " + stragglers_text()),
                           "bring back or remove such a node or witness, and write a pooler's auth file again");
        next_ = *next;

        auto hosts = co_await read_host_keys(primary(), key_);
        if (!hosts) co_return failed_on(primary(), hosts.error());
        hosts_ = std::move(*hosts);
        co_return Result<void>{};
    }

    std::string plan_text() const {
        std::string text =
            "The roles pgcm and replicator will get new passwords, and the cluster a new admin key. Failover stays "
            "on.\n"
            "Others that log in with these roles, such as a monitoring host, are disconnected and will need the new "
            "password.";
        for (const auto& host : hosts_) text += "\nThe host with the role " + host.role + " fetches it by itself.";
        if (!unavailable_.empty())
            text += "\nUnavailable nodes fetch them when they return with pgcm 0.2.0 or later: " + unavailable_ + ".";
        return text;
    }

    asio::awaitable<Result<void>> run_on_primary(std::string sql) {
        std::string settings{node::secret_session_sql};
        auto done = co_await primary().query(std::move(settings));
        if (done) done = co_await primary().query(std::move(sql));
        if (done) co_return Result<void>{};
        done.error().hint = "run pgcm rotate again";
        co_return failed_on(primary(), done.error());
    }

    asio::awaitable<Result<void>> distribute() {
        if (!is_stored_) {
            const auto sql = node::begin_rotation_sql(next_, key_);
            if (!sql) co_return fail(sql.error());
            if (auto stored = co_await run_on_primary(*sql); !stored) co_return stored;
        }
        co_return co_await order_all(postgres::AdminRequest::rotation_prepare);
    }

    // One transaction. An invitation holds the previous secrets.
    asio::awaitable<Result<void>> activate() {
        std::string sql = "DELETE FROM pgcm.invitation;";
        for (const auto& login : next_.passwords) {
            const auto verifier = postgres::scram_verifier_for_random(login.second);
            if (!verifier) co_return fail(verifier.error());
            sql += fmt::format("ALTER ROLE {} PASSWORD '{}';", login.first, *verifier);
        }

        for (const auto& host : hosts_) sql += share_password_sql(host, next_.own_password(), next_.admin_key);

        std::string table = "pgcm.backup";
        const auto backup = co_await read_sealed(std::move(table));
        if (!backup) co_return fail(backup.error());
        if (const auto settings = node::decrypt(node::backup_settings_purpose, key_, backup->value_or("")))
            sql += fmt::format("UPDATE pgcm.backup SET sealed = '{}';",
                               node::encrypt(node::backup_settings_purpose, next_.admin_key, *settings));
        co_return co_await run_on_primary(std::move(sql));
    }

    asio::awaitable<Result<void>> finish() {
        server::StepRunner step{report_, request_.progress, "switch", "make the agents use the new secrets"};
        if (!step.begin()) co_return Result<void>{};

        // An agent that misses this order switches by itself.
        for (auto& client : agents_) (void)co_await client.order(postgres::AdminRequest::rotation_follow);
        auto done = co_await ask_for_stragglers();
        for (const auto deadline = clock_.now() + rotation_settle_timeout;
             done && expects_progress() && clock_.now() < deadline;) {
            co_await server::pause_for(250ms);
            done = co_await ask_for_stragglers();
        }
        if (!stragglers_.empty())
            co_return step.end(done, "the agents keep the previous ones for now: " + stragglers_text());

        for (auto& client : agents_) (void)co_await client.order(postgres::AdminRequest::rotation_follow);
        co_return step.end(done, "nobody accepts the previous ones");
    }

    asio::awaitable<Result<void>> ask_for_stragglers() {
        node::Fields request;
        const auto fields = co_await primary().call(postgres::AdminRequest::rotation_follow, std::move(request));
        if (!fields) co_return failed_on(primary(), fields.error());
        stragglers_.clear();
        for (std::size_t i = 0; i + 1 < fields->size(); i += 2) stragglers_[fields->at(i)] = fields->at(i + 1);
        co_return Result<void>{};
    }

    bool expects_progress() const {
        const auto is_behind = [&](const config::Pooler& pooler) { return stragglers_.contains(pooler.name.str()); };
        if (!hosts_.empty() && std::ranges::any_of(config_.poolers, is_behind)) return true;
        return std::ranges::any_of(agents_, [&](const operation::AdminClient& client) {
            return stragglers_.contains(client.node().str()) && config_.find(client.node())->delay == 0ms;
        });
    }

    std::string stragglers_text() const {
        std::string text;
        for (const auto& [name, reason] : stragglers_) text += (text.empty() ? "" : "; ") + name + " " + reason;
        return text;
    }

    template <class Work>
    asio::awaitable<Result<void>> step(std::string name, std::string what, Work work) {
        return server::run_step(report_, request_.progress, std::move(name), std::move(what), std::move(work));
    }

    const config::Config& config_;
    const RotateRequest& request_;
    const std::string key_;  // the previous one
    asio::io_context& io_;
    SystemClock clock_;
    monitor::Observer observer_;
    OperationReport report_;
    std::list<operation::AdminClient> agents_;  // the primary's is the first
    std::string unavailable_;
    node::Secrets next_;
    std::vector<HostKey> hosts_;
    bool is_stored_ = false;
    std::map<std::string, std::string> stragglers_;  // why each still has the previous secrets
};

}  // namespace

Result<OperationReport> rotate_secrets(const config::Config& config, const RotateRequest& request) {
    auto key = node::read_admin_key(config.state_dir);
    if (!key) return fail(key.error());
    asio::io_context io{1};
    RotateCommand command(config, request, std::move(*key), io);
    return block_on(io, command.run());
}

}  // namespace pgcm::commands
