#include "server/data_directory/limits.hpp"

namespace pgcm::server {

Parameters limits_to_raise(const ServerFiles& files) {
    const auto all_needed = needed_settings(files);
    std::vector<std::string> names;
    for (const auto& [name, needed] : all_needed)
        if (needed > 0) names.push_back(name);

    Parameters raised;
    for (const auto& [name, value] : configured_all(files, names)) {
        const int needed = all_needed.at(name);
        if (!value.empty() && std::strtol(value.c_str(), nullptr, 10) < needed)
            raised.emplace_back(name, std::to_string(needed));
    }
    return raised;
}

}  // namespace pgcm::server
