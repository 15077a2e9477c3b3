#pragma once
// Tries the upgrade while the cluster runs: the new version starts on a scratch directory with this node's
// configuration, and on the primary it restores the schema as pg_upgrade will.
#include "upgrade/node_check.hpp"

namespace pgcm::upgrade {

struct Rehearsal {
    const Copy& old_copy;
    const Copy& new_copy;
    const Target& target;
    const Survey& survey;
    std::string scratch;     // an empty directory, which the caller removes
    std::string work_dir;    // for sockets; it is created and removed
    std::string agent_host;  // by which the agent connects to its own server
};

// Adds what it finds to `check`. Error: the upgrade would fail, or would change a setting.
Result<void> rehearse(const Rehearsal& rehearsal, NodeCheck& check);

}  // namespace pgcm::upgrade
