#include "commands/hba.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <list>
#include <map>

#include "commands/commands.hpp"
#include "monitor/observer.hpp"
#include "node/admin/key.hpp"
#include "node/cipher.hpp"
#include "operation/admin_client.hpp"
#include "operation/preconditions.hpp"
#include "os/blocking.hpp"
#include "server/server_connection.hpp"

namespace pgcm::commands {
namespace {

asio::awaitable<Result<std::vector<HbaLine>>> read_hba_lines(server::ServerConnection& server) {
    constexpr std::string_view no_database = "3D000", no_schema = "3F000", no_function = "42883";
    const auto text = co_await server.ask("SELECT encode(pgcm.hba_text(), 'hex')");
    if (text) co_return hba_lines(node::from_hex(text->single().value_or("")).value_or(""));

    auto error = postgres::to_error(text.error(), "could not read pg_hba.conf on " + server.called());
    const auto& state = text.error().sqlstate;
    if (state == no_database || state == no_schema || state == no_function) error.hint = node::admin_key_hint;
    co_return fail(std::move(error));
}

class HbaCommand {
  public:
    HbaCommand(const config::Config& config, const HbaRequest& request, asio::io_context& io)
        : config_(config), request_(request), io_(io), observer_(io.get_executor(), config, clock_) {}

    asio::awaitable<Result<OperationReport>> run() {
        const auto edit = checked_hba_edit(request_.edit);
        if (!edit) co_return fail(edit.error());
        report_ = {edit->removes ? "hba remove" : "hba add", request_.dry_run, {}};

        co_await observer_.look(false);
        auto done = find_nodes(observer_.view());
        if (done) done = co_await connect();
        if (done) done = co_await plan(*edit);
        if (done && request_.agree && !request_.dry_run) done = request_.agree(plan_text());
        if (done) done = co_await connect();  // the agents do not wait long for the operator's answer
        if (done) done = co_await apply();
        if (!done) co_return fail(done.error());
        co_return report_;
    }

  private:
    operation::AdminClient& primary() { return agents_.front(); }

    static auto failed_on(const operation::AdminClient& client, const Error& error) {
        return operation::failed_to("change pg_hba.conf on " + client.node().str(), error);
    }

    Result<void> find_nodes(const View& view) {
        const auto serving = primaries(view, cluster_system(view));
        if (serving.size() > 1) return operation::many_primaries();
        if (serving.empty()) return operation::no_primary(view);

        for (const auto* node : view.servers()) {
            if (node == serving.front())
                agents_.emplace_front(io_.get_executor(), observer_.resolver(), config_, node->node);
            else if (accepts_as(Role::standby, *node))
                agents_.emplace_back(io_.get_executor(), observer_.resolver(), config_, node->node);
            else
                unavailable_ += (unavailable_.empty() ? "" : ", ") + node->node.str();
        }
        return {};
    }

    asio::awaitable<Result<void>> connect() { return operation::connect_all(agents_, "change pg_hba.conf"); }

    asio::awaitable<Result<void>> plan(const HbaEdit& edit) {
        // Recovers entries whose commit was lost. A failure must not prevent the removal of the entry that causes it.
        if (!request_.dry_run) (void)co_await primary().order(postgres::AdminRequest::hba_catch_up);
        const auto stored = co_await primary().query("SELECT max(version), max(entries) FROM pgcm.hba");
        if (!stored) co_return failed_on(primary(), stored.error());
        version_ = stored->single().value_or("0");

        auto edited = apply_hba_edit(stored->rows.at(0).at(1).value_or(""), edit);
        if (!edited) co_return fail(edited.error());
        edited_ = std::move(*edited);
        if (request_.note_values) request_.note_values(ValueChanges(1, edited_.change));
        co_return Result<void>{};
    }

    std::string plan_text() const {
        auto text = "pg_hba.conf will be changed on all nodes: " + edited_.summary + ".";
        if (edited_.added > 0) text += "\nIt takes precedence over the entries that were written by hand.";
        if (!unavailable_.empty()) text += "\nUnavailable nodes get the change when they return: " + unavailable_ + ".";
        return text;
    }

    asio::awaitable<Result<void>> apply() {
        auto done = co_await test_logins();
        // The standbys come first, so that a bad entry does not reach the primary.
        for (auto client = agents_.rbegin(); done && client != agents_.rend(); ++client)
            done = co_await step("pg_hba", edited_.summary + " on " + client->node().str(),
                                 [&] { return try_entries(*client); });
        if (done)
            done = co_await step("logins", "test the logins of the agents and standbys", [&] { return test_logins(); });

        std::string what = "store the entries in the cluster";
        if (!unavailable_.empty()) what += ", to be applied later on " + unavailable_;
        if (done) done = co_await step("store", what, [&] { return store(); });
        if (!done) co_await roll_back(done.error());
        co_return done;
    }

