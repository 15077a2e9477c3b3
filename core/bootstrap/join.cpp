#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>
#include <thread>

#include "bootstrap/addresses.hpp"
#include "bootstrap/debian_units.hpp"
#include "bootstrap/etcd_access.hpp"
#include "bootstrap/former_cluster.hpp"
#include "bootstrap/host_files.hpp"
#include "bootstrap/host_server.hpp"
#include "bootstrap/host_settings.hpp"
#include "bootstrap/host_steps.hpp"
#include "bootstrap/inviting_cluster.hpp"
#include "bootstrap/mounted_directory.hpp"
#include "bootstrap/other_clusters.hpp"
#include "bootstrap/patroni.hpp"
#include "bootstrap/roles.hpp"
#include "bootstrap/unfinished_server.hpp"
#include "commands/change_log.hpp"
#include "commands/poolers.hpp"
#include "config/load.hpp"
#include "config/values.hpp"
#include "model/json_reader.hpp"
#include "node/admin/key.hpp"
#include "os/clock.hpp"
#include "os/host_shutdown.hpp"
#include "os/process.hpp"
#include "output/json.hpp"
#include "server/data_directory/auto_conf.hpp"
#include "server/data_directory/used_places.hpp"
#include "server/programs.hpp"

namespace pgcm::bootstrap {
namespace {

// The objects that users have created in a server; NULL: none.
constexpr std::string_view contents_sql = R"(
SELECT string_agg(thing, ', ') FROM (
  SELECT 'the database ' || datname AS thing FROM pg_database WHERE datname NOT IN ('postgres', 'template0', 'template1')
  UNION ALL SELECT 'the role ' || rolname FROM pg_roles WHERE oid >= 16384
  UNION ALL SELECT 'the table ' || relname FROM pg_class WHERE oid >= 16384 AND relkind IN ('r', 'p', 'm')) t;
)";

Result<std::string> system_identifier_of(const HostServer& server) {
    auto output = output_of(program({server.bin_dir + "/pg_controldata", "-D", server.data_dir}, server.owner));
    if (!output) return output;
    for (const auto& line : postgres::split(*output, '\n'))
        if (line.starts_with("Database system identifier:")) return line.substr(line.rfind(' ') + 1);
    return fail("pg_controldata printed no system identifier for " + server.data_dir);
}

class Join {
  public:
    Join(InvitingCluster cluster, Conninfo caller_login, const SetUpRequest& request)
        : cluster_(std::move(cluster)),
          caller_login_(std::move(caller_login)),
          request_(request),
          name_(node_name(request)),
          address_(request.address.empty() ? cluster_.client_address : request.address) {}

    Result<SetUp> run() {
        auto ready = check_instance();
        if (ready) ready = check_name_and_address();
        if (ready) ready = check_site();
        if (ready) ready = locate_server();
        if (ready) ready = check_present_node();
        if (ready) ready = server_.exists ? check_existing_server() : check_directory_is_unused();
        if (ready) ready = check_patroni();
        if (ready) ready = check_required_files();
        if (ready) ready = plan_configuration();
        if (ready && !is_standby_)
            ready = server::refuse_if_shared({server_.data_dir, server_.bin_dir, "", config_.state_dir});
        if (ready && !request_.instance.empty()) ready = others_.check_ports_are_free(config_, address_);
        if (ready) ready = check_etcd_for_join(config_, server_);
        if (ready && has_former_state()) ready = check_former_agent_has_ended(config_.state_dir, request_.instance);
        if (ready && request_.agree && !request_.dry_run) ready = request_.agree(plan());
        if (!ready) return fail(ready.error());

        if (!request_.dry_run) enter_server_scope(request_.instance);
        steps_.emplace(request_, "join", server_, config_);
        prepare_host();
        if (under_patroni_)
            await_takeover();
        else
            become_member();
        auto done = steps_->finish();
        if (done && !request_.dry_run && !under_patroni_) done->guarantee = guarantee();
        return done;
    }

