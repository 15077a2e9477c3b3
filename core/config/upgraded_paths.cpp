#include "config/upgraded_paths.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <set>

#include "config/members.hpp"
#include "config/values.hpp"
#include "model/json_reader.hpp"
#include "os/files.hpp"

namespace pgcm::config {
namespace {

struct UpgradedPaths {
    ServerPaths paths;
    std::set<std::string> replaces;  // values of postgres.data_dir
};

std::string upgraded_paths_file(const Config& config) {
    return config.state_dir + "/paths.json";
}

// A user who cannot read the state directory cannot start the server either.
Result<UpgradedPaths> read_upgraded_paths(const Config& config) try {
    const auto text = pgcm::read_file(upgraded_paths_file(config));
    if (!text && !refusal(upgraded_paths_file(config), to_read)) return fail(text.error());
    if (!text || !*text) return UpgradedPaths{};

    const auto document = read_json(**text);
    return UpgradedPaths{{document.at("data_dir"), document.at("bin_dir"), document.at("config_file")},
                         document.at("replaces").get<std::set<std::string>>()};
} catch (const nlohmann::json::exception&) {
    return fail(
        ErrorCode::usage, "could not parse " + upgraded_paths_file(config),
        "set postgres.data_dir, bin_dir and config_file in pgcm.toml to the server in use, and delete that file");
}

std::vector<std::pair<std::string, std::string>> path_keys(const ServerPaths& paths) {
    return {{"data_dir", paths.data_dir}, {"bin_dir", paths.bin_dir}, {"config_file", paths.config_file}};
}

}  // namespace

void ServerPaths::apply_to(ServerSettings& server) const {
    server.data_dir = data_dir;
    server.bin_dir = bin_dir;
    server.config_file = config_file;
}

Result<void> store_upgraded_paths(const Config& config, const ServerPaths& paths) {
    auto stored = read_upgraded_paths(config);
    if (!stored) return fail(stored.error());
    stored->replaces.insert({config.server.data_dir, paths.data_dir});

    nlohmann::ordered_json document{{"schema", "pgcm.paths/1"}};
    for (const auto& [key, value] : path_keys(paths)) document[key] = value;
    document["replaces"] = stored->replaces;
    return write_file(upgraded_paths_file(config), document.dump(2) + "\n");
}

Result<Config> with_upgraded_paths(Config config) {
    const auto stored = read_upgraded_paths(config);
    if (!stored) return fail(stored.error());
    const auto& [paths, replaces] = *stored;
    if (!replaces.contains(config.server.data_dir) || config.server.data_dir == paths.data_dir) return config;

    std::string lines;
    for (const auto& [key, value] : path_keys(paths)) {
        if (value.empty()) continue;
        config.sources.given["postgres." + key] = Source::upgrade;
        lines += fmt::format("{}{} = {}", lines.empty() ? "" : ", ", key, toml_string(value));
    }
    config.sources.overridden.push_back({"postgres.data_dir",
                                         fmt::format("the file has {}, but `pgcm upgrade` has replaced that server",
                                                     toml_string(config.server.data_dir)),
                                         "write this into [postgres]: " + lines});
    paths.apply_to(config.server);

    // The server's user can write these paths, so root must never run the programs that they name.
    const auto owner = owner_name(config.state_dir);
    if (is_superuser() && config.server.run_as.empty() && owner != "root") config.server.run_as = owner;
    return config;
}

bool has_upgraded_paths(const Config& config) {
    const auto source = config.sources.given.find("postgres.data_dir");
    return source != config.sources.given.end() && source->second == Source::upgrade;
}

std::string with_paths(std::string toml, const ServerPaths& paths) {
    for (const auto& [key, value] : path_keys(paths))
        toml = with_value(toml, "postgres", key, value.empty() ? "" : toml_readable(value));
    return toml;
}

}  // namespace pgcm::config
