#include <fmt/format.h>
#include <fmt/ranges.h>

#include "bootstrap/addresses.hpp"
#include "bootstrap/etcd_access.hpp"
#include "bootstrap/former_cluster.hpp"
#include "bootstrap/host_server.hpp"
#include "bootstrap/host_settings.hpp"
#include "bootstrap/host_steps.hpp"
#include "bootstrap/invitation.hpp"
#include "bootstrap/mounted_directory.hpp"
#include "bootstrap/other_clusters.hpp"
#include "bootstrap/patroni.hpp"
#include "bootstrap/roles.hpp"
#include "bootstrap/unfinished_server.hpp"
#include "config/directory.hpp"
#include "config/instance.hpp"
#include "config/load.hpp"
#include "config/upgraded_paths.hpp"
#include "config/values.hpp"
#include "model/slot_names.hpp"
#include "node/admin/key.hpp"
#include "node/admission.hpp"
#include "os/host_shutdown.hpp"
#include "os/removal.hpp"
#include "postgres/lock_keys.hpp"
#include "postgres/password.hpp"

namespace pgcm::bootstrap {
namespace {

constexpr std::string_view invited_for = "1 hour";

// What init needs to know about a running server.
struct ServerState {
    bool is_standby = false, has_tls = false, has_clients = false, knows_invitations = false;
    std::string system_identifier, standbys, other_failover_tool, hba_error;
};

Result<ServerState> state_of(const HostServer& server) {
    const auto result = query_as_superuser(server, R"(
SELECT pg_is_in_recovery(), current_setting('ssl')::boolean,
       bool_or(backend_type = 'client backend' AND application_name <> 'pgcm'), to_regrole('pgcm_join') IS NOT NULL,
       (SELECT system_identifier FROM pg_control_system()),
       string_agg(coalesce(host(client_addr), application_name), ', ')
           FILTER (WHERE backend_type = 'walsender' AND datname IS NULL),
       min(application_name) FILTER (WHERE application_name ~* '^(patroni|repmgr|pg_?auto_?failover)'),
       (SELECT 'line ' || line_number || ': ' || error FROM pg_hba_file_rules WHERE type IS NULL LIMIT 1)
  FROM pg_stat_activity)");
    if (!result) return fail(result.error());

    const auto column = [&](std::size_t number) { return result->rows.at(0).at(number).value_or(""); };
    return ServerState{column(0) == "t", column(1) == "t", column(2) == "t", column(3) == "t",
                       column(4),        column(5),        column(6),        column(7)};
}

class Init {
  public:
    Init(std::string cluster, const SetUpRequest& request) : cluster_(std::move(cluster)), request_(request) {}

    Result<SetUp> run() {
        auto ready = may_set_up(request_);
        if (ready) ready = load_existing_configuration();
        if (ready) ready = locate_server();
        if (ready) ready = choose_address();
        if (ready) ready = choose_ports();
        if (ready) ready = server_.runs ? check_server() : plan_configuration();
        if (ready) ready = check_etcd();
        if (ready) ready = complete_etcd_endpoints();
        if (ready && has_former_state()) ready = check_former_agent_has_ended(config_.state_dir, request_.instance);
        if (ready && request_.agree && !request_.dry_run) ready = request_.agree(plan());
        if (!ready) return fail(ready.error());

        if (!request_.dry_run) enter_server_scope(request_.instance);
        steps_.emplace(request_, "init", server_, config_);
        run_steps();
        auto done = steps_->finish();
        if (done) done->join_line = join_line_;
        if (done && !request_.dry_run && !under_patroni_) done->guarantee = guarantee();
        return done;
    }

  private:
    bool has_former_state() const { return !keeps_configuration_ && has_agent_state(config_.state_dir); }

