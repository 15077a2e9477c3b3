#include "bootstrap/host_steps.hpp"

#include <fmt/format.h>

#include <thread>

#include "bootstrap/debian_units.hpp"
#include "bootstrap/host_server.hpp"
#include "bootstrap/mounted_directory.hpp"
#include "bootstrap/passfile.hpp"
#include "bootstrap/unfinished_server.hpp"
#include "config/instance.hpp"
#include "config/load.hpp"
#include "config/values.hpp"
#include "model/instance_hint.hpp"
#include "node/admission.hpp"
#include "os/blocking.hpp"
#include "os/effective_user.hpp"
#include "os/watch_unit.hpp"
#include "server/programs.hpp"

namespace pgcm::bootstrap {
namespace {

// A start or stop that takes longer goes on, and the command can be run again.
constexpr milliseconds control_timeout = std::chrono::minutes{10};

std::string short_host_name() {
    const auto name = host_name();
    return name.substr(0, name.find('.'));
}

ServerSettings settings_of(const HostServer& server) {
    ServerSettings settings;
    settings.data_dir = server.data_dir;
    settings.bin_dir = server.bin_dir;
    if (is_superuser()) settings.run_as = server.owner;
    return settings;
}

Result<void> systemctl(std::vector<std::string> words) {
    words.insert(words.begin(), "systemctl");
    auto invocation = program(std::move(words));
    invocation.detached_children = true;
    return run_program(invocation);
}

}  // namespace

Result<void> may_set_up(const SetUpRequest& request) {
    if (!has_unix_users())
        return fail(ErrorCode::usage, "this command is not supported on Windows",
                    "set up replication yourself, and create the configuration with: pgcm config init");
    if (is_superuser() || !request.data_dir.empty()) return {};
    return fail(ErrorCode::usage, "root privileges are required to change system files and start a service",
                "run the command with sudo, or use --pgdata DIR for a server of your own");
}

std::string node_name(const SetUpRequest& request) {
    return request.name.empty() ? short_host_name() : request.name;
}

std::string for_this_host(std::string toml, const std::string& node, const HostServer& server) {
    using config::toml_readable;
    toml = config::with_value(toml, "cluster", "local", node == short_host_name() ? "" : toml_readable(node));
    return is_superuser() ? toml : config::with_value(toml, "state", "dir", toml_readable(server.data_dir + ".pgcm"));
}

std::string node_section(const std::string& node, const std::string& address, const HostServer& server,
                         Conninfo conninfo) {
    using config::toml_readable;
    for (const auto* keyword : {"host", "hostaddr", "port", "user", "service", "passfile"}) conninfo.set(keyword, "");
    conninfo.set("passfile", server.passfile);
    const auto network = Conninfo{}.set("host", address).set("port", server.port).set("user", "pgcm").merge(conninfo);
    return fmt::format("[[node]]\nname = {}\nconninfo = {}\nlocal_conninfo = {}\n", toml_readable(node),
                       toml_readable(network.str()), toml_readable(Conninfo{}.set("host", server.socket_dir).str()));
}

Result<void> check_instance_passfile(const HostServer& server, const config::Config& config) {
    if (server.passfile.empty()) return {};
    for (const auto& node : config.nodes)
        if (node.conninfo.get("passfile") != server.passfile)
            return fail(ErrorCode::refused,
                        fmt::format("the conninfo of node {} does not name the password file of this instance, {}",
                                    node.name.str(), server.passfile),
                        "move the cluster's passwords into that file, and name it with passfile= in each conninfo");
    return {};
}

std::set<std::string> hosts_of(const config::Config& config) {
    std::set<std::string> hosts;
    for (const auto& node : config.nodes) hosts.insert(node::configured_host(node));
    return hosts;
}

HostSteps::HostSteps(const SetUpRequest& request, std::string operation, HostServer& server,
                     const config::Config& config)
    : request_(request),
      server_(server),
      state_dir_(config.state_dir),
      data_(settings_of(server), state_dir_, clock_, config.command_timeout),
      local_server_(data_, {}),
      site_{.node = *config.local,
            .server = local_server_,
            .resolver = resolver_,
            .local = {},
            .progress = request.progress,
            .dry_run = request.dry_run},
      runner_(site_, std::move(operation)) {}

void HostSteps::step(std::string name, std::string what, const std::function<StepResult()>& work) {
    if (!outcome_) return;
    const auto effect = [&work]() -> server::Detail { co_return work(); };
    outcome_ = block_on(runner_.step(std::move(name), std::move(what), effect));
}

Result<SetUp> HostSteps::finish() {
    // A server that was nearly complete at the interruption, and has started at boot, is used as it is.
    if (outcome_ && !request_.dry_run) outcome_ = end_creation(server_);
    auto report = block_on(runner_.finish(outcome_));
    if (!report) return fail(report.error());
    return SetUp{std::move(*report), {}, agent_line_};
}

Result<void> HostSteps::create_state_dir() const {
    if (auto made = make_directories(state_dir_); !made) return made;
    const auto account = server_.account();
    return account ? give_away(state_dir_, *account) : Result<void>{};
}

// Debian's clusters go through pg_ctlcluster, so that their systemd unit keeps the right state.
Result<void> HostSteps::launch_server() {
    if (server_.is_debian_cluster())
        return run_program(program({"pg_ctlcluster", server_.version, server_.name, "start"}));

    // A log that the start created would belong to root, and the agent could not append to it.
    if (auto made = create_state_dir(); !made) return made;
    if (auto made = append_line_unsynced(data_.own_log(), "pgcm: starting the server"); !made) return made;
    if (const auto pid = block_on(local_server_.start(true, control_timeout)); !pid) return fail(pid.error());
    return {};
}

Result<void> HostSteps::start_server() {
    if (auto launched = launch_server(); !launched) return launched;

    const auto deadline = clock_.now() + control_timeout;
    while (clock_.now() < deadline) {
        const auto file = server::read_postmaster_file(server_.data_dir);
        read_postmaster_pid(server_);
        if (!server_.runs) return fail("the server exited during startup", "see the server log, or " + data_.own_log());
        if (file && *file && (*file)->status != "starting") return {};
        std::this_thread::sleep_for(server::look_interval);
    }
    return fail(ErrorCode::timeout, "the server is still starting up",
                "run the command again when it accepts connections");
}

Result<void> HostSteps::stop_server() {
    server_.runs = false;
    if (server_.is_debian_cluster())
        return run_program(program({"pg_ctlcluster", "-m", "fast", server_.version, server_.name, "stop"}));

    // Only a fast shutdown: nothing here is urgent enough for a crash recovery.
    const ServedDirectory directory{real_place(server_.data_dir)};
    server::Shutdown shutdown{directory, clock_};
    const auto deadline = clock_.now() + control_timeout;
    const auto never = deadline + control_timeout;
    return block_on(shutdown.bring_down(never, never, deadline));
}

StepResult HostSteps::write_hba_block(const node::HbaBlock& block) const {
    const auto old_text = [&] {
        const EffectiveUser owner{server_.account()};
        return read_file(block.file);
    }();
    if (!old_text) return fail(old_text.error());
    auto text = node::with_hba_block(old_text->value_or(""), block);
    if (!text) return text;

    // A running agent may replace the file at the same moment, which makes one attempt fail.
    if (*old_text != *text && !write_file(block.file, *text))
        if (auto written = write_file(block.file, *text); !written) return fail(written.error());
    if (server_.runs)
        if (auto reloaded = query_as_superuser(server_, "SELECT pg_reload_conf()"); !reloaded)
            return fail(reloaded.error());
    return block.requires_tls ? "for the members' addresses, with TLS" : "for the members' addresses";
}

StepResult HostSteps::write_configuration(const std::string& toml) const {
    std::optional<Ownership> ownership;
    if (const auto account = server_.account()) ownership = Ownership{0, account->group, 0640};

    auto done = make_directories(parent_of(request_.config_file), 0755);
    if (done) done = create_state_dir();
    if (done) done = write_file(request_.config_file, toml, ownership);
    // A node that was removed has a stored membership that lacks it.
    if (done) done = remove_file(config::members_path(state_dir_));
    return server::with_detail(done, "");
}

StepResult HostSteps::replace_configuration(const std::string& toml) const {
    const auto old_text = read_file(request_.config_file);
    if (!old_text) return fail(old_text.error());
    if (!*old_text || *old_text == toml || *old_text == packaged_configuration) return write_configuration(toml);

    // It may hold serve.token.
    const auto backup = backup_name(request_.config_file);
    std::optional<Ownership> ownership;
    if (is_superuser()) ownership = Ownership{0, 0, 0600};
    if (auto kept = write_file(backup, **old_text, ownership); !kept) return fail(kept.error());
    return write_configuration(toml).transform([&](const auto&) { return "the old file is kept as " + backup; });
}

void HostSteps::start_agent(bool reload) {
    const bool has_service = is_superuser() && is_systemd_running();
    if (!has_service) agent_line_ = "pgcm --config " + shell_quoted(request_.config_file) + " watch";
    if (!is_superuser()) return;

    step("boot", "let the agent start the server at boot", [&]() -> StepResult {
        if (!server_.is_debian_cluster()) return "disable any other service that starts it";
        return server::with_detail(
            adapt_debian_units(server_, request_.instance),
            hint_for_instance("restart it with `pgcm restart NODE`, not with systemctl or pg_ctlcluster",
                              request_.instance));
    });
    if (!has_service) return;

    const auto unit = watch_unit(request_.instance);
    step("agent", "enable and start the service " + unit, [&] {
        auto done = reload ? systemctl({"try-reload-or-restart", unit}) : Result<void>{};
        if (done) done = systemctl({"enable", "--now", unit}).and_then(sync_enabled_units);
        return server::with_detail(done, "its log: journalctl -u " + unit);
    });
}

}  // namespace pgcm::bootstrap
