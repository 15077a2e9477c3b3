#include "os/host_shutdown.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <random>
#include <thread>

#include "os/clock.hpp"
#include "os/files.hpp"
#include "os/host.hpp"
#include "os/process.hpp"
#include "os/watch_unit.hpp"

namespace pgcm {
namespace {

constexpr auto systemd_timeout = 8s;
constexpr std::string_view shutdown_unit = "pgcm-shutdown.service";

// The path of a process in systemd's hierarchy of cgroup v1 or v2; empty when it is unknown.
std::string control_group(const std::filesystem::path& process) {
    std::ifstream file{process / "cgroup"};
    for (std::string line; std::getline(file, line);) {
        const bool of_systemd = line.starts_with("0::") || line.contains(":name=systemd:");
        const auto path = line.find('/');
        // A container on a host with both versions also lists the one that its systemd does not use. All processes are
        // in the root of that one, and would pass for members of one unit.
        if (of_systemd && path != std::string::npos && line.substr(path) != "/") return line.substr(path);
    }
    return {};
}

// A random number and ".scope" follow it.
std::string scope_prefix(const std::string& instance) {
    return instance.empty() ? "pgcm-server-" : "pgcm-server-" + instance + "-";
}

bool is_server_scope(const std::string& group, const std::string& instance) {
    const auto prefix = "/system.slice/" + scope_prefix(instance);
    // A further dash belongs to the name of another instance.
    return group.starts_with(prefix) && group.find('-', prefix.size()) == std::string::npos;
}

// The timer of the default cluster, and the agent that it may have replaced, leave the server in their groups.
bool is_timer_group(const std::string& group, const std::string& own_group) {
    const bool stops_for_timer = own_group.ends_with(fmt::format("/{}", shutdown_unit));
    return stops_for_timer && (group.ends_with("/pgcm-check.service") || group.ends_with("/pgcm-watch.service"));
}

// A name, a D-Bus signature and the value, as busctl(1) takes them.
using UnitProperty = std::vector<std::string>;

// Asks systemd for a new scope that holds a process: StartTransientUnit in org.freedesktop.systemd1(5).
bool start_scope(const std::string& instance, int pid, std::vector<UnitProperty> properties) {
    properties.push_back({"PIDs", "au", "1", std::to_string(pid)});
    properties.push_back({"Description", "s", "PostgreSQL server started by pgcm"});
    properties.push_back({"TasksMax", "t", std::to_string(UINT64_MAX)});
    // Units stop in reverse order: first pgcm-watch.service, which stops the server, then the scope, then the network.
    properties.push_back({"Before", "as", "1", watch_unit(instance) + ".service"});
    if (instance.empty()) properties.push_back({"Before", "as", "1", std::string{shutdown_unit}});
    properties.push_back({"After", "as", "1", "network.target"});

    Invocation call;
    call.timeout = systemd_timeout;
    const auto add = [&call](const std::vector<std::string>& words) {
        call.argv.insert(call.argv.end(), words.begin(), words.end());
    };
    add({"busctl", "call", "org.freedesktop.systemd1", "/org/freedesktop/systemd1"});
    add({"org.freedesktop.systemd1.Manager", "StartTransientUnit", "ssa(sv)a(sa(sv))"});
    add({fmt::format("{}{:08x}.scope", scope_prefix(instance), std::random_device{}()), "fail"});
    add({std::to_string(properties.size())});
    for (const auto& property : properties) add(property);
    add({"0"});  // auxiliary units

    const auto outcome = wait_for(call);
    return outcome && outcome->ok();
}

bool move_to_scope(const std::string& instance, int pid, const std::vector<UnitProperty>& properties) {
    const auto first_process = read_file("/proc/1/comm");
    const bool under_systemd = first_process && *first_process == "systemd\n";
    if (!is_superuser() || !under_systemd) return false;

    // Older versions of systemd reject OOMPolicy for a scope; they do not stop it after an OOM kill either.
    auto with_policy = properties;
    with_policy.push_back({"OOMPolicy", "s", "continue"});
    if (!start_scope(instance, pid, with_policy) && !start_scope(instance, pid, properties)) return false;

    // systemd moves the process after it has answered.
    const auto has_moved = [&] { return is_server_scope(control_group(fmt::format("/proc/{}", pid)), instance); };
    const SystemClock clock;
    const auto deadline = clock.now() + systemd_timeout;
    while (!has_moved() && clock.now() < deadline) std::this_thread::sleep_for(5ms);
    return has_moved();
}

}  // namespace

Result<bool> host_is_shutting_down() {
    Invocation query;
    query.argv = {"systemctl", "is-system-running"};
    query.timeout = systemd_timeout;
    const auto outcome = wait_for(query);
    if (!outcome) return fail(outcome.error());

    // The exit status is 1 for every state but "running".
    if (outcome->output.empty() || outcome->output == "unknown\n") return fail(to_error(*outcome, query));
    return outcome->output == "stopping\n";
}

std::vector<ServedDirectory> servers_of_service(const std::string& instance) {
    const auto own_group = control_group("/proc/self");
    if (own_group.empty()) return {};

    std::vector<ServedDirectory> servers;
    std::error_code ignored;
    for (const auto& process : std::filesystem::directory_iterator{"/proc", ignored}) {
        const int pid = std::atoi(process.path().filename().c_str());
        if (pid <= 0) continue;
        const auto group = control_group(process.path());
        if (group != own_group && !is_server_scope(group, instance) && !is_timer_group(group, own_group)) continue;
        if (std::ranges::any_of(servers, [pid](const auto& known) { return is_server_process(pid, known); })) continue;

        // The link leads to the right directory even when the server has its own mount namespace.
        const auto link = process.path() / "cwd";
        ServedDirectory directory{link.string()};
        directory.path = std::filesystem::read_symlink(link, ignored).string();
        if (is_server_process(pid, directory)) servers.push_back(std::move(directory));
    }
    return servers;
}

void enter_server_scope(const std::string& instance) {
    (void)move_to_scope(instance, ::getpid(), {});
}

bool move_to_server_scope(const std::string& instance, int postmaster) {
    const auto group = control_group(fmt::format("/proc/{}", postmaster));
    if (is_server_scope(group, instance)) return true;

    // If its former service runs again at a shutdown, that one must stop the server before the scope is ended.
    const auto unit = group.substr(group.rfind('/') + 1);
    std::vector<UnitProperty> order;
    if (unit.ends_with(".service")) order.push_back({"Before", "as", "1", unit});
    return postmaster > 0 && move_to_scope(instance, postmaster, order);
}

}  // namespace pgcm
