#include "agent/admin/service.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/this_coro.hpp>
#include <span>

#include "node/admin/key.hpp"
#include "node/cipher.hpp"
#include "node/journal_timeline.hpp"
#include "node/reload.hpp"
#include "node/report.hpp"
#include "os/files.hpp"
#include "postgres/protocol.hpp"
#include "server/data_directory/test_start.hpp"
#include "server/local_server.hpp"
#include "server/operations.hpp"

namespace pgcm::agent {
namespace {

constexpr milliseconds admin_session_timeout = 10s;
// Ends the unconfirmed change of a command that is suspended.
constexpr milliseconds admin_idle_timeout = 120s;
constexpr milliseconds catch_up_retry_interval = 60s;

// The directories in which pgcm's role can read files. Nothing can be hidden from a superuser, and nothing needs to be.
constexpr std::string_view readable_directories_sql = R"(
SELECT unnest(ARRAY[current_setting('data_directory'), current_setting('log_directory'),
                    CASE WHEN pg_has_role(oid, 'pg_read_server_files', 'MEMBER') THEN '/' END])
  FROM pg_roles WHERE rolname = 'pgcm' AND NOT rolsuper)";

}  // namespace

AdminService::AdminService(const asio::any_io_executor& executor, const config::Config& config,
                           postgres::Resolver& resolver, postgres::Session& session, SecretKeeper& secrets,
                           const Clock& clock, node::Log& log, node::WorkerLauncher* workers)
    : config_(config),
      resolver_(resolver),
      session_(session),
      secrets_(secrets),
      clock_(clock),
      log_(log),
      workers_(workers),
      channel_(executor, resolver, admin_session_timeout),
      superuser_(executor, config, resolver),
      hba_(config, superuser_, session) {}

asio::awaitable<void> AdminService::recover() {
    (void)co_await hba_.roll_back();  // serve() repeats it until the server has reloaded the file
}

std::string AdminService::with_status_columns(const std::string& sql) const {
    return fmt::format(
        "SELECT *, EXISTS ({}), (SELECT max(version) FROM pgcm.hba),"
        " (SELECT max(version) FROM pgcm.deferred_settings d WHERE d.node = {}), pg_is_in_recovery() FROM ({}) other",
        node::oldest_session_sql(node::admin_client_session), postgres::Session::quote_literal(config_.local->str()),
        sql);
}

void AdminService::read_status(const postgres::Table& result) {
    const auto columns = std::span{result.rows.at(0)}.last(4);
    client_waits_ = columns[0] == "t";
    const Status status{node::parse_version(columns[1].value_or("")), node::parse_version(columns[2].value_or("")),
                        columns[3] == "t"};
    if (std::exchange(status_, status) != status) recheck();
}

void AdminService::disconnect() {
    channel_.close();
    superuser_.close();
}

asio::awaitable<Result<void>> AdminService::run_as_superuser(std::string sql) {
    const auto done = co_await superuser_.query(std::move(sql));
    if (!channel_.is_open()) superuser_.close();
    if (!done) co_return fail(done.error());
    co_return Result<void>{};
}

asio::awaitable<bool> AdminService::serve(milliseconds duration) {
    if (std::exchange(client_waits_, false) && !channel_.is_open()) co_await accept_client();

    for (const auto end = clock_.now() + duration; channel_.is_open();) {
        if (clock_.now() >= end) co_return true;
        const auto exchanged = co_await channel_.exchange();
        const auto idle = clock_.now() - last_request_at_;
        if (!exchanged || !channel_.has_peer() || idle > admin_idle_timeout) break;

        const milliseconds interval = idle < 5s ? node::admin_poll_interval : 5 * node::admin_poll_interval;
        if (auto request = channel_.receive())
            co_await answer(std::move(*request));
        else
            co_await server::pause_for(interval);
    }
    disconnect();

    const auto restored = co_await hba_.roll_back();
    if (!restored) warn("roll back a change of pg_hba.conf", restored.error());
    if (session_.connected() && retry_at_ && clock_.now() >= *retry_at_) co_await catch_up();
    co_return false;
}

asio::awaitable<void> AdminService::accept_client() {
    const auto read_key = [state_dir = config_.state_dir] { return node::read_admin_key(state_dir); };
    const auto key = co_await node::call_in_child(config_.server.run_as, read_key);
    key_ = key.value_or("");

    auto conninfo = config_.reach(*config_.find(*config_.local));
    const auto opened = co_await channel_.open(std::move(conninfo), node::admin_agent_session);
    if (!opened) {
        warn("answer a command", opened.error());
        co_return;
    }
    last_request_at_ = clock_.now();
    last_message_ = node::random_secret();
    channel_.send(last_message_);
}