  private:
    // The file lacks the cluster-wide keys, and the node may have joined as a delayed or cascading standby.
    std::optional<output::Guarantee> guarantee() const {
        if (replaces_standby_)
            return output::Guarantee{
                0, true, {}, "writes can stop when another voter fails, until the lost standby is back or removed"};

        const auto members = current_members(cluster_, server_);
        const auto joined = config::parse(toml_, request_.config_file, {name_, ""}, false, members);
        if (!members || !joined) return std::nullopt;
        return output::guarantee_of(joined->policy, std::stoi("0" + server_.version));
    }

    // A restored cluster has the system identifier of its original, so that alone does not tell.
    bool has_former_state() const {
        return listed_node() == nullptr ? has_agent_state(config_.state_dir)
                                        : remembers_other_system(config_.state_dir, cluster_.invitation.system);
    }

    void prepare_host() {
        auto& steps = *steps_;
        if (has_former_state()) set_former_state_aside(steps, config_.state_dir);
        steps.step("admission", "add this host to pg_hba.conf on the members", [&]() -> StepResult {
            auto block = request_admission(cluster_, server_, config_);
            if (!block) return fail(block.error());
            hba_block_ = std::move(*block);
            return cluster_.client_address;
        });
        if (is_mount_point(server_.data_dir))
            steps.step("mount_point", "prepare the mount point " + server_.data_dir,
                       [&] { return prepare_mount_point(server_); });
        const bool has_files =
            exists(server_.config_dir() + "/postgresql.conf").value_or(true) && !is_unfinished_server(server_.data_dir);
        if (!server_.exists && server_.is_debian_cluster() && !has_files)
            steps.step("create", "create server " + server_.called(), [&] { return create_debian_cluster(); });
        // Left by an interrupted init. The clone would replace whatever has been put there since.
        if (!server_.is_debian_cluster() && is_unfinished_server(server_.data_dir))
            steps.step("make_room", "move the half-created server aside", [&] {
                return server::with_detail(begin_creation(server_).and_then([&] { return end_creation(server_); }), "");
            });
        if (server_.exists && !is_standby_)
            steps.step("make_room", "move the existing data directory aside", [&] { return move_server_aside(); });
        if (is_standby_ && server_.runs)
            steps.step("settings", "check the settings that a failover needs", [&] { return change_settings(); });
        if (!is_standby_)
            steps.step("take_over", "copy the configuration files of the primary", [&] { return install_files(); });
        steps.step("pg_hba", "add pg_hba.conf entries for pgcm and replicator", [&] { return admit_members(); });
        steps.step("passwords", "add the passwords to " + passfile_of(server_), [&] {
            return server::with_detail(store_passwords(server_, cluster_.invitation.passwords, config_), "");
        });
        steps.step("configuration", "write " + request_.config_file,
                   [&] { return steps_->replace_configuration(toml_); });
        steps.step("admin_key", "write " + node::admin_key_path(config_.state_dir), [&] {
            return server::with_detail(node::store_admin_key(config_.state_dir, cluster_.invitation.admin_key), "");
        });
    }

    void become_member() {
        auto& steps = *steps_;
        steps.step("copy", "clone the primary, and stream from it", [&]() -> StepResult {
            // A standby that was removed, or whose join was interrupted, may have all that it needs.
            if (is_standby_ && server_.runs && as_agent({"follow"})) return "no clone needed";
            return is_standby_ ? as_agent({"demote", "--yes"})
                               : as_agent({"demote", "--yes", "--method", "basebackup"});
        });
        // A node that the others cannot log in to must not become a voter.
        steps.step("logins", "test the logins of pgcm and replicator", [&] {
            return server::with_detail(test_local_logins(server_, *config_.find(*config_.local), address_), "");
        });
        steps.step("join", "add this node to the membership", [&] { return as_agent({"join"}); });
        steps.start_agent();
        steps.step("member_logins", "test the logins on the other members", [&] { return test_members(); });
        if (is_superuser())
            steps.step("routes", "check that clients can reach this node", [&] { return check_routes(); });
    }

    // The configuration lists this node already, and it streams.
    void await_takeover() {
        steps_->step("logins", "test the logins of pgcm and replicator", [&] {
            return server::with_detail(test_local_logins(server_, *config_.find(*config_.local), address_), "");
        });
        prepare_takeover(*steps_, server_, request_);
    }

