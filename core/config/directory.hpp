#pragma once
// A directory with one configuration file for each cluster.
#include "config/config.hpp"

namespace pgcm::config {

struct DirectoryEntry {
    std::string name;  // of the file, without ".toml"; any bytes
    std::string path;
    Result<Config> config;
};

// The file that the package installs, which pgcm refuses until a line is removed.
bool is_unedited_example(const std::string& path);
bool is_directory(const std::string& path);

// Loads the files *.toml, in the order of their names. Hidden files and the unedited example of the package are left
// out. Error: usage, when the directory cannot be read.
Result<std::vector<DirectoryEntry>> load_directory(const std::string& directory);

}  // namespace pgcm::config
