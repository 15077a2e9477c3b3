#pragma once
// What a membership version says in comment lines, which earlier releases skip: the change in progress, which the next
// version of members_of() no longer has, etcd's votes, and the poolers.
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

// The same for endpoints of etcd.
std::vector<std::string> proposed_etcd(const Members& members);
Members with_proposed_etcd(Members members, const std::vector<std::string>& endpoints);

// Where lease.etcd is set. They are stored, because one change may add or remove only one vote.
int etcd_votes_of(const Members& members);
Members with_etcd_votes(Members members, int votes);

std::vector<Pooler> poolers_of(const Members& members);
// Stores those that are not from a file.
Members with_poolers(Members members, const std::vector<Pooler>& poolers);

}  // namespace pgcm::config