    void run_steps() {
        using server::with_detail;
        auto& steps = *steps_;
        if (has_former_state()) set_former_state_aside(steps, config_.state_dir);
        if (is_mount_point(server_.data_dir))
            steps.step("mount_point", "prepare the mount point " + server_.data_dir,
                       [&] { return prepare_mount_point(server_); });
        if (!server_.exists)
            steps.step("create", "create server " + server_.called(), [&] {
                const auto created = create_server(server_).and_then([&] { return end_creation(server_); });
                return with_detail(created, server_.data_dir);
            });
        if (const auto& source = request_.source)
            steps.step("restore", "restore " + source->what, [&] { return source->restore(server_); });
        if (!server_.runs) steps.step("start", "start the server", [&] { return start_and_check_server(); });
        steps.step("settings", settings_plan(), [&] { return change_settings(); });
        steps.step("roles", "create the roles pgcm and replicator, and the database pgcm", [&] {
            return with_detail(create_roles(server_, roles_, config_), "passwords are in " + passfile_of(server_));
        });
        steps.step("pg_hba", "add pg_hba.conf entries for pgcm and replicator", [&] { return admit_members(); });
        steps.step("logins", "test the logins of pgcm and replicator",
                   [&] { return with_detail(test_local_logins(server_, local_node(), address_), ""); });
        // A stored membership got its etcd from an earlier init, or from `config set`.
        if (config_.lease.etcd.votes > 0 && config_.policy.members == Edition{})
            steps.step("etcd", fmt::format("claim the name \"{}\" in etcd", config_.cluster),
                       [&] { return with_detail(claim_name_in_etcd(config_, server_, state_.system_identifier), ""); });
        steps.step("configuration", "write " + request_.config_file, [&]() -> StepResult {
            if (!keeps_configuration_) return steps.replace_configuration(toml_);
            if (added_endpoints_.empty()) return "kept the existing file";
            return steps.write_configuration(toml_);
        });
        steps.step("invite", fmt::format("allow hosts to join for {}", invited_for), [&] { return invite(); });
        if (request_.source)
            steps.step("archive", "archive to the same repository",
                       [&] { return request_.source->continue_archive(server_, config_); });
        if (under_patroni_) return prepare_takeover(steps, server_, request_);
        // An agent checks only at its start whether it has to maintain pg_hba.conf.
        steps.start_agent(keeps_configuration_ && !state_.knows_invitations);
    }

    Result<void> check_may_restore() const {
        if (keeps_configuration_)
            return fail(ErrorCode::refused,
                        "--restore creates a new cluster, and this host has one: " + request_.config_file,
                        "to restore that one, run `pgcm restore`; otherwise move the file away");
        if (server_.bin_dir != request_.source->bin_dir)
            return fail(ErrorCode::refused, "server " + server_.called() + " has another version than the backup",
                        "remove it, or choose another directory with --pgdata DIR");

        // A base backup has never run either, and may be the last copy of its data.
        const auto has_file = [this](const char* name) { return exists(server_.data_dir + name).value_or(true); };
        if (!has_file("/postmaster.opts") && !has_file("/backup_label") && !has_user_objects(server_.data_dir))
            return {};
        return fail(ErrorCode::refused,
                    "--restore would replace the server " + server_.called() + ", which has been in use",
                    server_.is_debian_cluster()
                        ? fmt::format("if the package has just created it: sudo pg_dropcluster --stop {} {}",
                                      server_.version, server_.name)
                        : "move its data directory away");
    }

    const config::Node& local_node() const { return *config_.find(*config_.local); }

    bool creates_cluster() const { return !keeps_configuration_ && !request_.adopt && state_.standbys.empty(); }

    output::Guarantee guarantee() const {
        auto now = output::guarantee_of(config_.policy, major_version());
        if (!keeps_configuration_ && config_.durability == config::Durability::automatic)
            now.text += "; with three nodes, no acknowledged commit is lost";
        if (!keeps_configuration_ && config_.durability == config::Durability::adaptive)
            now.text += "; with three nodes, or two and a third vote, no acknowledged commit is lost";
        return now;
    }

    int major_version() const { return std::stoi("0" + server_.version); }

    // Adaptive durability needs a failover by promises.
    config::Durability default_durability() const {
        constexpr int first_with_promises = 13;
        return major_version() >= first_with_promises ? config::Durability::adaptive : config::Durability::automatic;
    }

