#include <fmt/format.h>

#include <algorithm>

#include "bootstrap/host_steps.hpp"
#include "bootstrap/invitation.hpp"
#include "config/load.hpp"
#include "config/values.hpp"
#include "os/files.hpp"
#include "os/host_shutdown.hpp"
#include "os/process.hpp"
#include "output/json.hpp"
#include "postgres/conninfo.hpp"

namespace pgcm::bootstrap {
namespace {

// The rest of a line that begins so; empty: there is none.
std::string after(std::string_view text, std::string_view key) {
    for (const auto& line : postgres::split(text, '\n'))
        if (line.starts_with(key)) return line.substr(line.find_first_not_of(' ', key.size()));
    return {};
}

// What somebody may miss in that server; empty: it is as it was made.
constexpr std::string_view contents_sql = R"(
SELECT string_agg(thing, ', ') FROM (
  SELECT 'the database ' || datname AS thing FROM pg_database WHERE datname NOT IN ('postgres', 'template0', 'template1')
  UNION ALL SELECT 'the role ' || rolname FROM pg_roles WHERE oid >= 16384
  UNION ALL SELECT 'the table ' || relname FROM pg_class WHERE oid >= 16384 AND relkind IN ('r', 'p', 'm')) t;
)";

class Join {
  public:
    Join(std::string host, std::string code, const SetUpRequest& request)
        : host_(std::move(host)),
          code_(std::move(code)),
          name_(request.name),
          request_(request),
          steps_(request, "join") {
        if (name_.empty()) name_ = short_host_name();
        // "[2001:db8::1]:5432" has the address in brackets, for it has colons itself.
        const bool brackets = host_.starts_with('[');
        const auto end = brackets ? host_.find(']') : host_.find(':');
        const auto colon = host_.find(':', std::min(end, host_.size()));
        if (colon != std::string::npos && host_.find(':', colon + 1) == std::string::npos) {
            port_ = host_.substr(colon + 1);
            host_.resize(colon);
        }
        if (brackets) host_ = host_.substr(1, host_.find(']') - 1);
    }

    Result<SetUp> run() {
        if (auto may = may_set_up(request_); !may) return fail(may.error());
        if (auto asked = ask_cluster(); !asked) return fail(asked.error());
        if (auto known = read_configuration(); !known) return fail(known.error());
        if (auto place = look_at_place(); !place) return fail(place.error());
        if (request_.agree && !request_.dry_run)
            if (auto agreed = request_.agree(plan()); !agreed) return fail(agreed.error());
        if (!request_.dry_run) enter_server_scope();
        if (auto ready = prepare(); !ready) return fail(ready.error());
        if (auto member = become_member(); !member) return fail(member.error());
        return std::move(steps_.done);
    }

  private:
    Result<void> ask_cluster() {
        auto psql = psql_invocation(
            "", {"-h", host_, "-p", port_, "-U", std::string{invited_role}, "-d", "postgres"},
            fmt::format("SELECT current_setting('{}'), host(inet_client_addr()), current_setting('port');",
                        invitation_setting));
        psql.environment = {{"PGPASSWORD", password_of(code_)}, {"PGCONNECT_TIMEOUT", "10"}};
        const auto told = output_of(std::move(psql));
        const auto again = "`pgcm init` on a host of the cluster prints a new line to join with";
        if (!told && told.error().what.find("authentication failed") != std::string::npos)
            return fail(ErrorCode::refused, host_ + " does not know this code: it is wrong, or has expired", again);
        if (!told) {
            const auto& what = told.error().what;
            const auto at = what.find("connection to server");
            if (at == std::string::npos)
                return fail(ErrorCode::usage, "psql does not run on this host: " + what,
                            "install PostgreSQL, in the version that the cluster has");
            return fail(told.error().code, what.substr(at), "copy the whole line that pgcm init has printed");
        }
        const auto words = postgres::split(told->substr(0, told->find('\n')), '\t');
        if (words.size() != 3) return fail(host_ + " has no invitation", again);
        auto invitation = unseal(words[0], code_);
        if (!invitation) return fail(invitation.error());
        invitation_ = std::move(*invitation);
        address_ = request_.address.empty() ? words[1] : request_.address;
        their_port_ = words[2];
        const bool on_loopback = host_.starts_with("127.") || host_ == "localhost";
        return request_.address.empty() ? Result<void>{} : check_address(address_, on_loopback);
    }

