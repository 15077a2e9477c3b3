#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "bootstrap/host_steps.hpp"
#include "bootstrap/invitation.hpp"
#include "config/load.hpp"
#include "config/values.hpp"
#include "os/files.hpp"
#include "os/host_shutdown.hpp"
#include "postgres/conninfo.hpp"
#include "postgres/session.hpp"

namespace pgcm::bootstrap {
namespace {

using postgres::Session;

constexpr std::string_view invited_for = "1 hour";

// No log shows what follows in this session.
constexpr std::string_view unlogged =
    "SET log_statement = 'none'; SET log_min_duration_statement = -1; SET log_min_error_statement = panic;\n"
    "SET password_encryption = 'scram-sha-256';\n";

// The files that a server is configured by; postgresql.conf is the first. What ALTER SYSTEM has set is copied with the
// data, and so is what has no absolute path.
constexpr std::string_view configuration_sql = R"(
SHOW config_file;
SELECT sourcefile FROM pg_file_settings WHERE sourcefile NOT LIKE '%/postgresql.auto.conf'
UNION SELECT setting FROM pg_settings WHERE name IN ('hba_file', 'ident_file')
UNION SELECT setting FROM pg_settings WHERE name IN ('ssl_cert_file', 'ssl_key_file', 'ssl_ca_file', 'ssl_crl_file')
  AND current_setting('ssl') = 'on' AND setting LIKE '/%';
)";

std::string toml_of(const std::string& cluster, const std::string& node, const std::string& address,
                    const HostServer& server) {
    using config::toml_readable;
    const auto conninfo =
        postgres::Conninfo::parse("")->set("host", address).set("port", server.port).set("user", "pgcm");
    auto text = fmt::format(
        "# Made by `pgcm init`; pgcm.toml(5) explains every key. `pgcm join` and `pgcm remove` change the nodes: the\n"
        "# cluster keeps their list, and tells it to all agents.\n\n"
        "[cluster]\nname = {}\ndbname = \"pgcm\"\n\n"
        "[[node]]\nname = {}\nconninfo = {}\nlocal_conninfo = {}\n\n"
        "[postgres]\ndata_dir = {}\nbin_dir = {}\n",
        toml_readable(cluster), toml_readable(node), toml_readable(conninfo.str()),
        toml_readable("host=" + server.socket_dir), toml_readable(server.data_dir), toml_readable(server.bin_dir));
    if (!server.name.empty())
        text += fmt::format("config_file = {}\n", toml_readable(server.config_dir() + "/postgresql.conf"));
    return text + fmt::format("replication_conninfo = \"user=replicator\"\n\n[serve]\nlisten = {}\n",
                              toml_readable(http_address(address)));
}

class Init {
  public:
    Init(std::string cluster, const SetUpRequest& request)
        : cluster_(std::move(cluster)), request_(request), steps_(request, "init") {}

    Result<SetUp> run() {
        if (auto may = may_set_up(request_); !may) return fail(may.error());
        const auto known = config::load(request_.config_file);
        auto found = find_server(known && request_.data_dir.empty() ? known->server.data_dir : request_.data_dir);
        if (!found) return fail(found.error());
        server_ = std::move(*found);
        if (auto address = find_address(); !address) return fail(address.error());
        if (request_.adopt && !server_.runs)
            return fail(ErrorCode::refused,
                        "the server " + server_.called() + " does not run, so nothing can be adopted",
                        "start it first; without --adopt, pgcm init makes a new cluster");
        if (server_.runs)
            if (auto looked = look(); !looked) return fail(looked.error());
        if (request_.agree && !request_.dry_run)
            if (auto agreed = request_.agree(plan()); !agreed) return fail(agreed.error());
        if (!request_.dry_run) enter_server_scope();
        if (auto ready = prepare_server(); !ready) return fail(ready.error());
        if (auto ready = prepare_host(); !ready) return fail(ready.error());
        if (auto invited =
                steps_.step("invite", "invite further hosts for " + std::string{invited_for}, [&] { return invite(); });
            !invited)
            return fail(invited.error());
        return std::move(steps_.done);
    }

  private:
    Result<void> find_address() {
        address_ = request_.address;
        if (!address_.empty()) return check_address(address_, address_.starts_with("127."));
        Invocation all;
        all.argv = {"hostname", "-I"};
        const auto addresses = output_of(std::move(all));
        if (addresses) address_ = addresses->substr(0, addresses->find_first_of(" \n"));
        if (!address_.empty()) return {};
        return fail(ErrorCode::usage, "this host has no address that others could reach",
                    "give one: --address ADDRESS");
    }