    Result<void> check_requested_durability() const {
        if (!request_.durability) return {};
        if (request_.durability == config::Durability::adaptive && default_durability() != request_.durability)
            return fail(ErrorCode::usage, "--durability adaptive needs PostgreSQL 13 or later",
                        "use --durability auto");
        if (keeps_configuration_ && request_.durability != config_.durability)
            return fail(ErrorCode::usage, "--durability cannot change an existing cluster",
                        fmt::format("pgcm config set cluster.durability={}", name_of(*request_.durability)));
        // The agent would remove standbys that are not members yet from synchronous_standby_names.
        if (!keeps_configuration_ && !state_.standbys.empty())
            return fail(ErrorCode::usage, "--durability cannot be used for a server that already has standbys",
                        "omit it, join the standbys, then run: pgcm config set cluster.durability=MODE");
        return {};
    }

    Result<void> check_etcd() const {
        auto present = config_.lease.etcd;
        present.votes = 0;
        // An earlier init may have added members.
        std::erase_if(present.endpoints,
                      [&](const std::string& url) { return !std::ranges::contains(request_.etcd.endpoints, url); });
        if (keeps_configuration_ && !request_.etcd.endpoints.empty() && request_.etcd != present)
            return fail(ErrorCode::usage, "--etcd cannot change an existing cluster",
                        "omit it; to change the endpoints, run: pgcm config set lease.etcd=URL");

        // A member of etcd that is down must not prevent a new invitation.
        if (keeps_configuration_ && state_.knows_invitations) return {};
        return check_etcd_for_init(config_, server_, state_.system_identifier);
    }

    // With one endpoint, the loss of its host would prevent the failover that it may need.
    Result<void> complete_etcd_endpoints() {
        const bool is_in_use =
            config_.policy.members != Edition{} || (keeps_configuration_ && state_.knows_invitations);
        if (is_in_use) return {};

        auto added = usable_unlisted_members(config_, server_);
        if (!added) return fail(added.error());
        added_endpoints_ = std::move(*added);
        if (added_endpoints_.empty()) return {};

        auto& endpoints = config_.lease.etcd.endpoints;
        endpoints.insert(endpoints.end(), added_endpoints_.begin(), added_endpoints_.end());
        toml_ = config::with_value(toml_, "lease", "etcd", config::toml_array(endpoints));
        return {};
    }

    Result<void> load_existing_configuration() {
        if (!exists(request_.config_file).value_or(true)) return {};
        const auto file = config::read_file(request_.config_file);
        if (!file) return fail(file.error());
        if (config::is_unedited_example(request_.config_file)) return {};

        auto config = config::load(request_.config_file);
        if (!config) return fail(config.error());
        if (!config->local)
            return fail(ErrorCode::usage, request_.config_file + " exists, and has no node for this host",
                        "set cluster.local in that file, or move it away");
        if (const auto instance = config::instance_of(*config); !instance.empty() && instance != request_.instance)
            return fail(ErrorCode::usage, request_.config_file + " belongs to instance " + instance,
                        "use --instance " + instance);
        config_ = std::move(*config);
        toml_ = file->text;
        if (config::has_upgraded_paths(config_))
            toml_ = config::with_paths(toml_, config::ServerPaths::of(config_.server));
        keeps_configuration_ = true;
        return {};
    }

    Result<void> locate_server() {
        auto found =
            find_server(request_.data_dir.empty() ? config_.server.data_dir : request_.data_dir,
                        request_.source ? request_.source->bin_dir : config_.server.bin_dir, others_.server_search());
        if (!found) return fail(found.error());
        server_ = std::move(*found);
        if (!request_.instance.empty()) server_.passfile = instance_passfile(server_, request_.instance);
        if (auto free = others_.check_server_is_free(server_); !free) return free;
        if (auto named = check_instance_passfile(server_, config_); !named) return named;
        if (keeps_configuration_ && real_place(server_.data_dir) != real_place(config_.server.data_dir))
            return fail(ErrorCode::usage, request_.config_file + " belongs to the server in " + config_.server.data_dir,
                        "move that file away, or specify another one with --config FILE");
        if ((request_.adopt || request_.before_pause) && !server_.runs)
            return fail(ErrorCode::refused, "cannot adopt server " + server_.called() + ": it is not running",
                        "start it, or omit --adopt to create a new cluster");
        if (request_.source) return check_may_restore();
        if (keeps_configuration_ && !server_.runs && has_other_members())
            return fail(ErrorCode::refused,
                        "server " + server_.called() + " is not running, and another node may be the primary",
                        "let the agent start it: sudo systemctl restart pgcm-watch; for a new cluster, move " +
                            request_.config_file + " away");
        return {};
    }

