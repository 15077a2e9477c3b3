// internal-host-shutdown: ExecStopPost of pgcm-watch.service. It reads no configuration: it runs as root, and it must
// also work when the file has become invalid since the agent started.
#include "os/host_shutdown.hpp"

#include "exit.hpp"
#include "options.hpp"
#include "os/files.hpp"
#include "os/process.hpp"
#include "server/shutdown.hpp"

namespace pgcm::cmd {
namespace {

// A child reads the configuration, as the server's user. Whatever comes of it, the server is stopped.
void pause_poolers_of(const ServedDirectory& server) {
    Invocation drain;
    drain.program = own_program();
    drain.argv = {"pgcm", std::string{drain_command}};
    drain.run_as = owner_name(server.path);
    drain.timeout = 10s;
    const auto outcome = wait_for(drain);
    if (outcome && !outcome->output.empty()) (void)print(outcome->output);
}

}  // namespace

Result<int> stop_servers_at_host_shutdown(const std::string& instance) {
    const auto shutting_down = host_is_shutting_down();
    if (!shutting_down)
        return fail("could not determine whether the host is shutting down: " + shutting_down.error().what);
    if (!*shutting_down) return done;

    const auto servers = servers_of_service(instance);
    if (!servers.empty()) pause_poolers_of(servers.front());
    for (const auto& directory : servers)
        (void)print("the host is shutting down: stopping the server in " + directory.path);

    const auto stopped = server::stop_with_host(servers, SystemClock{});
    if (!stopped) return fail(stopped.error());
    return done;
}

}  // namespace pgcm::cmd
