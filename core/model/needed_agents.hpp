#pragma once
// The agents without which a switchover would stop the primary in vain.
#include <optional>
#include <vector>

#include "model/node_name.hpp"

namespace pgcm {

struct NeededAgents {
    std::vector<NodeName> nodes;  // the target first; empty: none is tested
    std::ptrdiff_t spare = 0;     // so many of the others may be silent

    // A silent one that is needed.
    template <class Responds>
    std::optional<NodeName> missing(Responds responds) const {
        auto left = spare;
        for (const auto& node : nodes)
            if (!responds(node) && (node == nodes.front() || --left < 0)) return node;
        return std::nullopt;
    }
};

}  // namespace pgcm