    // --- checks, which change nothing

    Result<void> check_patroni() {
        const auto patroni = runs_under_patroni(server_, request_);
        if (!patroni) return fail(patroni.error());
        under_patroni_ = *patroni;
        if (!under_patroni_) return {};
        if (is_standby_ && listed_node() != nullptr)
            return missing_settings(server_, address_).and_then(check_needs_no_restart);
        return fail(
            ErrorCode::refused,
            fmt::format("Patroni runs the local server, and the cluster's configuration has no standby {}", name_),
            "specify Patroni's name for this node with --name NAME, or import the list of all members on the "
            "primary and run pgcm init --adopt again");
    }

    const config::Node* listed_node() const {
        const auto name = NodeName::make(name_);
        return name ? cluster_.config.find(*name) : nullptr;
    }

    // The configuration file and the unit of another cluster of this host must not be replaced.
    Result<void> check_instance() const {
        const auto& invited = cluster_.invitation.instance;
        if (invited == request_.instance) return {};
        if (invited.empty())
            return fail(ErrorCode::usage, "the invitation is for the default cluster of its hosts, not for an instance",
                        "omit --instance");
        return fail(ErrorCode::usage, "the invitation is for instance " + invited, "use --instance " + invited);
    }

    Result<void> check_name_and_address() const {
        if (const auto name = NodeName::make(name_); !name) return fail(name.error());
        const bool on_loopback = cluster_.client_address.starts_with("127.") || cluster_.client_address == "::1";
        if (!request_.address.empty())
            if (auto usable = check_address(address_, on_loopback); !usable) return usable;

        const auto* node = listed_node();
        if (node == nullptr || node->conninfo.get("host") == address_) return {};
        return fail(ErrorCode::refused,
                    fmt::format("the cluster already has a node {}, at {}", name_,
                                node->conninfo.get("host").value_or("another address")),
                    "choose another name with --name NAME, or remove the old node: pgcm remove " + shell_quoted(name_));
    }

    Result<void> check_site() const {
        if (!config::is_utf8(request_.site)) return fail(ErrorCode::usage, "--site is not UTF-8");
        const auto* node = listed_node();
        if (node != nullptr && !request_.site.empty() && (node->site != request_.site || node->passive != is_passive()))
            return fail(ErrorCode::refused, name_ + " is a member already, with other values of site and passive",
                        "change them with `pgcm alter`");
        if (request_.is_passive && request_.site == cluster_.primary.site)
            return fail(ErrorCode::refused, "the primary is in site " + request_.site + ", which cannot be passive",
                        "name another site, or omit --passive");
        return {};
    }

    Result<void> locate_server() {
        const auto& theirs = cluster_.config.server;
        const auto installation = server::find_installation(cluster_.invitation.version, theirs.bin_dir);
        if (!installation) return fail(installation.error());
        auto found = find_server(request_.data_dir.empty() ? theirs.data_dir : request_.data_dir, installation->bin_dir,
                                 others_.server_search());
        if (!found) return fail(found.error());
        server_ = std::move(*found);
        server_.version = installation->version;
        server_.bin_dir = installation->bin_dir;
        if (!request_.instance.empty()) server_.passfile = instance_passfile(server_, request_.instance);
        if (auto free = others_.check_server_is_free(server_); !free) return free;
        if (auto named = check_instance_passfile(server_, cluster_.config); !named) return named;

        // /etc/postgresql/15/main/postgresql.conf
        const auto path = postgres::split(theirs.config_file, '/');
        const bool is_debian_cluster =
            path.size() == 6 && path[2] == "postgresql" && server_.data_dir == theirs.data_dir;
        server_.name = is_debian_cluster ? path[4] : "";
        return server_.runs ? find_superuser(server_, caller_login_) : Result<void>{};
    }