    // The slots tell even if the membership file is lost.
    bool has_other_members() const {
        if (config_.policy.members != Edition{} && config_.nodes.size() > 1) return true;

        const auto slots = names_in(server_.data_dir + "/pg_replslot").value_or(std::vector<std::string>{});
        return std::ranges::any_of(slots, [&](const auto& slot) { return has_own_prefix(config_.server.slot, slot); });
    }

    Result<void> choose_address() {
        const auto check = [&] { return check_address(address_, address_.starts_with("127.")); };
        address_ = request_.address;
        if (!address_.empty()) return check();
        if (keeps_configuration_) {
            address_ = node::configured_host(local_node());
            if (check()) return {};
        }
        return first_host_address().transform([&](const std::string& first) { address_ = first; });
    }

    Result<void> choose_ports() {
        if (keeps_configuration_ && request_.http_port != 0)
            return fail(ErrorCode::usage, "--http-port cannot change an existing cluster",
                        "omit it, and edit serve.listen in " + request_.config_file);
        if (keeps_configuration_ || (request_.instance.empty() && request_.http_port == 0)) return {};
        return others_.choose_http_port(request_.http_port, address_).transform([&](int port) { http_port_ = port; });
    }

    // Changes nothing.
    Result<void> check_server() {
        if (auto found = find_superuser(server_, caller_login_); !found) return found;
        auto state = state_of(server_);
        if (!state) return fail(state.error());
        state_ = std::move(*state);
        if (state_.is_standby)
            return fail(ErrorCode::refused, "server " + server_.called() + " is a standby",
                        "run pgcm init on its primary, and pgcm join here");

        if (auto planned = plan_configuration(); !planned) return planned;
        auto settings = missing_settings(server_, address_);
        if (!settings) return fail(settings.error());
        settings_ = std::move(*settings);
        if (creates_cluster()) {
            const auto retention = missing_wal_retention(server_);
            if (!retention) return fail(retention.error());
            settings_.insert(settings_.end(), retention->begin(), retention->end());
        }

        if (auto alone = check_other_failover_tool(); !alone) return alone;
        // The server would neither reload such a file nor start with it.
        if (!state_.hba_error.empty())
            return fail(ErrorCode::refused, "pg_hba.conf is invalid at " + state_.hba_error, "correct that line");
        // A dry run shows the restart in its plan; the clients may be gone by then.
        if (state_.has_clients && need_restart(settings_) && !request_.restart && !request_.dry_run)
            return fail(ErrorCode::refused,
                        "setting " + words_of(settings_) + " requires a restart, and clients are connected",
                        "use --restart to restart the server and disconnect its clients");
        return plan_roles(server_, hosts_of(config_)).transform([&](const RolePlan& plan) { roles_ = plan; });
    }

    // Two tools that both promote standbys would create two primaries.
    Result<void> check_other_failover_tool() {
        const auto patroni =
            keeps_configuration_ || state_.other_failover_tool.empty() ? runs_under_patroni(server_, request_) : false;
        if (!patroni) return fail(patroni.error());
        under_patroni_ = *patroni;
        if (under_patroni_) return check_needs_no_restart(settings_);
        if (state_.other_failover_tool.empty()) return {};

        return fail(ErrorCode::refused,
                    "another failover tool is connected to the server: " + state_.other_failover_tool,
                    state_.other_failover_tool.starts_with("Patroni")
                        ? "stopping Patroni stops the server; follow /usr/share/doc/pgcm/docs/from-patroni.md"
                        : "stop it on all hosts first");
    }

    Result<void> plan_configuration() {
        if (auto checked = check_requested_durability(); !checked) return checked;
        if (keeps_configuration_) return {};
        const auto node = node_name(request_);
        auto etcd = request_.etcd;
        etcd.endpoints.insert(etcd.endpoints.end(), added_endpoints_.begin(), added_endpoints_.end());
        toml_ = for_this_host(with_etcd(new_configuration(node), etcd), node, server_);
        auto parsed = config::parse(toml_, request_.config_file, {node, ""});
        if (parsed) {
            config_ = std::move(*parsed);
            return {};
        }

        // The value came from an option; the position is in a file that does not exist yet.
        auto& what = parsed.error().what;
        if (const auto key = what.find(": lease."); key != std::string::npos) what.erase(0, key + 2);
        return fail(parsed.error());
    }

