#include "upgrade/rehearsal.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/algorithm/string/classification.hpp>
#include <boost/algorithm/string/trim.hpp>

#include "node/sql.hpp"
#include "os/clock.hpp"
#include "postgres/socket_directory.hpp"
#include "server/programs.hpp"
#include "upgrade/access.hpp"
#include "upgrade/carry_over.hpp"
#include "upgrade/layout.hpp"
#include "upgrade/programs.hpp"

namespace pgcm::upgrade {
namespace {

using node::HostServer;
using ValuesByName = std::map<std::string, std::string>;

// What the next start would read. Unlike pg_settings, this shows neither the options nor the session of the trial.
// The values of ALTER SYSTEM are left empty: the agent may change them after the trial's copy was made.
constexpr std::string_view file_settings_sql = R"(
SELECT lower(name), CASE WHEN sourcefile NOT LIKE '%postgresql.auto.conf' THEN setting END
  FROM pg_file_settings WHERE name IS NOT NULL ORDER BY seqno)";
constexpr std::string_view defaults_sql = R"(
SELECT lower(name), concat(boot_val, ' ' || unit) FROM pg_settings
 WHERE context <> 'internal' AND category <> 'Developer Options' AND name <> 'krb_server_keyfile')";

Result<ValuesByName> values_by_name(const HostServer& server, std::string_view sql) {
    return node::query_as_superuser(server, std::string{sql}).transform([](const postgres::Table& table) {
        ValuesByName values;
        for (const auto& row : table.rows) values[row.at(0).value_or("")] = row.at(1).value_or("");
        return values;
    });
}

std::string conninfo_of(const HostServer& server, const std::string& superuser, const std::string& database) {
    postgres::Conninfo conninfo;
    conninfo.set("host", server.socket_dir).set("port", server.port).set("user", superuser).set("dbname", database);
    return "--dbname=" + conninfo.str();
}

class Rehearser {
  public:
    Rehearser(const Rehearsal& rehearsal, HostServer running, NodeCheck& check)
        : given_(rehearsal),
          running_(std::move(running)),
          check_(check),
          copy_(trial_copy(rehearsal)),
          trial_(trial_files(), copy_.version, rehearsal.work_dir) {}

    Result<void> run() {
        auto done = create_copy();
        if (done) report_lost_group();
        if (done) done = check_address();
        if (done) done = start_as_configured();
        if (done && check_.is_primary) done = timed([this] { return check_with_pg_upgrade(); });
        if (done) done = start_as_pg_upgrade_does();
        if (done) done = compare_settings();
        if (done) done = find_extensions();
        if (done && check_.is_primary) done = timed([this] { return restore_schema(); });
        return done;
    }

  private:
    static Copy trial_copy(const Rehearsal& rehearsal) {
        const auto& real = rehearsal.new_copy;
        Copy copy{real.version, {rehearsal.scratch + "/data", real.paths.bin_dir, ""}};
        if (const auto& file = real.paths.config_file; !file.empty())
            copy.paths.config_file =
                rehearsal.scratch + (has_own_config_dir(real) ? "/etc/" : "/data/") + base_name(file);
        return copy;
    }

    server::ServerFiles trial_files() const {
        return {copy_.paths.data_dir, copy_.paths.bin_dir, copy_.paths.config_file, ""};
    }
    HostServer trial_login() const {
        return node::scratch_login(trial_files(), copy_.version, given_.work_dir, given_.survey.superuser);
    }

    Result<void> timed(const std::function<Result<void>()>& work) {
        const SystemClock clock;
        const auto began = clock.now();
        auto done = work();
        check_.schema_check_ms += to_ms(clock.now() - began).count();
        return done;
    }

    Result<void> create_copy() {
        return run_initdb(given_.old_copy, copy_, given_.survey)
            .and_then([this] { return carry_over_configuration(given_.old_copy, copy_, given_.target.settings); })
            .transform([this](const std::vector<std::string>& dropped) {
                check_.dropped_settings = dropped;
                std::ranges::copy(carry_over_warnings(given_.old_copy, copy_), std::back_inserter(check_.warnings));
            });
    }

    void report_lost_group() {
        const auto before = access_of(given_.old_copy), after = access_of(copy_);
        if (!before || !after || !before->allows_group()) return;
        if (const auto group = before->places.at("").group; group != after->places.at("").group)
            check_.warnings.push_back(
                fmt::format("the new files cannot keep the group {}, because the agent's user is not a member", group));
    }