    // The configuration file that this join would replace may be in use.
    Result<void> check_present_node() const {
        const auto present = config::load(request_.config_file);
        if (!present || !present->local || present->server.data_dir.empty()) return {};

        const auto& data_dir = present->server.data_dir;
        if (real_place(data_dir) != real_place(server_.data_dir)) {
            const auto other = find_server(data_dir, present->server.bin_dir);
            if (!other || !other->runs) return {};
            return fail(ErrorCode::refused, request_.config_file + " belongs to the running server in " + data_dir,
                        "name it with --pgdata if it is to join; otherwise stop it and its agent first");
        }

        // One server under two names would raise the majority without adding a vote.
        const auto* member = cluster_.config.find(*present->local);
        if (member == nullptr || member == listed_node() || member->conninfo.get("host") != address_) return {};
        return fail(ErrorCode::refused, "this host is already a member of the cluster, as " + member->name.str(),
                    "use --name " + shell_quoted(member->name.str()) + ", or remove that node first");
    }

    // A standby of a site that was taken over may have the only copy of some commits, and then has no upstream.
    Result<void> check_keeps_no_commits() const {
        const auto* node = listed_node();
        if (node == nullptr || !node->passive) return {};
        if (server_.runs) {
            const auto streams =
                query_as_superuser(server_, "SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming'");
            if (!streams) return fail(streams.error());
            if (!streams->rows.empty()) return {};
        }
        return fail(
            ErrorCode::refused,
            name_ + " is a passive member that does not stream, and may have commits that a takeover has left behind",
            "start its agent; on the alert commits_kept, copy the rows that you need, then run `pgcm demote`");
    }

    Result<void> check_existing_server() {
        const auto system = system_identifier_of(server_);
        if (!system) return fail(system.error());
        if (*system != cluster_.invitation.system) return check_server_is_empty();
        is_standby_ = exists(server_.data_dir + "/standby.signal").value_or(false);
        if (is_standby_) return check_keeps_no_commits();

        // A former primary may have the newest data.
        if (listed_node() != nullptr || hosts_of(cluster_.config).contains(address_))
            return fail(ErrorCode::refused,
                        "this host is already a member of the cluster, and its server is not a standby",
                        "if its agent is not running, start it: systemctl start pgcm-watch");
        if (!server_.runs) return {};
        return fail(ErrorCode::refused,
                    "the local server is a primary that left the cluster, and may have data that no member has",
                    "stop it and run pgcm join again; its data directory will be kept");
    }

    // A join writes the configuration before it copies any data.
    bool continues_earlier_join() const {
        const auto earlier = config::load(request_.config_file);
        return earlier && earlier->cluster == cluster_.config.cluster && earlier->server.data_dir == server_.data_dir;
    }

    // The clone replaces the directory. An interrupted join has left only configuration files and parts of a server.
    Result<void> check_directory_is_unused() const {
        if (has_user_objects(server_.data_dir) && !continues_earlier_join())
            return fail(ErrorCode::refused,
                        server_.data_dir + " lacks PG_VERSION, but has databases or tables that the clone would delete",
                        "move that directory away, or choose another one with --pgdata DIR");

        const auto names = names_in(server_.data_dir).value_or(Paths{});
        const bool has_parts_of_server = std::ranges::any_of(names, server::is_postgres_directory);
        if ((has_parts_of_server && continues_earlier_join()) || is_unfinished_server(server_.data_dir)) return {};

        const auto is_part_of_server = [&](const std::string& name) {
            const auto inside = names_in(server_.data_dir + "/" + name);
            return server::is_postgres_directory(name) || server::is_postgres_file(name) || name == "log" ||
                   name == base_name(found_empty()) || (inside && inside->empty());
        };
        const auto is_expected = [&](const std::string& name) {
            const auto is_installed = [&](const auto& file) {
                return name.starts_with(postgres::split(file.first, '/').front());
            };
            return name == "lost+found" || name.starts_with(server::inner_copy_prefix) ||
                   name.starts_with("postgresql.auto.conf") || server::is_configuration(name) ||
                   std::ranges::any_of(cluster_.files, is_installed) ||
                   (has_parts_of_server && is_part_of_server(name));
        };
        const auto other = std::ranges::find_if_not(names, is_expected);
        if (other == names.end()) return {};
        return fail(ErrorCode::refused,
                    fmt::format("{} is not a data directory, and not empty: it has {}", server_.data_dir, *other),
                    "move that away, or choose another directory with --pgdata DIR");
    }

