#include "bootstrap/debian_units.hpp"

#include <fmt/format.h>

#include "os/sync.hpp"
#include "os/watch_unit.hpp"
#include "server/programs.hpp"

namespace pgcm::bootstrap {
namespace {

// {0} is the name of the server. Its version changes with `pgcm upgrade`, which cannot write this file.
constexpr std::string_view reload_drop_in = R"(# Written by pgcm. Reloads the server also when pgcm has started it.
[Service]
ExecReload=-/bin/sh -c 'for version in $$(ls /etc/postgresql); do \
    /usr/bin/pg_ctlcluster --skip-systemctl-redirect $$version {0} reload 2>/dev/null; done; true'
)";

// {0} is the pg_ctlcluster command for the server, and {1} the unit of its agent.
constexpr std::string_view instance_drop_in =
    R"(# Written by pgcm, whose agent starts and stops this server outside of this unit.
[Unit]
Description=PostgreSQL Cluster %i (managed by {1}.service)
# Do not remain in the state "failed" after a refused start, or after pgcm has stopped the server.
CollectMode=inactive-or-failed

[Service]
# systemd deletes a unit's PIDFile after a refused start, and pg_lsclusters would then show the running server as down.
PIDFile=
ExecStartPre=/bin/sh -c 'if {0} status >/dev/null; then \
    echo "pgcm runs this server. To restart it: sudo pgcm restart NODE"; exit 1; fi'
# Once the server of this unit has exited, a running server is one that pgcm has started.
ExecStop=
ExecStop=/bin/sh -c 'test -z "$$MAINPID" || exec {0} stop -m fast'
)";

// {0} is the postmaster. systemd accepts it as the unit's main process only once it is in the unit's control group. The
// three mount points are those of the unified, the hybrid and the legacy hierarchy.
constexpr std::string_view adoption_drop_in = R"(# Written by pgcm for one start, which takes over the running server.
[Service]
TimeoutStartSec=1min
ExecStart=
ExecStart=-/bin/sh -c 'group=$$(tail -n 1 /proc/self/cgroup | cut -d: -f3-); \
    for root in /sys/fs/cgroup /sys/fs/cgroup/unified /sys/fs/cgroup/systemd; do \
        test -e "$$root$$group/cgroup.procs" || continue; \
        echo {0} >"$$root$$group/cgroup.procs"; \
        for child in $$(grep -slx "PPid:.{0}" /proc/[0-9]*/status | cut -d/ -f3); do \
            echo $$child >"$$root$$group/cgroup.procs"; done; done'
)";

std::string server_unit(const HostServer& server) {
    return "postgresql@" + server.version + "-" + server.name;
}

// All servers of the host share postgresql.service.
std::string reload_drop_in_name(const std::string& instance) {
    return instance.empty() ? "pgcm" : "pgcm@" + instance;
}

// `root` is /etc, or /run for one that ends with the next boot.
std::string drop_in_path(const std::string& unit, const std::string& name, const std::string& root = "/etc") {
    return root + "/systemd/system/" + unit + ".service.d/" + name + ".conf";
}

Result<void> write_drop_in(const std::string& path, const std::string& text) {
    if (auto made = make_directories(parent_of(path), 0755); !made) return made;
    return write_file(path, text, std::nullopt, 0644);
}

Result<void> remove_drop_in(const std::string& path) {
    return exists(path).value_or(true) ? remove_file(path) : Result<void>{};
}

Result<void> reload_systemd() {
    return run_program(program({"systemctl", "daemon-reload"}));
}

// Only postgresql.service obeys start.conf, and guides for other failover tools disable it.
Result<void> start_at_boot(const HostServer& server) {
    auto written = write_file(server.config_dir() + "/start.conf", "auto\n");
    if (!written || run_program(program({"systemctl", "is-enabled", "--quiet", "postgresql"}))) return written;
    return run_program(program({"systemctl", "enable", server_unit(server)})).and_then(sync_enabled_units);
}

// The file belongs to the server's user, who must not make root move another process.
Result<std::string> postmaster_of(const HostServer& server) {
    const auto text = read_file(server.data_dir + "/postmaster.pid");
    if (!text) return fail(text.error());
    auto pid = std::to_string(std::atoi(text->value_or("").c_str()));
    if (owner_name("/proc/" + pid) == server.owner) return pid;
    return fail("server " + server.called() + " is not running", "start it, and run the command again");
}

}  // namespace

// As sd_booted(3) does.
bool is_systemd_running() {
    return exists("/run/systemd/system").value_or(false);
}

Result<void> sync_enabled_units() {
    return sync_tree("/etc/systemd/system");
}

Result<void> adapt_debian_units(const HostServer& server, const std::string& instance) {
    const auto cluster = server.version + "-" + server.name;
    const auto control = "/usr/bin/pg_ctlcluster --skip-systemctl-redirect " + cluster;

    auto done = write_file(server.config_dir() + "/start.conf",
                           "# pgcm's agent starts this server after it has checked the other nodes.\nmanual\n");
    if (!is_systemd_running()) return done;

    // If it is enabled, it starts a former primary at boot whatever start.conf says.
    if (done) done = run_program(program({"systemctl", "disable", "--no-reload", server_unit(server)}));
    if (done) done = sync_enabled_units();
    if (done)
        done = write_drop_in(drop_in_path("postgresql", reload_drop_in_name(instance)),
                             fmt::format(reload_drop_in, server.name));
    if (done)
        done = write_drop_in(drop_in_path(server_unit(server), "pgcm"),
                             fmt::format(instance_drop_in, control, watch_unit(instance)));
    return done.and_then(reload_systemd);
}

Result<void> remove_debian_drop_ins(const HostServer& server, const std::string& instance) {
    auto done = remove_drop_in(drop_in_path("postgresql", reload_drop_in_name(instance)));
    if (done) done = remove_drop_in(drop_in_path(server_unit(server), "pgcm"));
    return done.and_then(reload_systemd);
}

Result<void> give_to_debian_unit(const HostServer& server) {
    const auto postmaster = postmaster_of(server);
    if (!postmaster) return fail(postmaster.error());
    const auto unit = server_unit(server);
    const auto adoption = drop_in_path(unit, "pgcm-hand-back", "/run");
    // The unit and pg_lsclusters read it, and systemd may have deleted it.
    const auto pid_file = fmt::format("/run/postgresql/{}-{}.pid", server.version, server.name);

    auto done = start_at_boot(server);
    if (done) done = write_file(pid_file, *postmaster + "\n", std::nullopt, 0644);
    if (done) done = write_drop_in(adoption, fmt::format(adoption_drop_in, *postmaster)).and_then(reload_systemd);
    if (done) done = run_program(program({"systemctl", "start", unit}));
    const auto removed = remove_drop_in(adoption).and_then(reload_systemd);
    return done ? removed : done;
}

}  // namespace pgcm::bootstrap
