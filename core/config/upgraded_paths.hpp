#pragma once
// The server's paths after `pgcm upgrade`. An agent cannot write pgcm.toml, so they are kept in its state directory and
// override the file until the file names a server that no upgrade has replaced.
#include "config/config.hpp"

namespace pgcm::config {

struct ServerPaths {
    std::string data_dir, bin_dir, config_file;

    static ServerPaths of(const ServerSettings& server) {
        return {server.data_dir, server.bin_dir, server.config_file};
    }
    void apply_to(ServerSettings& server) const;
    bool operator==(const ServerPaths&) const = default;
};

// Durable when it returns. `config` has the paths that are in force now.
Result<void> store_upgraded_paths(const Config& config, const ServerPaths& paths);
// Error: the stored paths cannot be parsed. With the file's, the agent would start an outdated copy of the data.
Result<Config> with_upgraded_paths(Config config);
bool has_upgraded_paths(const Config& config);

// The text of a configuration file with these paths.
std::string with_paths(std::string toml, const ServerPaths& paths);

}  // namespace pgcm::config
