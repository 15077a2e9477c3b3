#pragma once
// What a look at a server shows, as monitor/ would report it.
#include "agent.hpp"
#include "world.hpp"

namespace pgcm::sim {

inline constexpr std::uint64_t the_system = 7000000000000000001;
inline std::uint64_t system_of(const Server& server) {
    return the_system + (server.upgraded ? 1 : 0);
}

Observation observe(World& world, Server& server, int number);
// As the server tells it: every host has its own idea of when the world began.
WallTime wall_of(const World& world, int host);
// As people set clocks: the same everywhere, but for what each is off.
WallTime date_of(const World& world, int host);

// What a command sees that begins on the node in this moment.
View look_around(World& world, int node, const Members& members);

std::vector<NodeName> all_nodes(const Setting& setting);

// Moves those without a vote to the copies and the passive witnesses.
void set_non_voters_apart(View& view, const Setting& setting, const Members& members);

}  // namespace pgcm::sim
