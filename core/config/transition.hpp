#pragma once
// What a membership version says about the change in progress. It is stored in comment lines: earlier releases skip
// them, and the next version, which members_of() writes, has none.
#include "config/members.hpp"
#include "model/transition.hpp"

namespace pgcm::config {

std::optional<Transition> transition_of(const Members& members);
Members with_transition(Members members, const Transition& transition);
Members without_transition(Members members);
void apply_transition(const Members& members, Policy& policy);

// A witness without a vote yet, to which all agents try to log in.
std::optional<Witness> proposed_witness(const Members& members);
Members with_proposed_witness(Members members, const std::optional<Witness>& witness);

}  // namespace pgcm::config
