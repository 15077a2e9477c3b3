#include "config/instance.hpp"

#include <fmt/format.h>

#include "os/files.hpp"

namespace pgcm::config {
namespace {

constexpr std::size_t longest_instance_name = 40;
constexpr std::string_view instance_name_characters =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-";

// Empty: the user has no home directory.
std::string instance_file_of_user(const std::string& instance, const Environment& variables) {
    const auto default_file = file_of_user(variables);
    return default_file.empty() ? "" : parent_of(default_file) + "/" + instance + ".toml";
}

}  // namespace

Result<void> check_instance_name(const std::string& instance) {
    if (instance == "pgcm")
        return fail(ErrorCode::usage, "invalid instance name \"pgcm\": pgcm.toml belongs to the default cluster",
                    "omit --instance, or choose another name");
    if (instance.empty() || instance.size() > longest_instance_name || instance.starts_with('-') ||
        instance.find_first_not_of(instance_name_characters) != std::string::npos)
        return fail(ErrorCode::usage, fmt::format("invalid instance name {:?}", instance),
                    fmt::format("use up to {} letters, digits, _ and -, and no - at the start", longest_instance_name));
    return {};
}

Result<std::string> find_instance_file(const std::string& instance, const Environment& variables,
                                       const std::string& system_folder) {
    auto system_file = system_folder + "/" + instance + ".toml";
    auto own_file = instance_file_of_user(instance, variables);
    if (!own_file.empty() && pgcm::exists(own_file).value_or(true)) return own_file;
    if (pgcm::exists(system_file).value_or(true)) return system_file;
    return fail(ErrorCode::usage, fmt::format("this host has no instance {}: {} does not exist", instance, system_file),
                "list the instances with: pgcm --config " + system_folder + " status");
}

std::string instance_file_to_write(const std::string& instance, const Environment& variables) {
    return is_superuser() ? settings_folder() + "/" + instance + ".toml" : instance_file_of_user(instance, variables);
}

std::string instance_state_dir(const std::string& instance) {
    return state_folder() + "@" + instance;
}

std::string instance_of(const Config& config) {
    const auto prefix = instance_state_dir("");
    const auto name = config.state_dir.starts_with(prefix) ? config.state_dir.substr(prefix.size()) : "";
    return check_instance_name(name) ? name : "";
}

}  // namespace pgcm::config