asio::awaitable<void> AdminService::answer(std::string encrypted) {
    const auto request = node::decrypt(node::request_purpose(*config_.local, last_message_), key_, encrypted);
    if (key_.empty() || !request) {
        warn("authenticate a command",
             fail("its key does not match " + node::admin_key_path(config_.state_dir)).error());
        channel_.send("");
        co_return;
    }

    Result<std::string> result;
    if (const auto trusted = co_await check_key_is_private(); trusted)
        result = co_await execute(node::unpack(*request));
    else
        result = fail(trusted.error());
    last_request_at_ = clock_.now();
    last_message_ = node::encrypt(node::reply_purpose(encrypted), key_, node::pack_result(result));
    channel_.send(last_message_);
}

asio::awaitable<Result<void>> AdminService::check_key_is_private() {
    std::string sql{readable_directories_sql};
    const auto directories = co_await superuser_.query(std::move(sql));
    if (!directories) co_return fail(directories.error());

    const auto check = [path = node::admin_key_path(config_.state_dir),
                        rows = directories->rows]() -> Result<std::string> {
        for (const auto& row : rows) {
            const auto directory = row.at(0).value_or("");
            if (directory == "/" ||
                (is_absolute(directory) && real_place(path).starts_with(real_place(directory) + "/")))
                return fail(ErrorCode::refused, "the admin key is not accepted, because the role pgcm can read " + path,
                            "keep state.dir outside of data_directory and log_directory, and run: "
                            "REVOKE pg_read_server_files FROM pgcm");
        }
        return "";
    };
    const auto checked = co_await node::call_in_child(config_.server.run_as, check);
    if (!checked) co_return fail(checked.error());
    co_return Result<void>{};
}

asio::awaitable<Result<std::string>> AdminService::execute(node::Fields request) {
    request.resize(std::max<std::size_t>(request.size(), 3));
    using Request = postgres::AdminRequest;
    const auto kind = from_name<Request>(request.front());
    if (!kind || (kind == Request::upgrade && workers_ == nullptr))
        co_return fail("the agent does not know the request " + request.front(),
                       "install the same version on all hosts");
    request.erase(request.begin());

    Result<void> done;
    switch (*kind) {
        case Request::query: co_return co_await first_row(request[0]);
        case Request::test_logins: co_return co_await test_logins(request);
        case Request::test_start: co_return co_await test_start(request);
        case Request::timeline: co_return co_await node::packed_timeline(config_.state_dir, parse_time(request[0]));
        case Request::report: {
            const auto gather = [this, since = parse_time(request[0])]() -> Result<std::string> {
                return node::pack({node::report_of_node(config_, since)});
            };
            co_return co_await node::call_in_child("", gather);
        }
        case Request::upgrade: co_return co_await workers_->run_upgrade_order(request[0]);
        case Request::rotation_follow: {
            const auto stragglers = co_await secrets_.follow();
            co_return stragglers.transform(node::pack);
        }
        case Request::hello:
            log_.say(node::Level::info, "admin", "accepted the admin key of a command", {{"by", request[0]}});
            break;
        case Request::hba_catch_up: done = co_await hba_.catch_up(); break;
        case Request::hba_try: done = co_await hba_.try_entries(request[0], node::parse_version(request[1])); break;
        case Request::hba_confirm: done = co_await hba_.confirm(node::parse_version(request[0])); break;
        case Request::hba_roll_back: done = co_await hba_.roll_back(); break;
        case Request::rotation_check: done = co_await secrets_.check_may_rotate(); break;
        case Request::rotation_prepare: done = co_await secrets_.prepare(); break;
    }
    if (!done) co_return fail(done.error());
    co_return "";
}

// NULL is an empty field; every other value has the prefix "=".
asio::awaitable<Result<std::string>> AdminService::first_row(std::string sql) {
    const auto table = co_await superuser_.query(std::move(sql));
    if (!table) co_return fail(table.error());
    node::Fields cells;
    if (!table->rows.empty())
        for (const auto& cell : table->rows.front()) cells.push_back(cell ? "=" + *cell : "");
    co_return node::pack(cells);
}

