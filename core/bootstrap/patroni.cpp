#include "bootstrap/patroni.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <thread>

#include "bootstrap/debian_units.hpp"
#include "bootstrap/host_server.hpp"
#include "model/json_reader.hpp"
#include "os/host_shutdown.hpp"

namespace pgcm::bootstrap {
namespace {

// Patroni's copy of the dynamic configuration that it has applied on this node.
std::string patroni_cache_of(const HostServer& server) {
    return server.data_dir + "/patroni.dynamic.json";
}

bool patroni_is_paused(const HostServer& server) {
    const AsOwner owner{server.data_dir};
    const auto text = read_file(patroni_cache_of(server)).value_or("").value_or("");
    const auto settings = read_json(text, IfMalformed::discard);
    return settings.contains("pause") && settings.at("pause") == true;
}

}  // namespace

Result<bool> is_patroni_connected(const HostServer& server) {
    if (!server.runs || !exists(patroni_cache_of(server)).value_or(false)) return false;
    const auto sessions =
        query_as_superuser(server, "SELECT FROM pg_stat_activity WHERE application_name ~* '^patroni'");
    if (!sessions) return fail(sessions.error());
    return !sessions->rows.empty();
}

Result<bool> runs_under_patroni(const HostServer& server, const SetUpRequest& request) {
    auto is_connected = is_patroni_connected(server);
    if (is_connected == false && request.before_pause)
        return fail(ErrorCode::refused, "Patroni does not run server " + server.called(), "omit --before-pause");
    if (is_connected != true || request.before_pause) return is_connected;

    // Patroni writes the file shortly after `patronictl pause --wait` has returned.
    const SystemClock clock;
    const auto deadline = clock.now() + 3s;
    while (!patroni_is_paused(server)) {
        if (clock.now() >= deadline)
            return fail(ErrorCode::refused,
                        "Patroni manages server " + server.called() + " and is not paused, so stopping it would stop " +
                            "the server",
                        "run patronictl pause --wait first, or rehearse with --before-pause");
        std::this_thread::sleep_for(100ms);
    }
    return true;
}

Result<void> check_needs_no_restart(const std::vector<Setting>& settings) {
    std::vector<Setting> restarting;
    std::ranges::copy_if(settings, std::back_inserter(restarting), &Setting::needs_restart);
    if (restarting.empty()) return {};
    return fail(ErrorCode::refused, "pgcm needs " + words_of(restarting) + ", and Patroni runs the server without",
                "change Patroni's configuration, and restart the standbys and then the primary with patronictl");
}

void prepare_takeover(HostSteps& steps, const HostServer& server, const SetUpRequest& request) {
    if (!is_superuser() || request.before_pause) return;
    const auto& instance = request.instance;
    // In the stopped unit of Patroni, nothing would shut the server down before the host's network.
    steps.step("scope", "move the server out of Patroni's systemd unit", [&]() -> StepResult {
        const auto pid_file = read_file(server.data_dir + "/postmaster.pid");
        if (!pid_file) return fail(pid_file.error());
        const bool moved = move_to_server_scope(instance, std::atoi(pid_file->value_or("").c_str()));
        return moved ? "" : "not possible here; restart the server with pgcm before the next reboot";
    });
    steps.step("takeover", "leave the agent stopped while Patroni runs", [&]() -> StepResult {
        return server::with_detail(server.is_debian_cluster() ? adapt_debian_units(server, instance) : Result<void>{},
                                   "when all standbys have joined, stop Patroni and start the agent on each node");
    });
}

}  // namespace pgcm::bootstrap