    asio::awaitable<Result<void>> try_entries(operation::AdminClient& client) {
        const auto done =
            co_await client.order(postgres::AdminRequest::hba_try, edited_.entries, std::to_string(edited_.added));
        if (!done) co_return failed_on(client, done.error());
        co_return done;
    }

    // pgcm's own block protects its two roles, but an adopted cluster may use others. The first call records which
    // logins work, and the second one fails if one of those no longer does.
    asio::awaitable<Result<void>> test_logins() {
        node::Fields request;
        for (const auto& client : agents_) request.push_back(client.node().str());

        for (auto& client : agents_) {
            const auto errors = co_await client.call(postgres::AdminRequest::test_logins, request);
            if (!errors) co_return failed_on(client, errors.error());
            const auto& before = login_errors_.try_emplace(client.node(), *errors).first->second;
            for (std::size_t i = 0; i < errors->size(); ++i)
                if (before.at(i).empty() && !errors->at(i).empty())
                    co_return fail(ErrorCode::refused,
                                   fmt::format("with the new pg_hba.conf, {} {}", client.node().str(), errors->at(i)),
                                   "first admit that login with pgcm hba add");
        }
        co_return Result<void>{};
    }

    asio::awaitable<Result<void>> store() {
        auto sql = fmt::format(
            "UPDATE pgcm.hba SET version = pgcm.version_after(version), entries = {} WHERE version = {}"
            " RETURNING version",
            postgres::Session::quote_literal(edited_.entries), version_);
        const auto stored = co_await primary().query(std::move(sql));
        may_be_stored_ = !stored && stored.error().code == ErrorCode::timeout;
        if (!stored) co_return failed_on(primary(), stored.error());
        const auto version = stored->single();
        if (!version) co_return fail(ErrorCode::busy, "another command has changed the entries", "pgcm hba list");

        // An agent that misses this reads the entries from the table.
        for (auto& client : agents_) (void)co_await client.order(postgres::AdminRequest::hba_confirm, *version);
        co_return Result<void>{};
    }

    // Adds the outcome to `error`.
    asio::awaitable<void> roll_back(Error& error) {
        std::string pending;
        for (auto& client : agents_) {
            const auto undone = co_await client.order(postgres::AdminRequest::hba_roll_back);
            if (!undone) pending += (pending.empty() ? "" : ", ") + client.node().str();
        }
        if (may_be_stored_) {
            error.what += "; if the change was stored, the agents will apply it on all nodes";
            error.hint = "pgcm hba list";
        } else if (pending.empty()) {
            error.what += "; all changes were rolled back";
        } else {
            error.what += "; the agent will complete the rollback on " + pending;
        }
    }

    template <class Work>
    asio::awaitable<Result<void>> step(std::string name, std::string what, Work work) {
        return server::run_step(report_, request_.progress, std::move(name), std::move(what), std::move(work));
    }

    const config::Config& config_;
    const HbaRequest& request_;
    asio::io_context& io_;
    SystemClock clock_;
    monitor::Observer observer_;
    std::list<operation::AdminClient> agents_;  // the primary's is the first
    std::map<NodeName, node::Fields> login_errors_;
    std::string unavailable_, version_;
    EditedHba edited_;
    bool may_be_stored_ = false;
    OperationReport report_;
};

}  // namespace

Result<std::vector<HbaFile>> list_hba(const config::Config& config) {
    asio::io_context io{1};
    postgres::Resolver resolver;
    std::vector<HbaFile> files;
    for (const auto& node : config.nodes) {
        server::ServerConnection server(io.get_executor(), resolver, operation::schema_conninfo(config, node.name),
                                        node.name.str(), config.command_timeout);
        files.push_back({node.name, block_on(io, read_hba_lines(server))});
    }
    if (std::ranges::none_of(files, [](const HbaFile& file) { return file.lines.has_value(); }))
        return fail(files.at(0).lines.error());
    return files;
}

Result<OperationReport> change_hba(const config::Config& config, const HbaRequest& request) {
    asio::io_context io{1};
    HbaCommand command(config, request, io);
    return block_on(io, command.run());
}

}  // namespace pgcm::commands
