#pragma once
// For a worker that runs the primary while all agents are held.
#include "config/config.hpp"
#include "model/view.hpp"

namespace pgcm::operation {

// It has the synchronous standbys that its commits wait for.
bool can_commit(const Observation& primary);

// Lets the local agent begin with a lease above `term`. Only right after `view` has shown that all other agents are
// held. Does nothing while a node does not answer.
Result<void> write_first_lease(const config::Config& config, View view, Term term);

}  // namespace pgcm::operation