    Result<void> read_configuration() {
        const auto config = config::parse(invitation_.toml, "the invitation");
        if (!config) return fail(config.error());
        config_ = *config;
        server_.version = invitation_.version;
        server_.data_dir = config_.server.data_dir;
        server_.bin_dir = config_.server.bin_dir;
        // /etc/postgresql/15/main/postgresql.conf
        const auto path = postgres::split(config_.server.config_file, '/');
        if (path.size() == 6 && path[2] == "postgresql") server_.name = path[4];
        if (!request_.data_dir.empty() && request_.data_dir != server_.data_dir) {
            server_.data_dir = request_.data_dir;
            server_.name = "";
        }
        if (!exists(server_.bin_dir + "/postgres").value_or(false))
            return fail(ErrorCode::usage, "the cluster has PostgreSQL " + server_.version + ", and this host has not",
                        "install it: apt-get install postgresql-" + server_.version);
        return {};
    }

    Result<void> look_at_place() {
        const auto here = find_server(server_.data_dir);
        if (!here) return fail(here.error());
        server_.exists = here->exists;
        server_.runs = here->runs;
        server_.port = here->port;
        const auto socket = config_.nodes.front().local_conninfo;
        server_.socket_dir = socket ? socket->get("host").value_or("") : "";
        const auto name = NodeName::make(name_);
        if (!name) return fail(name.error());
        if (const auto* node = config_.find(*name); node != nullptr && node->conninfo.get("host") != address_)
            return fail(ErrorCode::refused,
                        "the cluster has a node " + name_ + " already, at " +
                            node->conninfo.get("host").value_or("another address"),
                        "give this one another name: --name NAME; or take the old one out: pgcm remove " + name_);
        if (!server_.exists) return {};
        const auto control = output_of(control_data());
        if (!control) return fail(control.error());
        aside_ = free_name(server_.data_dir + ".before-pgcm");
        const bool was_here = after(*control, "Database system identifier:") == invitation_.system;
        is_ours_ = was_here && exists(server_.data_dir + "/standby.signal").value_or(false);
        if (is_ours_) return {};
        for (const auto& path : invitation_.elsewhere)
            if (!exists(path).value_or(true))
                return fail(ErrorCode::refused,
                            "the configuration of the primary names " + path + ", which is not here",
                            "make it on this host, too");
        // Its data may be the newest that there are.
        const auto is_listed = [&](const config::Node& node) {
            return node.name.str() == name_ || node.conninfo.get("host") == address_;
        };
        if (was_here && std::ranges::any_of(config_.nodes, is_listed))
            return fail(ErrorCode::refused,
                        "this host is a member of the cluster already, and its server is no standby",
                        "if its agent does not run, start it: systemctl start pgcm-watch; `pgcm status` tells more");
        if (was_here && !server_.runs) return {};
        if (was_here)
            return fail(
                ErrorCode::refused,
                "the server of this host is a primary that left the cluster, and may have what no other node has",
                "stop it, and pgcm join keeps its data directory beside the new one");
        // It has never been started, or was looked at before an interruption.
        if (!exists(server_.data_dir + "/postmaster.opts").value_or(true) || exists(found_empty()).value_or(false))
            return {};
        if (!server_.runs)
            return fail(ErrorCode::refused, server_.data_dir + " has a server that does not run, and may hold anything",
                        "start it, so that pgcm can look; or move the directory away");
        const auto contents = ask(server_, "postgres", std::string{contents_sql});
        if (!contents) return fail(contents.error());
        const auto things = contents->substr(0, contents->find('\n'));
        if (things.empty()) return {};
        return fail(ErrorCode::refused, "the server of this host is not empty: it has " + things,
                    "move its data directory " + server_.data_dir + " away first");
    }

