#pragma once
// Policy::slot and ServerSettings::slot hold the pattern for slot names, followed by a line "node<TAB>slot" for each
// node that has a slot name of its own. slot_name() applies both. Node names have no control characters.
#include <string>
#include <string_view>

#include "model/node_name.hpp"

namespace pgcm {

// The primary's agent keeps it at the oldest WAL that is not archived, and the standbys copy it like any other slot.
inline constexpr std::string_view archive_slot = "archive_by_pgcm";

inline std::string slot_pattern(std::string_view naming) {
    return std::string{naming.substr(0, naming.find('\n'))};
}

// With another prefix, the name does not tell a node's slot from one of the site's own.
inline bool has_own_prefix(std::string_view naming, std::string_view slot) {
    return naming.starts_with("pgcm_") && slot.starts_with("pgcm_");
}

inline void add_explicit_slot(std::string& naming, const NodeName& node, const std::string& slot) {
    naming += "\n" + node.str() + "\t" + slot;
}

// Empty if the pattern applies to the node.
inline std::string explicit_slot(std::string_view naming, const NodeName& node) {
    const auto label = "\n" + node.str() + "\t";
    const auto at = naming.find(label);
    if (at == std::string_view::npos) return {};
    naming.remove_prefix(at + label.size());
    return std::string{naming.substr(0, naming.find('\n'))};
}

}  // namespace pgcm