    std::string found_empty() const { return server_.data_dir + "/pgcm.found-empty"; }

    Result<void> check_server_is_empty() const {
        const bool never_started = !exists(server_.data_dir + "/postmaster.opts").value_or(true);
        if (never_started || exists(found_empty()).value_or(false)) return {};
        if (!server_.runs)
            return fail(ErrorCode::refused,
                        "cannot check whether the server in " + server_.data_dir + " is empty: it is not running",
                        "start it, or move the directory away");

        const auto contents = query_as_superuser(server_, std::string{contents_sql});
        if (!contents) return fail(contents.error());
        const auto objects = contents->single();
        if (!objects) return {};
        return fail(ErrorCode::refused, "the local server is not empty: it has " + *objects,
                    "stop it, and move its data directory " + server_.data_dir + " away");
    }

    Result<void> check_required_files() const {
        if (const auto passfile = read_passfile(server_); !passfile) return fail(passfile.error());
        if (is_standby_) return {};
        for (const auto& path : cluster_.external_files)
            if (!exists(path).value_or(true))
                return fail(ErrorCode::refused,
                            "the configuration of the primary needs " + path + ", which is missing here",
                            "create that file on this host");
        return {};
    }

    void adapt_http_addresses() {
        std::set<std::string> entries;
        bool changed = false;
        for (const auto& entry : cluster_.config.serve.listen) {
            const auto here = http_address_for_standby(entry, address_);
            changed = changed || here != entry;
            entries.insert(config::toml_readable(here));
        }
        if (changed)
            toml_ = config::with_value(toml_, "serve", "listen", fmt::format("[{}]", fmt::join(entries, ", ")));
    }

    // The port of the primary's first network address, or the default.
    int http_port() const {
        for (const auto& entry : cluster_.config.serve.listen)
            if (!entry.starts_with("unix:")) return std::atoi(entry.substr(entry.rfind(':') + 1).c_str());
        return default_http_port;
    }

    bool is_passive() const { return request_.is_passive || cluster_.config.is_passive_site(request_.site); }

    std::string site_keys() const {
        if (request_.site.empty()) return "";
        return fmt::format("site = {}\n{}", config::toml_readable(request_.site),
                           is_passive() ? "passive = true\n" : "");
    }

    Result<void> plan_configuration() {
        JoiningHost host{name_, address_};
        if (auto present = config::load(request_.config_file)) host.present = std::move(*present);
        const auto with_files = with_files_of_this_host(cluster_.toml, cluster_.config, host);
        if (!with_files) return fail(with_files.error());

        toml_ = for_this_host(with_hooks_of_this_host(*with_files, cluster_.config, host), name_, server_);
        const auto set = [&](std::string_view section, std::string_view key, const std::string& value) {
            toml_ = config::with_value(toml_, section, key, value.empty() ? "" : config::toml_readable(value));
        };
        if (server_.data_dir != cluster_.config.server.data_dir) {
            set("postgres", "data_dir", server_.data_dir);
            set("postgres", "config_file", "");
        }
        if (server_.bin_dir != cluster_.config.server.bin_dir) set("postgres", "bin_dir", server_.bin_dir);
        if (address_.starts_with("127."))
            toml_ = config::with_value(toml_, "serve", "listen", http_listen_value(address_, http_port()));
        else
            adapt_http_addresses();

        // A clone gets the primary's unix_socket_directories.
        auto standby = server_;
        if (const auto& socket = cluster_.primary.local_conninfo; socket && !(is_standby_ && server_.runs))
            standby.socket_dir = socket->get("host").value_or(server_.socket_dir);
        if (listed_node() == nullptr)
            toml_ += "\n" + node_section(name_, address_, standby, cluster_.primary.conninfo) + site_keys();
        return config::parse(toml_, request_.config_file, {name_, ""}).transform([&](const config::Config& parsed) {
            config_ = parsed;
        });
    }

