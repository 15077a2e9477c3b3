#include "bootstrap/former_cluster.hpp"

#include <array>
#include <thread>

#include "bootstrap/mounted_directory.hpp"
#include "node/state_store.hpp"
#include "os/files.hpp"
#include "os/lock.hpp"
#include "os/watch_unit.hpp"

namespace pgcm::bootstrap {
namespace {

// The agent of a node that has just been removed exits by itself.
constexpr milliseconds agent_exit_timeout = std::chrono::seconds{10};

// state.json is the last, because an interrupted run goes by it.
constexpr std::array files_of_a_cluster{"addresses.json",   "backup.json", "paths.json", "rotation.json",
                                        "settings.version", "lease.json",  "state.json"};

}  // namespace

bool has_agent_state(const std::string& state_dir) {
    return exists(state_dir + "/state.json").value_or(false);
}

bool remembers_other_system(const std::string& state_dir, const std::string& system_identifier) {
    const auto remembered = node::load_state(state_dir, "").state.system_identifier;
    return remembered && std::to_string(*remembered) != system_identifier;
}

Result<void> check_former_agent_has_ended(const std::string& state_dir, const std::string& instance) {
    const auto path = state_dir + "/watch.lock";
    if (!exists(path).value_or(false)) return {};
    auto lock = FileLock::open(path);
    if (!lock) return fail(lock.error());

    const SystemClock clock;
    const auto deadline = clock.now() + agent_exit_timeout;
    while (!lock->try_lock("set-up")) {
        if (clock.now() >= deadline)
            return fail(ErrorCode::refused, "the agent of a former cluster is still running on this host",
                        "stop it: systemctl stop " + watch_unit(instance));
        std::this_thread::sleep_for(server::look_interval);
    }
    return {};
}

void set_former_state_aside(HostSteps& steps, const std::string& state_dir) {
    steps.step("former_state", "move the state of a former cluster aside", [&]() -> StepResult {
        for (const auto* name : files_of_a_cluster) {
            const auto path = state_dir + "/" + name;
            if (!exists(path).value_or(true)) continue;
            if (auto moved = rename_durably(path, backup_name(path)); !moved) return fail(moved.error());
        }
        return "kept as " + state_dir + "/*.before-pgcm";
    });
}

}  // namespace pgcm::bootstrap
