#pragma once
// The files of the state directory by which one agent of a node tells the next one, and a command tells the agent.

#include "failover/quorum_lease.hpp"
#include "model/state.hpp"

namespace pgcm::node {

// The directory exists after this, or the error says why not. Blocks.
Result<void> prepare_state_dir(const std::string& directory);

// --- state.json (FACTS.md 4): what this node knew, so that a node that comes back alone and old does not elect itself

struct Remembered {
    State state;
    std::string problem;  // why less came back than was written: a corrupt file; empty when all is well
};
// What an earlier agent left. Moments ("since") come back only within the same boot of the host. Blocks.
Remembered load_state(const std::string& directory, const std::string& boot);

// The text for the file, and the write itself (durable, blocking).
std::string state_document(const State& state, const std::string& boot);
Result<void> store_state(const std::string& directory, const std::string& document);

// --- lease.json: which votes counted until when, and the agent's guard, for the next agent within one boot of the host

// Written at every renewal, so without fsync: of a file that outlives the boot only the ttl means something.
struct LeaseFileContent {
    failover::LeaseRecord record;
    int guard_pid = 0;  // 0: none
    std::uint64_t guard_start_ticks = 0;
};

std::string lease_document(const LeaseFileContent& file, const std::string& boot);
// Of another boot the ttl alone, and nothing of a file that makes no sense. Blocks.
LeaseFileContent load_lease_file(const std::string& directory, const std::string& boot);
// Nobody needs a lease any more: one that begins later has nothing to do with this one.
Result<void> forget_lease_file(const std::string& directory);
// A reader finds either the old or the new text. Blocks.
Result<void> store_lease_file(const std::string& directory, const std::string& document);
Result<void> sync_lease_file(const std::string& directory);

// --- archive.json: see agent/archive_position.hpp

inline std::string archive_position_path(const std::string& state_dir) {
    return state_dir + "/archive.json";
}

// --- resumed.json: a pause can be ended on one host while there is no primary to write that to

// Which pause was ended here, by its `since`; empty: none. Blocks.
std::optional<WallTime> read_resume_marker(const std::string& state_dir);
// Durable when it returns. Blocks.
Result<void> write_resume_marker(const std::string& state_dir, const Pause& pause);

// --- site.json: the operator has said that no other site has taken over

// When that was; empty: not since the host has booted. Blocks.
std::optional<BootTime> read_site_confirmation(const std::string& state_dir);
Result<void> write_site_confirmation(const std::string& state_dir, BootTime now);

}  // namespace pgcm::node