    Invocation control_data() const {
        Invocation control;
        control.argv = {server_.bin_dir + "/pg_controldata", "-D", server_.data_dir};
        control.c_locale = true;
        return control;
    }

    std::string plan() const {
        auto text =
            fmt::format("This host will be the node {} of the cluster \"{}\", a standby with a copy of all its data.",
                        name_, config_.cluster);
        if (server_.exists && !is_ours_)
            text += fmt::format("\nThe server that this host has is stopped, and its directory is kept as {}.", aside_);
        return text;
    }

    std::string found_empty() const { return server_.data_dir + "/pgcm.found-empty"; }

    // What another text is to take the place of.
    static Result<void> keep_beside(const std::string& path, const std::string& next) {
        const auto text = read_file(path);
        if (!text) return fail(text.error());
        if (!*text || **text == next) return {};
        return write_file(free_name(path + ".before-pgcm"), **text);
    }

    // postgresql.conf, pg_hba.conf, and what they include. Only the port stays this host's own. Where they belong into
    // the data directory, the copy of the data finds them there.
    Result<std::string> take_over_files() {
        for (auto [name, text] : invitation_.files) {
            const auto path = server_.config_dir() + "/" + name;
            if (name == "postgresql.conf" && server_.port != their_port_)
                text += fmt::format("\nport = {}  # of this host alone\n", server_.port);
            if (auto made = make_own(parent_of(path)); !made) return fail(made.error());
            if (!is_new_)
                if (auto kept = keep_beside(path, text); !kept) return fail(kept.error());
            if (auto written = write_file(path, text); !written) return fail(written.error());
        }
        return server_.config_dir();
    }

    static std::string free_name(const std::string& wanted) {
        auto name = wanted;
        for (int number = 2; exists(name).value_or(false); ++number) name = fmt::format("{}-{}", wanted, number);
        return name;
    }

    Result<void> configure() {
        if (!is_ours_)
            return steps_.step("take_over", "take over the configuration of the primary",
                               [&] { return take_over_files(); });
        const auto hba_file = server_.config_dir() + "/pg_hba.conf";
        return steps_.step("pg_hba", "let pgcm's roles in", [&] { return steps_.let_roles_in(server_, hba_file); });
    }

    // A directory of the server's user; being there is fine.
    Result<void> make_own(const std::string& path) const {
        if (exists(path).value_or(true)) return {};
        if (auto made = make_directories(path); !made) return made;
        return is_superuser() ? give_away(path, **account_of(server_.owner)) : Result<void>{};
    }

    Result<void> prepare() {
        if (!server_.exists && !server_.name.empty() &&
            !exists(server_.config_dir() + "/postgresql.conf").value_or(true)) {
            auto made = steps_.step("create", "make the server " + server_.called(), [&]() -> Result<std::string> {
                if (auto done = create_server(server_); !done) return fail(done.error());
                const auto now = find_server(server_.data_dir);
                if (!now) return fail(now.error());
                server_.port = now->port;
                // Only its files in /etc are of use.
                if (auto done = remove_tree(server_.data_dir); !done) return fail(done.error());
                is_new_ = true;
                return "port " + server_.port;
            });
            if (!made) return made;
        }
        // Elsewhere than on Debian nobody has made the directory above it.
        if (!request_.dry_run)
            if (auto made = make_own(parent_of(server_.data_dir)); !made) return made;
        if (server_.exists && !is_ours_) {
            auto moved = steps_.step("make_room", "put the server of this host aside", [&]() -> Result<std::string> {
                if (auto noted = write_file(found_empty(), "pgcm join looked at this server\n"); !noted)
                    return fail(noted.error());
                if (server_.runs)
                    if (auto stopped = stop_server(server_); !stopped) return fail(stopped.error());
                server_.runs = false;
                if (auto done = rename_durably(server_.data_dir, aside_); !done) return fail(done.error());
                return "it is kept as " + aside_;
            });
            if (!moved) return moved;
        }
        if (is_ours_ && server_.runs) {
            auto set = steps_.step("settings", "make the settings fit for a failover", [&]() -> Result<std::string> {
                const auto settings = missing_settings(server_);
                if (!settings) return fail(settings.error());
                const auto done = set_settings(server_, *settings);
                return done && need_restart(*settings) ? *done + "; in force after the next start" : done;
            });
            if (!set) return set;
        }
        auto configured = configure();
        if (!configured) return configured;
        auto known = steps_.step("passwords", "write the passwords into " + passfile_of(server_),
                                 [&] { return steps_.add_passwords(server_, invitation_.passwords); });
        if (!known) return known;
        return steps_.step("configuration", "write " + request_.config_file,
                           [&] { return steps_.write_configuration(server_, toml()); });
    }

