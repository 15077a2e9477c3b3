#include "bootstrap/debian_units.hpp"

#include <fmt/format.h>

#include "bootstrap/programs.hpp"
#include "os/watch_unit.hpp"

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

Result<void> write_drop_in(const std::string& unit, const std::string& name, const std::string& text) {
    const auto folder = "/etc/systemd/system/" + unit + ".service.d";
    if (auto made = make_directories(folder, 0755); !made) return made;
    return write_file(folder + "/" + name + ".conf", text, std::nullopt, 0644);
}

}  // namespace

Result<void> adapt_debian_units(const HostServer& server, const std::string& instance) {
    const auto cluster = server.version + "-" + server.name;
    const auto control = "/usr/bin/pg_ctlcluster --skip-systemctl-redirect " + cluster;
    // All servers of the host share postgresql.service.
    const auto reload_name = instance.empty() ? "pgcm" : "pgcm@" + instance;

    auto done = write_file(server.config_dir() + "/start.conf",
                           "# pgcm's agent starts this server after it has checked the other nodes.\nmanual\n");
    if (done) done = write_drop_in("postgresql", reload_name, fmt::format(reload_drop_in, server.name));
    if (done)
        done = write_drop_in("postgresql@" + cluster, "pgcm",
                             fmt::format(instance_drop_in, control, watch_unit(instance)));
    if (done) done = run_program(program({"systemctl", "daemon-reload"}));
    return done;
}

}  // namespace pgcm::bootstrap
