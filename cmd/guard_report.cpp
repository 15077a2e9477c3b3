// internal-guard-report: records a stop by the guard for `pgcm history`. It is a process of its own, because the agent
// may be dead and the guard must never wait for a disk.
#include "exit.hpp"
#include "node/journal_writer.hpp"
#include "options.hpp"

namespace pgcm::cmd {

Result<int> record_guard_stop(const std::string& state_dir, const std::string& node) {
    const auto name = NodeName::make(node);
    if (!name) return fail(name.error());

    OperationEvent event;
    event.at = SystemClock{}.wall();
    event.node = *name;
    event.action = "guard";
    event.state = EventState::done;
    event.text = "the guard stopped the local server: the lease was not renewed in time";
    const auto written = node::append_to_journal(state_dir, output::write_event(event));
    if (!written) return fail(written.error());
    return done;
}

}  // namespace pgcm::cmd