    std::string plan() const {
        auto text = fmt::format("This host will be the standby {} of cluster \"{}\".", name_, config_.cluster);
        if (server_.exists && !is_standby_)
            text += fmt::format("\nIts server will be stopped, and the data directory kept as {}.",
                                data_backup_name(server_));
        if (is_standby_)
            text += "\nIf it has transactions that the primary lacks, it is rewound or cloned, and they are lost.";
        if (config_.hooks != cluster_.config.hooks) text += "\nIt keeps its own hooks in " + request_.config_file + ".";
        return text;
    }

    // --- steps

    // Only its files in /etc are needed.
    StepResult create_debian_cluster() {
        if (auto done = create_server(server_); !done) return fail(done.error());
        has_default_files_ = true;

        auto done = remove_data_directory(server_);
        if (done) done = end_creation(server_);
        if (done)
            done = find_server(server_.data_dir, server_.bin_dir).transform([&](const HostServer& created) {
                server_.port = created.port;
            });
        if (done) done = plan_configuration();
        return server::with_detail(done, "port " + server_.port);
    }

    StepResult move_server_aside() {
        const auto backup = data_backup_name(server_);
        auto done = write_file(found_empty(), "pgcm join has checked this server\n");
        if (done && server_.runs) done = steps_->stop_server();
        if (done) done = move_data_directory(server_, backup);
        return server::with_detail(done, "kept as " + backup);
    }

    StepResult change_settings() const {
        const auto settings = missing_settings(server_, address_);
        if (!settings) return fail(settings.error());
        const auto done = set_settings(server_, *settings);
        return done && need_restart(*settings) ? *done + "; takes effect after a restart" : done;
    }

    Result<void> install_file(const std::string& path, const std::string& text) const {
        if (auto made = create_directory_for(server_, parent_of(path)); !made) return made;
        const auto old_text = [&] {
            const AsOwner owner{parent_of(path)};
            return read_file(path);
        }();
        if (!old_text) return fail(old_text.error());
        if (*old_text == text) return {};
        if (*old_text && !has_default_files_)
            if (auto kept = write_file(backup_name(path), **old_text); !kept) return kept;
        return write_file(path, text);
    }

    // The clone keeps the configuration files that it finds in the data directory.
    StepResult install_files() const {
        auto files = cluster_.files;
        auto auto_conf = cluster_.auto_conf;
        const auto set_for_this_host = [&](const std::string& name, const std::string& value,
                                           const std::string& of_primary) {
            if (value == of_primary) return;
            files["postgresql.conf"] +=
                fmt::format("\n{} = {}  # for this host only\n", name, server::configuration_quoted(value));
            if (server::parameter_in(auto_conf, name)) auto_conf = server::with_parameters(auto_conf, {{name, value}});
        };
        set_for_this_host("port", server_.port, cluster_.port);
        set_for_this_host("listen_addresses", listen_addresses_for_standby(cluster_.listen_addresses, address_),
                          cluster_.listen_addresses);

        auto done = create_directory_for(server_, parent_of(server_.data_dir));
        if (done) done = create_directory_for(server_, server_.config_dir());
        for (const auto& [name, text] : files)
            if (done) done = install_file(server_.config_dir() + "/" + name, text);
        if (done && auto_conf != cluster_.auto_conf)
            done = install_file(server_.data_dir + "/postgresql.auto.conf", auto_conf);
        return server::with_detail(done, server_.config_dir());
    }

    StepResult admit_members() {
        const auto& file = cluster_.hba_file;
        hba_block_.file = is_absolute(file) ? file : server_.config_dir() + "/" + file;
        if (server_.runs) {
            const auto own = query_as_superuser(server_, "SELECT current_setting('hba_file'), current_setting('ssl')");
            if (!own) return fail(own.error());
            hba_block_.file = own->single().value_or("");
            hba_block_.requires_tls = hba_block_.requires_tls && own->rows.at(0).at(1) == "on";
        }
        return steps_->write_hba_block(hba_block_);
    }

