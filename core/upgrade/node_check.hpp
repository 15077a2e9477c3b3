#pragma once
// Whether this host is ready for the upgrade. It rehearses that in a scratch directory, which it removes.
#include "upgrade/survey.hpp"

namespace pgcm::upgrade {

struct NodeCheck {
    std::string node;
    bool is_primary = false;
    std::string bin_dir{}, data_dir{};  // of the new copy
    std::uint64_t free_bytes = 0, needed_bytes = 0;
    std::uint64_t write_bytes_per_second = 0;
    std::int64_t schema_check_ms = 0;  // of pg_upgrade --check and of restoring the schema
    std::vector<std::string> extensions{}, missing_extensions{};
    std::vector<std::string> slots{};  // that are not a node's, each with what becomes of it
    std::vector<std::string> dropped_settings{}, warnings{};
    std::vector<Error> problems{};
    std::int64_t downtime_ms = 0;  // expected, until its server is back; the command fills it in
    // The cheapest that works here, until the command has chosen.
    FileTransfer method = FileTransfer::copy;
    bool knows_methods = true;            // an agent of an earlier release does not
    std::uint64_t copy_bytes = 0;         // needed_bytes, if it copies
    std::optional<Error> copy_problem{};  // a problem if it copies
};

void to_json(nlohmann::json& json, const NodeCheck& check);
void from_json(const nlohmann::json& json, NodeCheck& check);

// `chooses_methods`: false for a command of an earlier release, which lets every node copy.
NodeCheck check_node(const config::Config& config, const Target& target, const Survey& survey, bool is_primary,
                     bool chooses_methods);

}  // namespace pgcm::upgrade
