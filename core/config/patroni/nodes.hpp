#pragma once
// Patroni's members and their tags as sections [[node]].
#include "config/patroni/draft.hpp"
#include "config/patroni/inputs.hpp"
#include "postgres/conninfo.hpp"

namespace pgcm::config::patroni {

struct ConvertedNodes {
    std::size_t count = 0;
    std::int64_t promotable = 0;  // neither cascading nor delayed
    bool clones_from_standby = false;
};

// Sorted by name, so that the result is the same on every host. `tls`: options for every conninfo.
ConvertedNodes convert_nodes(Inputs& inputs, const postgres::Conninfo& tls, Draft& draft);

}  // namespace pgcm::config::patroni