    // What must be so before anything is changed, and what is to be changed.
    Result<void> look() {
        const auto standby = ask(server_, "postgres", "SELECT pg_is_in_recovery();");
        if (!standby) return fail(standby.error());
        if (standby->starts_with("t"))
            return fail(ErrorCode::refused, "the server " + server_.called() + " is a standby",
                        "run pgcm init on its primary, and pgcm join here");
        auto settings = missing_settings(server_);
        if (!settings) return fail(settings.error());
        settings_ = std::move(*settings);
        if (auto alone = look_for_others(); !alone && !request_.dry_run) return alone;
        const auto standbys = ask(server_, "postgres",
                                  "SELECT coalesce(host(client_addr), application_name) FROM pg_stat_activity WHERE "
                                  "backend_type = 'walsender' AND datname IS NULL;");
        if (!standbys) return fail(standbys.error());
        standbys_ = postgres::split(*standbys, '\n');
        std::erase(standbys_, "");
        const auto clients =
            ask(server_, "postgres",
                "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> "
                "pg_backend_pid();");
        if (!clients) return fail(clients.error());
        const bool busy = clients->substr(0, clients->find('\n')) != "0";
        if (busy && need_restart(settings_) && !request_.restart && !request_.dry_run)
            return fail(ErrorCode::refused,
                        "clients are connected, and " + words_of(settings_) + " needs a restart of the server",
                        "say --restart when they can bear that");
        return {};
    }

    // Two tools that both promote standbys would make two primaries.
    Result<void> look_for_others() const {
        const auto seen = ask(server_, "postgres",
                              "SELECT application_name FROM pg_stat_activity WHERE application_name ~* "
                              "'^(patroni|repmgr|pg_?auto_?failover)' LIMIT 1;");
        if (!seen) return fail(seen.error());
        if (seen->empty()) return {};
        return fail(ErrorCode::refused,
                    "another failover tool is connected to the server: " + seen->substr(0, seen->find('\n')),
                    "stop it on all hosts first");
    }

    std::string plan() const {
        auto text = fmt::format("The server {} will be the first node of the cluster \"{}\", reached at {}.",
                                server_.called(), cluster_, address_);
        if (!server_.exists) text += "\nIt does not exist yet, and will be made.";
        if (!standbys_.empty())
            text += fmt::format(
                "\nIts standbys are {}. Run the line that comes at the end on each of them, too: their data stays.",
                fmt::join(standbys_, ", "));
        if (!settings_.empty())
            text += fmt::format("\nIts settings change: {}.{}", words_of(settings_),
                                need_restart(settings_) ? " It is restarted for that." : "");
        return text;
    }

    Result<void> prepare_server() {
        if (!server_.exists) {
            auto made = steps_.step("create", "make the server " + server_.called(), [&]() -> Result<std::string> {
                if (auto done = create_server(server_); !done) return fail(done.error());
                return server_.data_dir;
            });
            if (!made) return made;
        }
        if (!server_.runs) {
            auto started = steps_.step("start", "start it", [&]() -> Result<std::string> {
                if (auto done = start_server(server_); !done) return fail(done.error());
                auto now = find_server(server_.data_dir);
                if (!now) return fail(now.error());
                server_.port = now->port;
                server_.socket_dir = now->socket_dir;
                server_.runs = true;
                if (auto looked = look(); !looked) return fail(looked.error());
                return "port " + server_.port;
            });
            if (!started) return started;
        }
        auto changed = steps_.step("settings", settings_plan(), [&] { return change_settings(); });
        if (!changed) return changed;
        auto roles = steps_.step("roles", "make the roles pgcm and replicator, and the database pgcm",
                                 [&] { return make_roles(); });
        if (!roles) return roles;
        return steps_.step("pg_hba", "let them in, in pg_hba.conf", [&]() -> Result<std::string> {
            auto file = ask(server_, "postgres", "SHOW hba_file;");
            if (!file) return file;
            return steps_.let_roles_in(server_, file->substr(0, file->find('\n')));
        });
    }

    // A server that does not exist yet tells nothing.
    std::string settings_plan() const {
        if (settings_.empty()) return "make the settings fit for a failover";
        return "set " + words_of(settings_) + (need_restart(settings_) ? ", and restart the server" : "");
    }

    Result<std::string> change_settings() {
        auto set = set_settings(server_, settings_);
        if (!set || !need_restart(settings_)) return set;
        if (auto stopped = stop_server(server_); !stopped) return fail(stopped.error());
        if (auto started = start_server(server_); !started) return fail(started.error());
        return *set + "; restarted";
    }