    // Once the new version has started, the upgrade cannot return by itself, and waits until the agent can connect.
    Result<void> check_address() const {
        const auto refuse = [this](const std::string& place, const std::string& name) {
            return fail(
                ErrorCode::refused,
                fmt::format("PostgreSQL {} would not listen {}, where the agent connects", copy_.version, place),
                "change " + name + " and pgcm's configuration before or after the upgrade");
        };
        const auto port = configured_value(copy_, "port");
        if (!port) return fail(port.error());
        if (*port != running_.port) return refuse("on port " + running_.port, "port");

        const auto sockets = configured_value(copy_, "unix_socket_directories");
        if (!sockets) return fail(sockets.error());
        const auto& host = given_.agent_host.empty() ? running_.socket_dir : given_.agent_host;
        const auto is_used = [&](const std::string& entry) {
            const auto directory = boost::trim_copy_if(entry, boost::is_any_of("\" "));
            return resolved_path(postgres::absolute_socket_directory(directory, copy_.paths.data_dir)) ==
                   resolved_path(host);
        };
        // By TCP, the agent still needs some socket for its sessions as the superuser.
        const bool is_reached =
            is_absolute(host) ? std::ranges::any_of(postgres::split(*sockets, ','), is_used) : !sockets->empty();
        if (is_reached) return {};
        return refuse("in " + (is_absolute(host) ? host : running_.socket_dir), "unix_socket_directories");
    }

    Result<void> start(server::ServerOptions options) {
        options.emplace_back("--fsync=off");
        options.emplace_back("--archive_mode=off");
        const auto started = server::prepare_work_dir(given_.work_dir).and_then([&] { return trial_.start(options); });
        if (started) return {};
        return fail(ErrorCode::refused,
                    fmt::format("PostgreSQL {} does not start with this configuration: {}", copy_.version,
                                started.error().what),
                    "install the missing library or file, or change the setting with --set NAME=VALUE");
    }

    // With its TLS files, pg_hba.conf and libraries.
    Result<void> start_as_configured() {
        auto started = start({});
        trial_.stop();
        return started;
    }

    Result<void> start_as_pg_upgrade_does() {
        auto options = server::trusting_options(given_.work_dir);
        options.emplace_back("-b");
        return allow_binary_upgrade(copy_).and_then([&] { return start(options); });
    }

    // A missing extension has a clearer message of its own.
    Result<void> check_with_pg_upgrade() {
        auto done = start_as_pg_upgrade_does().and_then([this] { return find_extensions(); });
        trial_.stop();
        if (!done) return done;

        const auto warnings = check_pg_upgrade(given_.old_copy, copy_, given_.survey.superuser, given_.work_dir);
        if (!warnings) return fail(warnings.error());
        std::ranges::copy(*warnings, std::back_inserter(check_.warnings));
        return {};
    }

    Result<void> find_extensions() {
        const auto available = values_by_name(trial_login(), "SELECT name, '' FROM pg_available_extensions");
        if (!available) return fail(available.error());
        for (const auto& name : given_.survey.extensions)
            if (!available->contains(name)) check_.missing_extensions.push_back(name);
        if (check_.missing_extensions.empty()) return {};
        return fail(ErrorCode::refused,
                    fmt::format("PostgreSQL {} lacks the extensions {}", copy_.version,
                                fmt::join(check_.missing_extensions, ", ")),
                    "install them for the new version, or drop them");
    }

    bool is_meant_to_change(const std::string& name) const {
        const auto& settings = given_.target.settings;
        const bool has_version = name == "cluster_name" || name == "external_pid_file";
        return has_version || name == binary_upgrade_obstacle || std::ranges::contains(check_.dropped_settings, name) ||
               std::ranges::contains(settings, name, &server::Parameters::value_type::first);
    }

    // The values are left out of the error, because one may hold a password.
    Result<void> compare_settings() {
        const auto before = values_by_name(running_, file_settings_sql);
        if (!before) return fail(before.error());
        const auto after = values_by_name(trial_login(), file_settings_sql);
        if (!after) return fail(after.error());

        std::vector<std::string> changed;
        for (const auto& [name, value] : *before) {
            const auto found = after->find(name);
            const bool is_kept =
                found != after->end() &&
                (found->second == value || found->second == with_new_paths(value, given_.old_copy, copy_));
            if (!is_kept && !is_meant_to_change(name)) changed.push_back(name);
        }
        if (changed.empty()) return check_.is_primary ? report_new_defaults(*after) : Result<void>{};
        return fail(ErrorCode::refused,
                    fmt::format("PostgreSQL {} would have another value for {}: it does not read the same files",
                                copy_.version, fmt::join(changed, ", ")),
                    "include those files by their absolute paths, or give the values with --set NAME=VALUE");
    }

