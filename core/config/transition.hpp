#pragma once
// What a membership version says in comment lines, which earlier releases skip: the change in progress, which the next
// version of members_of() no longer has, and the poolers.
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

std::vector<Pooler> poolers_of(const Members& members);
// Stores those that are not from a file.
Members with_poolers(Members members, const std::vector<Pooler>& poolers);

}  // namespace pgcm::config