    // With channel binding, the password proves that the TLS connection ends at the server.
    Conninfo tls_options() const {
        constexpr int first_with_channel_binding = 13;  // in libpq
        return Conninfo{}
            .set("sslmode", "require")
            .set("channel_binding", major_version() >= first_with_channel_binding ? "require" : "");
    }

    std::string new_configuration(const std::string& node) const {
        using config::toml_readable;
        const bool has_standbys = !state_.standbys.empty();
        const auto tls = state_.has_tls ? tls_options() : Conninfo{};
        auto replication = Conninfo{}.set("user", "replicator").set("passfile", server_.passfile);
        // Existing standbys may have a stricter sslmode in their primary_conninfo, which this would override.
        if (!has_standbys) replication.merge(tls);

        std::string durability;
        if (request_.durability || creates_cluster())
            durability =
                fmt::format("durability = \"{}\"\n", name_of(request_.durability.value_or(default_durability())));

        auto text = fmt::format(
            "# Created by `pgcm init`; see pgcm.toml(5). Change nodes with `pgcm join`, `pgcm alter` and `pgcm "
            "remove`:\n"
            "# the membership stored in the cluster overrides the node sections of this file.\n"
            "# `pgcm config set` changes a key on all nodes.\n\n"
            "[cluster]\nname = {}\ndbname = \"pgcm\"\n{}\n{}\n[postgres]\ndata_dir = {}\nbin_dir = {}\n",
            toml_readable(cluster_), durability, node_section(node, address_, server_, tls),
            toml_readable(server_.data_dir), toml_readable(server_.bin_dir));
        if (server_.is_debian_cluster())
            text += fmt::format("config_file = {}\n", toml_readable(server_.config_dir() + "/postgresql.conf"));
        text += fmt::format("replication_conninfo = {}\n\n[serve]\nlisten = {}\n", toml_readable(replication.str()),
                            http_listen_value(address_, http_port_.value_or(default_http_port)));
        if (http_port_) text += fmt::format("\n[lease]\nport = {}\n", *http_port_ + 1);
        if (!request_.instance.empty())
            text += fmt::format("\n[state]\ndir = {}\n", toml_readable(config::instance_state_dir(request_.instance)));
        // Preserve the synchronous replication settings of an adopted cluster.
        if (has_standbys) text += "\n# \"off\" leaves synchronous_standby_names as it is.\n[sync]\nmode = \"off\"\n";
        return text;
    }

    std::string plan() const {
        auto text = fmt::format("Server {} will be the first node of cluster \"{}\", at address {}.", server_.called(),
                                config_.cluster, address_);
        if (keeps_configuration_)
            text = fmt::format("Cluster \"{}\" keeps its data and configuration, and gets a new invitation.",
                               config_.cluster);
        if (!server_.exists) text += "\nIt does not exist yet, and will be created.";
        if (request_.source)
            text += fmt::format(
                "\nIt gets {}.\nYou guarantee that no host of the former cluster runs again: it would take writes, and "
                "archive them to "
                "the same repository.",
                request_.source->what);
        if (http_port_)
            text += fmt::format("\nIts agents will use the ports {} (HTTP) and {} on every host.", *http_port_,
                                *http_port_ + 1);
        if (!state_.standbys.empty())
            text += fmt::format(
                "\nIts standbys are {}. Run the printed join command on each of them; they keep their data.",
                state_.standbys);
        if (!added_endpoints_.empty())
            text += fmt::format("\nlease.etcd gets etcd's other members too: {}.", fmt::join(added_endpoints_, ", "));
        if (!settings_.empty())
            text += fmt::format("\nThese settings will change: {}.{}", words_of(settings_),
                                need_restart(settings_) ? " The server will be restarted." : "");
        return text;
    }

    StepResult start_and_check_server() {
        auto done = steps_->start_server();
        if (done) done = check_server();
        return server::with_detail(done, "port " + server_.port);
    }

