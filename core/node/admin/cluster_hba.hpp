#pragma once
// The block of pg_hba.conf that `pgcm hba` maintains. It follows pgcm's own block, so that it cannot lock out the
// members, and precedes the node's own entries, so that it has the same effect on every node.
#include <cstdint>
#include <string>
#include <string_view>

#include "model/error.hpp"

namespace pgcm::node {

inline constexpr std::string_view cluster_hba_begin = "# BEGIN cluster entries, version ";
inline constexpr std::string_view cluster_hba_end = "# END cluster entries";

struct ClusterHba {
    std::int64_t version = 0;
    std::string entries;  // each ends with a newline
    bool operator==(const ClusterHba&) const = default;
};

// Where the block is in the text of pg_hba.conf, or where it belongs.
struct ClusterHbaPlace {
    std::size_t begin = 0, size = 0;
    ClusterHba block;
};

std::int64_t parse_version(const std::string& text);
// Error: refused, if pgcm's own block or a marker is missing.
Result<ClusterHbaPlace> find_cluster_hba(const std::string& text);
std::string format_cluster_hba(const ClusterHba& block);

}  // namespace pgcm::node
