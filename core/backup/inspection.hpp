#pragma once
// What settings would do to their repositories, for the plan of a command. Blocks, and changes nothing.
#include "backup/node_settings.hpp"

namespace pgcm::backup {

struct Inspection {
    std::vector<Option> implied{};     // to be added to the settings
    std::vector<std::string> notes{};  // sentences, among them what will expire
};

// `present`: the settings that these replace.
Result<Inspection> inspect_repositories(const Settings& settings, const Settings& present, const std::string& work_dir);

// The same for `pgcm backup setup`, on the primary. Error: refused, if the settings would drop a cipher, or take over
// another cluster's stanza.
Result<Inspection> inspect_for_set_up(const config::Config& config, const Settings& settings, bool takes_over,
                                      const std::string& work_dir);

// What will expire by this node's settings, or why that is not known.
std::string describe_local_expiry(const config::Config& config);

void to_json(nlohmann::json& json, const Inspection& inspection);
void from_json(const nlohmann::json& json, Inspection& inspection);

}  // namespace pgcm::backup