    std::string settings_plan() const {
        if (settings_.empty()) return "check the settings that a failover needs";
        return "set " + words_of(settings_) + (need_restart(settings_) ? ", and restart the server" : "");
    }

    StepResult change_settings() {
        auto set = set_settings(server_, settings_);
        if (!set || !need_restart(settings_)) return set;
        auto done = steps_->stop_server();
        if (done) done = steps_->start_server();
        return server::with_detail(done, *set + "; restarted");
    }

    // Members that were set up by hand or by an earlier release have not recorded where they connect from.
    StepResult admit_members() {
        const auto sessions =
            query_as_superuser(server_,
                               "SELECT DISTINCT application_name, host(client_addr) FROM pg_stat_activity "
                               "WHERE usename = 'pgcm' AND client_addr IS NOT NULL");
        if (!sessions) return fail(sessions.error());

        std::string sql;
        for (const auto& node : config_.nodes)
            for (const auto& row : sessions->rows)
                if (row.at(0) == postgres::session_name(node.name)) sql += node::record_address_sql(node, *row.at(1));
        for (const auto& address : node::ip_addresses_of(address_))
            sql += node::record_address_sql(local_node(), address);
        return change_admission(sql);
    }

    // Runs the statements, and updates pg_hba.conf without waiting for the agent.
    StepResult change_admission(const std::string& sql) {
        const auto result = query_as_superuser(server_, sql + node::admission_sql(config_), "pgcm");
        if (!result) return fail(result.error());
        auto block = node::read_admission(config_, *result).block;
        block.keeps_old_entries = true;  // the agent drops those of a removed node, after a grace period
        return steps_->write_hba_block(block);
    }

    StepResult invite() {
        const auto members = config::members_of(config_, config_.policy.members);
        if (!members) return fail(members.error());
        const auto code = random_secret();
        auto verifier = postgres::scram_verifier(password_of(code));
        if (!verifier) return verifier;
        const auto expiry = query_as_superuser(server_, fmt::format("SELECT now() + interval '{}'", invited_for));
        if (!expiry) return fail(expiry.error());

        if (auto created = create_directory_for(server_, config_.state_dir); !created) return fail(created.error());
        auto admin_key = node::read_or_create_admin_key(config_.state_dir);
        if (!admin_key) return admin_key;

        const Invitation invitation{config::with_members(toml_, *members),
                                    roles_.passwords,
                                    server_.version,
                                    state_.system_identifier,
                                    *admin_key,
                                    config::has_upgraded_paths(config_),
                                    request_.instance};
        auto admitted =
            change_admission(fmt::format("ALTER ROLE {} LOGIN PASSWORD {} VALID UNTIL {};\n"
                                         "DELETE FROM pgcm.invitation; INSERT INTO pgcm.invitation VALUES ({}, {});",
                                         invited_role, literal(*verifier), literal(expiry->single().value_or("")),
                                         literal(seal(invitation, code)), literal(request_.config_file)));
        if (!admitted) return admitted;

        const bool is_v6 = address_.contains(':');
        join_line_ = fmt::format("echo {} | {}pgcm join {}:{}", code, is_superuser() ? "sudo " : "",
                                 is_v6 ? "[" + address_ + "]" : address_, server_.port);
        if (!request_.instance.empty()) join_line_ += " --instance " + request_.instance;
        if (request_.before_pause) join_line_ += " --before-pause";
        return "";
    }

    const std::string cluster_;
    const SetUpRequest& request_;
    const Conninfo caller_login_ = node::clear_postgres_environment();
    const OtherClusters others_{request_};
    HostServer server_;
    std::optional<int> http_port_;  // empty: the default ports
    ServerState state_;
    std::string address_, toml_, join_line_;
    config::Config config_;  // what toml_ means
    bool keeps_configuration_ = false;
    bool under_patroni_ = false;
    std::vector<Setting> settings_;
    std::vector<std::string> added_endpoints_;  // of etcd
    RolePlan roles_;
    std::optional<HostSteps> steps_;
};

}  // namespace

Result<SetUp> init(const std::string& cluster, const SetUpRequest& request) {
    return Init(cluster, request).run();
}

}  // namespace pgcm::bootstrap