    std::string toml() const {
        using config::toml_readable;
        using config::with_value;
        auto text = for_this_host(invitation_.toml, name_, server_);
        if (server_.data_dir != config_.server.data_dir) {
            text = with_value(text, "postgres", "data_dir", toml_readable(server_.data_dir));
            text = with_value(text, "postgres", "config_file", "");
        }
        if (address_.starts_with("127."))
            text = with_value(text, "serve", "listen", toml_readable(http_address(address_)));
        const auto name = NodeName::make(name_);
        if (config_.find(*name) != nullptr) return text;
        const auto conninfo =
            postgres::Conninfo::parse("")->set("host", address_).set("port", server_.port).set("user", "pgcm");
        return text + fmt::format("\n[[node]]\nname = {}\nconninfo = {}\nlocal_conninfo = {}\n", toml_readable(name_),
                                  toml_readable(conninfo.str()), toml_readable("host=" + server_.socket_dir));
    }

    // pgcm as the user of the server, who has the passwords. Its steps are told as if they were ours.
    Result<std::string> as_agent(const std::vector<std::string>& words) const {
        Invocation pgcm;
        pgcm.argv = {own_program(), "--config", request_.config_file, "--json"};
        pgcm.argv.insert(pgcm.argv.end(), words.begin(), words.end());
        pgcm.environment = {{"PGCM_NODE", name_}};
        pgcm.run_as = server_.owner;
        pgcm.timeout = 24h * 365;  // each of its steps has a limit
        std::optional<Error> wrong;
        pgcm.on_line = [&](std::string_view line) {
            if (auto step = output::read_step(line); step && request_.progress && step->state == StepState::running)
                request_.progress(*step);
            if (auto error = output::read_error(line)) wrong = std::move(error);
        };
        const auto ended = wait_for(pgcm);
        if (!ended) return fail(ended.error());
        if (ended->ok()) return std::string{};
        return fail(wrong.value_or(to_error(*ended, pgcm)));
    }

    Result<void> become_member() {
        auto copied = steps_.step("copy", "copy the data, and follow the primary", [&]() -> Result<std::string> {
            // A standby that was removed, or whose join was interrupted, may have all that it needs.
            if (is_ours_ && server_.runs && as_agent({"follow"})) return std::string{"it has the data already"};
            return is_ours_ ? as_agent({"demote", "--yes"}) : as_agent({"demote", "--yes", "--method", "basebackup"});
        });
        if (!copied) return copied;
        auto listed = steps_.step("join", "become a member of the cluster", [&] { return as_agent({"join"}); });
        if (!listed) return listed;
        return steps_.start_agent(server_);
    }

    std::string host_, port_ = "5432", code_, name_;
    const SetUpRequest& request_;
    HostSteps steps_;
    Invitation invitation_;
    config::Config config_;
    HostServer server_;
    std::string address_, aside_, their_port_;
    bool is_ours_ = false;  // a copy of the cluster that was begun before
    bool is_new_ = false;   // its files are as they were made
};

}  // namespace

Result<SetUp> join(const std::string& host, const std::string& code, const SetUpRequest& request) {
    return Join(host, code, request).run();
}

}  // namespace pgcm::bootstrap
