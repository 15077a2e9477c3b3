#include "bootstrap/host_steps.hpp"

#include <fmt/format.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

#include "bootstrap/invitation.hpp"
#include "commands/shared.hpp"
#include "config/load.hpp"
#include "config/values.hpp"
#include "os/files.hpp"
#include "os/host.hpp"
#include "postgres/conninfo.hpp"

namespace pgcm::bootstrap {
namespace {

constexpr std::string_view hba_begins =
    "# pgcm: these lines stand first, because the first line that matches decides.\n";

std::string hba_lines() {
    return fmt::format(
        "{}local  all          pgcm             scram-sha-256\n"
        "host   all          pgcm             all  scram-sha-256\n"
        "host   postgres     {:<16} all  scram-sha-256\n"
        "host   replication  replicator       all  scram-sha-256\n"
        "host   pgcm         replicator       all  scram-sha-256\n\n",
        hba_begins, invited_role);
}

// Of a file that only the server's user may read; empty: whoever runs this is that user.
Result<std::optional<Ownership>> ownership(const HostServer& server) {
    const auto account = account_of(is_superuser() ? server.owner : "");
    if (!account) return fail(account.error());
    return *account ? std::optional{Ownership{(*account)->user, (*account)->group, 0600}} : std::nullopt;
}

// "*:*:*:pgcm:secret" is for the role pgcm.
std::string role_in(const std::string& line) {
    const auto words = postgres::split(line, ':');
    return words.size() < 5 ? "" : words[3];
}

}  // namespace

Result<void> may_set_up(const SetUpRequest& request) {
    if (is_superuser() || !request.data_dir.empty()) return {};
    return fail(ErrorCode::usage, "this changes files of the system, and starts a service",
                "run it as root: sudo pgcm ...; or make a server of your own: --pgdata DIR");
}

Result<void> check_address(const std::string& address, bool on_loopback) {
    using boost::asio::ip::tcp;
    boost::asio::io_context io;
    boost::system::error_code error;
    const auto found = tcp::resolver{io}.resolve(address, "", error);
    if (error) return fail(ErrorCode::usage, address + " leads to no address: " + error.message());
    const auto refuse = [&](const std::string& why) {
        return fail(ErrorCode::usage, why,
                    "give an address of this host that the others reach, or leave --address out");
    };
    for (const auto& entry : found) {
        const auto place = entry.endpoint().address();
        const auto text = place.to_string();
        if (place.is_loopback() && !on_loopback)
            return refuse("no other host finds this one at " + text +
                          (text == address ? "" : ", where " + address + " leads here"));
        tcp::acceptor acceptor{io};
        acceptor.open(entry.endpoint().protocol(), error);
        if (!error) acceptor.bind({place, 0}, error);
        if (error == boost::system::errc::address_not_available) return refuse(text + " is no address of this host");
    }
    return {};
}

std::string short_host_name() {
    const auto name = host_name();
    return name.substr(0, name.find('.'));
}

std::string for_this_host(std::string toml, const std::string& node, const HostServer& server) {
    using config::toml_readable;
    toml = config::with_value(toml, "cluster", "local", node == short_host_name() ? "" : toml_readable(node));
    return is_superuser() ? toml : config::with_value(toml, "state", "dir", toml_readable(server.data_dir + ".pgcm"));
}

std::string http_address(const std::string& address) {
    return (address.starts_with("127.") ? address : "127.0.0.1") + ":9889";
}

std::string passfile_of(const HostServer& server) {
    if (!is_superuser())
        if (const auto named = environment("PGPASSFILE")) return *named;
    if (!is_superuser()) return environment("HOME").value_or("") + "/.pgpass";
    const auto account = account_of(server.owner);
    return (account && *account ? (*account)->home : std::string{}) + "/.pgpass";
}

Result<void> HostSteps::step(std::string name, std::string what, const std::function<Result<std::string>()>& work) {
    const auto began = clock_.now();
    const auto tell = [&](StepState state, std::string detail) {
        auto told = commands::step_of(name, what, state, std::move(detail), to_ms(clock_.now() - began));
        if (request_.progress) request_.progress(told);
        if (state != StepState::running) done.report.steps.push_back(std::move(told));
    };
    if (request_.dry_run) {
        tell(StepState::planned, "");
        return {};
    }
    tell(StepState::running, "");
    const auto ended = work();
    tell(ended ? StepState::done : StepState::failed, ended ? *ended : ended.error().what);
    if (ended) return {};
    auto error = ended.error();
    error.what = what + ": " + error.what;
    return fail(std::move(error));
}

Result<std::string> HostSteps::let_roles_in(const HostServer& server, const std::string& hba_file) const {
    const auto text = read_file(hba_file);
    if (!text) return fail(text.error());
    if (text->value_or("").find(hba_begins) != std::string::npos) return std::string{"they are there"};
    if (auto written = write_file(hba_file, hba_lines() + text->value_or("")); !written) return fail(written.error());
    if (!server.runs) return std::string{};
    const auto reloaded = ask(server, "postgres", "SELECT pg_reload_conf();");
    return reloaded ? Result<std::string>{"reloaded"} : reloaded;
}

Result<std::string> HostSteps::add_passwords(const HostServer& server, const std::string& lines) const {
    const auto path = passfile_of(server);
    const auto there = read_file(path);
    if (!there) return fail(there.error());
    auto text = there->value_or("");
    if (!text.empty() && text.back() != '\n') text += '\n';
    std::string added;
    for (const auto& line : postgres::split(lines, '\n')) {
        if (line.empty() || text.find(line + "\n") != std::string::npos) continue;
        text = line + "\n" + text;  // the first line that matches decides
        added += (added.empty() ? "" : ", ") + role_in(line);
    }
    if (added.empty()) return std::string{"they are there"};
    const auto owner = ownership(server);
    if (!owner) return fail(owner.error());
    if (auto written = write_file(path, text, *owner); !written) return fail(written.error());
    return "for " + added;
}

Result<std::string> HostSteps::write_configuration(const HostServer& server, const std::string& toml) const {
    const auto config = config::parse(toml, request_.config_file);
    if (!config) return fail(config.error());
    auto owner = ownership(server);
    if (!owner) return fail(owner.error());
    if (*owner) **owner = {0, (*owner)->group, 0640};
    if (auto made = make_directories(parent_of(request_.config_file), 0755); !made) return fail(made.error());
    if (auto made = make_directories(config->state_dir); !made) return fail(made.error());
    if (auto written = write_file(request_.config_file, toml, *owner); !written) return fail(written.error());
    // A node that was removed has the list that lacks it.
    if (auto gone = remove_file(config::members_path(config->state_dir)); !gone) return fail(gone.error());
    if (is_superuser())
        if (auto given = give_away(config->state_dir, **account_of(server.owner)); !given) return fail(given.error());
    return std::string{};
}

Result<void> HostSteps::start_agent(const HostServer& server) {
    if (!is_superuser()) {
        done.agent_line = "pgcm --config " + shell_quoted(request_.config_file) + " watch";
        return {};
    }
    auto left = step("boot", "leave the start of the server to the agent", [&]() -> Result<std::string> {
        if (server.name.empty()) return std::string{"see that no other service starts it"};
        const auto written =
            write_file(server.config_dir() + "/start.conf",
                       "# pgcm's agent starts this server, once it has looked at the other nodes.\nmanual\n");
        return written ? Result<std::string>{std::string{}} : fail(written.error());
    });
    if (!left) return left;
    return step("agent", "start the agent, now and with the system", []() -> Result<std::string> {
        Invocation service;
        service.argv = {"systemctl", "enable", "--now", "pgcm-watch"};
        service.detached_children = true;
        const auto started = output_of(std::move(service));
        if (!started) return fail(started.error());
        return std::string{"its log: journalctl -u pgcm-watch"};
    });
}

}  // namespace pgcm::bootstrap