    Result<std::string> make_roles() {
        const int version = std::atoi(server_.version.c_str());
        const auto before = version < 15 ? "\\set superuser yes\n" : "";
        // Somebody may have made them for other ends.
        constexpr std::string_view able = "\nALTER ROLE pgcm LOGIN;\nALTER ROLE replicator LOGIN REPLICATION;\n";
        auto made = ask(server_, "postgres", before + std::string{roles_sql} + std::string{able});
        if (!made) return made;
        const auto kept = read_file(passfile_of(server_));
        if (!kept) return fail(kept.error());
        std::string lines, sql{unlogged};
        for (const std::string role : {"pgcm", "replicator"}) {
            if (kept->value_or("").find(":" + role + ":") != std::string::npos) continue;
            auto has = ask(server_, "postgres",
                           "SELECT 1 FROM pg_authid WHERE rolpassword IS NOT NULL AND rolname = " +
                               Session::quote_literal(role) + ";");
            if (!has) return has;
            if (!has->empty())
                return fail(ErrorCode::refused,
                            "the role " + role + " has a password that " + passfile_of(server_) + " does not know",
                            "add the line *:*:*:" + role + ":PASSWORD there");
            const auto password = random_secret();
            lines += "*:*:*:" + role + ":" + password + "\n";
            sql += "ALTER ROLE " + role + " PASSWORD " + Session::quote_literal(password) + ";\n";
        }
        if (lines.empty()) return std::string{"they have their passwords already"};
        // The file first: a password that is set and lost would have to be set anew by hand.
        if (auto added = steps_.add_passwords(server_, lines); !added) return added;
        auto set = ask(server_, "postgres", sql);
        return set ? Result<std::string>{"with passwords in " + passfile_of(server_)} : set;
    }

    Result<void> prepare_host() {
        const auto there = read_file(request_.config_file);
        if (!there) return fail(there.error());
        const bool is_example = there->value_or("").find("\nrefused_until_edited") != std::string::npos;
        auto written = steps_.step("configuration", "write " + request_.config_file, [&]() -> Result<std::string> {
            if (*there && !is_example) return std::string{"it is there, and stays as it is"};
            const auto node = request_.name.empty() ? short_host_name() : request_.name;
            return steps_.write_configuration(
                server_, for_this_host(toml_of(cluster_, node, address_, server_) + sync_section(), node, server_));
        });
        if (!written) return written;
        return steps_.start_agent(server_);
    }

    // Who had standbys before knows whether commits should wait for them.
    std::string sync_section() const {
        if (standbys_.empty()) return {};
        return "\n# \"off\" leaves synchronous_standby_names as it is.\n[sync]\nmode = \"off\"\n";
    }

    Result<std::string> invite() {
        const auto config = config::load(request_.config_file);
        if (!config) return fail(config.error());
        const auto file = config::read_file(request_.config_file);
        const auto members = config::members_of(*config, config->policy.members);
        const auto passwords = read_file(passfile_of(server_));
        if (!file || !members || !passwords) return fail("the configuration cannot be read");
        std::string lines;
        for (const auto& line : postgres::split(passwords->value_or(""), '\n'))
            if (line.find(":pgcm:") != std::string::npos || line.find(":replicator:") != std::string::npos)
                lines += line + "\n";
        const auto code = random_secret();
        auto system = ask(server_, "postgres", "SELECT system_identifier FROM pg_control_system();");
        if (!system) return system;
        Invitation invitation{config::with_members(file->text, *members), lines, server_.version,
                              system->substr(0, system->find('\n'))};
        if (auto read = add_configuration(invitation); !read) return fail(read.error());
        const auto role = std::string{invited_role};
        const auto sql = fmt::format(
            "{0}SELECT 'CREATE ROLE {1} LOGIN' WHERE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = '{1}') \\gexec\n"
            "SELECT format('ALTER ROLE {1} PASSWORD %L VALID UNTIL %L', {2}, now() + interval '{3}') \\gexec\n"
            "ALTER ROLE {1} SET {4} = {5};\n",
            unlogged, role, Session::quote_literal(password_of(code)), invited_for, invitation_setting,
            Session::quote_literal(seal(invitation, code)));
        auto invited = ask(server_, "postgres", sql);
        if (!invited) return invited;
        const bool is_v6 = address_.find(':') != std::string::npos;
        steps_.done.join_line = fmt::format("echo {} | {}pgcm join {}:{}", code, is_superuser() ? "sudo " : "",
                                            is_v6 ? "[" + address_ + "]" : address_, server_.port);
        return std::string{};
    }

    Result<void> add_configuration(Invitation& invitation) const {
        const auto listed = ask(server_, "postgres", std::string{configuration_sql});
        if (!listed) return fail(listed.error());
        auto paths = postgres::split(*listed, '\n');
        const auto folder = parent_of(paths.front()) + "/";
        for (const auto& path : paths) {
            if (path.empty()) continue;
            if (!path.starts_with(folder) || path.find("/../") != std::string::npos) {
                invitation.elsewhere.push_back(path);
                continue;
            }
            const auto text = read_file(path);
            if (!text) return fail(text.error());
            invitation.files[path.substr(folder.size())] = text->value_or("");
        }
        return {};
    }

    const std::string cluster_;
    const SetUpRequest& request_;
    HostSteps steps_;
    HostServer server_;
    std::string address_;
    std::vector<Setting> settings_;
    std::vector<std::string> standbys_;
};

}  // namespace

Result<SetUp> init(const std::string& cluster, const SetUpRequest& request) {
    return Init(cluster, request).run();
}

}  // namespace pgcm::bootstrap
