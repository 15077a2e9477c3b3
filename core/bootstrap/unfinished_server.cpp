#include "bootstrap/unfinished_server.hpp"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>

#include "bootstrap/mounted_directory.hpp"
#include "os/removal.hpp"
#include "os/server_processes.hpp"

namespace pgcm::bootstrap {
namespace {

std::string creation_marker(const std::string& data_dir) {
    return without_trailing_slash(data_dir) + ".pgcm-creating";
}

bool is_empty_or_missing(const std::string& directory) {
    const auto names = names_in(directory);
    return names ? names->empty() : !exists(directory).value_or(true);
}

// Databases, tablespaces and the files of relations are named by their OID. What cannot be read counts as a user's.
bool has_user_oid(const std::string& directory) {
    constexpr long long first_user_oid = 16384;
    const auto names = names_in(directory);
    if (!names) return exists(directory).value_or(true);
    return std::ranges::any_of(*names, [](const auto& name) { return std::atoll(name.c_str()) >= first_user_oid; });
}

// The backup of a Debian cluster's configuration is one level down, or pg_lsclusters would list it.
Result<void> move_configuration_aside(const HostServer& server) {
    if (!server.is_debian_cluster() || is_empty_or_missing(server.config_dir())) return {};
    const auto backup = backup_name(server.config_dir());
    return make_directory(backup, 0755).and_then([&] {
        return rename_durably(server.config_dir(), backup + "/" + server.name);
    });
}

// A symbolic link to the data directory stays valid.
Result<void> move_data_aside(HostServer server) {
    server.data_dir = resolved_path(server.data_dir);
    if (!is_empty_or_missing(server.data_dir))
        if (auto moved = move_data_directory(server, backup_name(server.data_dir)); !moved) return moved;
    return create_directory_for(server, server.data_dir);
}

}  // namespace

bool has_user_objects(const std::string& data_dir) {
    const auto base = data_dir + "/base/";
    return has_user_oid(base) || has_user_oid(data_dir + "/pg_tblspc") ||
           std::ranges::any_of(names_in(base).value_or(Paths{}),
                               [&](const std::string& database) { return has_user_oid(base + database); });
}

bool is_unfinished_server(const std::string& data_dir) {
    std::error_code missing;
    const auto began = std::filesystem::last_write_time(creation_marker(data_dir), missing);
    if (missing) return false;

    // initdb writes this file at once. One of another time is that of a server which the operator has put there since.
    constexpr std::chrono::seconds longest_start{10};
    const auto created = std::filesystem::last_write_time(data_dir + "/PG_VERSION", missing);
    if (!missing && std::chrono::abs(created - began) > longest_start) return false;

    return !has_user_objects(data_dir) && server_is_gone(real_place(data_dir));
}

Result<void> begin_creation(const HostServer& server) {
    if (is_unfinished_server(server.data_dir)) {
        auto moved = move_configuration_aside(server).and_then([&] { return move_data_aside(server); });
        if (!moved) return moved;
    }
    if (!is_empty_or_missing(server.data_dir) || !is_empty_or_missing(server.config_dir())) return {};

    // An ordinary user may own nothing but the data directory.
    const auto parent = parent_of(server.data_dir);
    if (refusal(parent, to_write)) return {};
    return write_file(creation_marker(server.data_dir), "");
}

Result<void> end_creation(const HostServer& server) {
    const auto marker = creation_marker(server.data_dir);
    return exists(marker).value_or(false) ? remove_file(marker) : Result<void>{};
}

}  // namespace pgcm::bootstrap