    Result<void> report_new_defaults(const ValuesByName& configured) {
        const auto before = values_by_name(running_, defaults_sql);
        if (!before) return fail(before.error());
        const auto after = values_by_name(trial_login(), defaults_sql);
        if (!after) return fail(after.error());

        std::vector<std::string> changes;
        for (const auto& [name, value] : *after)
            if (const auto old = before->find(name);
                old != before->end() && old->second != value && !value.empty() && !configured.contains(name))
                changes.push_back(fmt::format("{} from {} to {}", name, old->second, value));
        if (!changes.empty()) check_.warnings.push_back(fmt::format("defaults change: {}", fmt::join(changes, ", ")));

        const std::string locks = "max_locks_per_transaction";
        const bool crosses_19 = given_.old_copy.version < 19 && copy_.version >= 19;
        if (crosses_19 && configured.contains(locks) && !is_meant_to_change(locks))
            check_.warnings.push_back("from PostgreSQL 19 on, the same " + locks +
                                      " allows about half as many locks; double it with --set");
        return {};
    }

    Result<void> run_tool(const std::string& name, const std::vector<std::string>& arguments) const {
        auto invocation = server::installed_program(copy_.paths.bin_dir, name, arguments);
        invocation.argv.insert(invocation.argv.end(), {"--no-password", "--no-tablespaces"});
        // As in the sessions of pg_upgrade.
        invocation.environment.emplace_back(
            "PGOPTIONS", "-c default_transaction_read_only=off" + without_event_triggers(given_.old_copy));
        const auto outcome = wait_for(invocation);
        if (!outcome) return fail(outcome.error());
        return outcome->ok() ? Result<void>{} : fail(errors_in_log(outcome->errors));
    }

    // Tablespaces and subscriptions are left out, because they lead to the real ones.
    Result<void> restore_database(const std::string& database) const {
        const auto& superuser = given_.survey.superuser;
        const auto dump = given_.scratch + "/schema.dump";
        auto done = run_tool("pg_dump", {conninfo_of(running_, superuser, database), "--schema-only",
                                         "--binary-upgrade", "--quote-all-identifiers", "--no-subscriptions",
                                         "--lock-wait-timeout=30s", "--format=custom", "--no-sync", "--file=" + dump});
        if (!done) return done;

        const auto* const other_database = database == "template1" ? "postgres" : "template1";
        std::vector<std::string> arguments{conninfo_of(trial_login(), superuser, other_database), "--create",
                                           "--exit-on-error", "--verbose", dump};
        if (database == "template1" || database == "postgres") arguments.emplace_back("--clean");
        return run_tool("pg_restore", arguments);
    }

    Result<void> restore_roles() const {
        const auto script = given_.scratch + "/roles.sql";
        return run_tool("pg_dumpall",
                        {conninfo_of(running_, given_.survey.superuser, "postgres"), "--roles-only", "--binary-upgrade",
                         "--quote-all-identifiers", "--no-role-passwords", "--no-sync", "--file=" + script})
            .and_then([&] { return read_file(script); })
            .and_then([this](const auto& text) { return run_psql_script(trial_login(), text.value_or("")); });
    }

    Result<void> restore_schema() const {
        const auto refuse = [this](const std::string& what, const Error& error) {
            return fail(ErrorCode::refused,
                        fmt::format("PostgreSQL {} cannot restore {}: {}", copy_.version, what, error.what),
                        "change or drop that object, and create it again after the upgrade");
        };
        if (const auto done = restore_roles(); !done) return refuse("the roles", done.error());

        const auto databases = database_names(running_);
        if (!databases) return fail(databases.error());
        for (const auto& database : *databases)
            if (const auto done = restore_database(database); !done)
                return refuse("the schema of the database " + database, done.error());
        return {};
    }

    const Rehearsal& given_;
    HostServer running_;
    NodeCheck& check_;
    Copy copy_;
    server::ScratchServer trial_;
};

}  // namespace

Result<void> rehearse(const Rehearsal& rehearsal, NodeCheck& check) {
    auto done = running_server(rehearsal.old_copy).and_then([&](const HostServer& running) {
        return Rehearser{rehearsal, running, check}.run();
    });
    (void)remove_tree(rehearsal.work_dir);
    return done;
}

}  // namespace pgcm::upgrade