    // Runs pgcm as the server's owner, and reports its steps as ours. Returns what it has left to the operator.
    StepResult as_agent(const std::vector<std::string>& words) {
        Invocation pgcm;
        pgcm.argv = {own_program(), "--config", request_.config_file, "--json"};
        pgcm.argv.insert(pgcm.argv.end(), words.begin(), words.end());
        pgcm.environment = {{"PGCM_NODE", name_}, {commands::nested_command_variable, "1"}};
        pgcm.run_as = server_.owner;
        pgcm.timeout = 24h * 365;  // each of its steps has a limit
        std::optional<Error> wrong;
        std::string left_to_do;
        pgcm.on_line = [&](std::string_view line) {
            const auto step = output::read_step(line);
            if (step && request_.progress && step->state == StepState::running) request_.progress(*step);
            if (step && (step->name == commands::pooler_files_step || step->name == commands::lost_standby_step))
                left_to_do += (left_to_do.empty() ? "" : "; ") + step->detail;
            if (step && step->name == commands::lost_standby_step) replaces_standby_ = true;
            if (auto error = output::read_error(line)) wrong = std::move(error);
        };
        const auto ended = wait_for(pgcm);
        if (!ended) return fail(ended.error());
        if (ended->ok()) return left_to_do;
        return fail(wrong.value_or(to_error(*ended, pgcm)));
    }

    // The agents need a moment to load the new membership. An alert that lasts longer does not fail the join.
    void wait_until_healthy() {
        const SystemClock clock;
        const auto deadline = clock.now() + 5s;
        while (!as_agent({"status"}) && clock.now() < deadline) std::this_thread::sleep_for(200ms);
    }

    // A member that is down does not fail the join: this host may be its replacement.
    StepResult test_members() {
        std::vector<std::string> down;
        for (const auto& node : config_.nodes) {
            if (node.name == config_.local) continue;
            const auto tested = test_remote_logins(server_, node, Unreachable::passes);
            if (!tested) return fail(tested.error());
            if (!*tested) down.push_back(node.name.str());
        }
        if (down.empty() && is_superuser()) wait_until_healthy();
        return down.empty() ? "" : fmt::format("unreachable, not tested: {}", fmt::join(down, ", "));
    }

    // The agent and the hosts of the proxies need a moment. What they have not done by then is left to the operator.
    StepResult check_routes() const {
        const SystemClock clock;
        const auto status =
            program({own_program(), "--config", request_.config_file, "--json", "status"}, server_.owner);
        for (const auto deadline = clock.now() + 10s;; std::this_thread::sleep_for(500ms)) {
            auto missing = route_alert(wait_for(status).value_or(Outcome{}).output);
            if (missing.empty() || clock.now() >= deadline) return missing;
        }
    }

    std::string route_alert(const std::string& status_json) const {
        const auto status = read_json(status_json, IfMalformed::discard);
        if (!status.contains("alerts")) return "not checked, because `pgcm status` failed";
        for (const auto& alert : status.at("alerts")) {
            const bool is_unchecked = alert.at("code") == name_of(AlertCode::agent_missing) && is_systemd_running();
            if (alert.at("node") == name_ && (is_unchecked || alert.at("code") == name_of(AlertCode::not_routed)))
                return alert.at("text");
        }
        return "";
    }

    const InvitingCluster cluster_;
    const Conninfo caller_login_;
    const SetUpRequest& request_;
    const std::string name_, address_;
    const OtherClusters others_{request_};
    HostServer server_;
    std::string toml_;
    config::Config config_;  // what toml_ means
    node::HbaBlock hba_block_;
    bool is_standby_ = false;  // of this cluster already
    bool under_patroni_ = false;
    bool replaces_standby_ = false;   // which is down, but still a member
    bool has_default_files_ = false;  // which need no backup
    std::optional<HostSteps> steps_;
};

}  // namespace

Result<SetUp> join(const std::string& host, const std::string& code, const SetUpRequest& request) {
    if (auto allowed = may_set_up(request); !allowed) return fail(allowed.error());
    auto caller_login = node::clear_postgres_environment();
    auto cluster = contact_cluster(host, code);
    if (!cluster) return fail(cluster.error());
    return Join(std::move(*cluster), std::move(caller_login), request).run();
}

}  // namespace pgcm::bootstrap