// Logs in to those nodes as the agent and as a standby would. Returns a field for each login: its error, or nothing.
asio::awaitable<std::string> AdminService::test_logins(node::Fields nodes) {
    postgres::Session session(co_await asio::this_coro::executor, resolver_);
    node::Fields errors;
    for (const auto& node : config_.nodes) {
        if (!std::ranges::contains(nodes, node.name.str())) continue;
        std::vector<postgres::Conninfo> logins(1, config_.reach(node));
        if (node.name != config_.local) {
            logins.push_back(
                server::replication_conninfo({}, node.conninfo, config_.server.replication_conninfo, *config_.local));
            logins.back().set("replication", "true").set("dbname", "replication");
        }
        for (auto& login : logins) {
            login.set("application_name", "pgcm");
            const auto opened = co_await session.connect(login, admin_session_timeout);
            errors.emplace_back();
            if (!opened)
                errors.back() = postgres::to_error(opened.error(), "could not log in to " + node.name.str()).what;
        }
    }
    co_return node::pack(errors);
}

// Each change is "NAME=VALUE", or "NAME" to reset it. Returns one field: why they would keep the server from starting,
// or nothing. An error that the server has without them must not block other changes.
asio::awaitable<Result<std::string>> AdminService::test_start(node::Fields changes) {
    server::SettingChanges parsed;
    for (const auto& change : changes) {
        const auto equals = change.find('=');
        if (equals != std::string::npos)
            parsed.set.emplace_back(change.substr(0, equals), change.substr(equals + 1));
        else if (!change.empty())
            parsed.reset.push_back(change);
    }

    const auto test = [server = config_.server, state_dir = config_.state_dir, parsed]() -> Result<std::string> {
        auto error = server::test_start(server, state_dir, parsed);
        if (!error) return error;
        if (!error->empty() && server::test_start(server, state_dir).value_or("") == *error)
            return fail("it would not start without the change either: " + *error);
        return node::pack({*error});
    };
    co_return co_await node::call_in_child(config_.server.run_as, test);
}

asio::awaitable<void> AdminService::catch_up() {
    Result<void> entries, settings;
    if (status_.hba_version > 0) entries = co_await hba_.catch_up();
    if (!entries) warn("apply the entries of pgcm hba", entries.error());
    if (status_.settings_version > 0) settings = co_await apply_deferred_settings();
    if (!settings) warn("apply the changes of pgcm settings", settings.error());

    superuser_.close();
    retry_at_.reset();
    if (!entries || !settings) retry_at_ = clock_.now() + catch_up_retry_interval;
}

// Each change is applied once, so that a later ALTER SYSTEM by the operator stays in effect.
asio::awaitable<Result<void>> AdminService::apply_deferred_settings() {
    const auto path = config_.state_dir + "/settings.version";
    const auto read_version = [path] {
        return pgcm::read_file(path).transform(
            [](const std::optional<std::string>& text) { return text.value_or(""); });
    };
    const auto applied = co_await node::call_in_child(config_.server.run_as, read_version);
    if (!applied) co_return fail(applied.error());

    auto sql = fmt::format(
        "SELECT version, name, statement FROM pgcm.deferred_settings WHERE node = {} AND version > {} ORDER BY 1 DESC",
        postgres::Session::quote_literal(config_.local->str()), node::parse_version(*applied));
    const auto missed = co_await superuser_.query(std::move(sql));
    if (!missed) co_return fail(missed.error());
    if (missed->rows.empty()) co_return Result<void>{};

    Result<void> all_set;
    for (const auto& row : missed->rows) {
        const auto set = co_await superuser_.query(row.at(2).value_or(""));
        if (!set) all_set = fail(set.error());
    }
    if (auto reloaded = co_await node::reload_and_wait(session_, "the local server", config_.command_timeout);
        !reloaded)
        co_return reloaded;
    if (!all_set) co_return all_set;

    const auto write_version = [path, version = missed->single().value_or("")] {
        return write_file(path, version + "\n").transform([] { return std::string{}; });
    };
    const auto written = co_await node::call_in_child(config_.server.run_as, write_version);
    if (!written) co_return fail(written.error());
    for (const auto& row : missed->rows)
        log_.say(node::Level::info, "admin", "applied a deferred change of " + row.at(1).value_or(""));
    co_return Result<void>{};
}

void AdminService::warn(std::string_view operation, const Error& error) {
    if (error.code == ErrorCode::interrupted || std::exchange(last_warning_, error.what) == error.what) return;
    log_.say(node::Level::warning, "admin", fmt::format("could not {}: {}", operation, error.what));
}

}  // namespace pgcm::agent
