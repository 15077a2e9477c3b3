#pragma once
// Where a server has its Unix-domain socket.
#include <filesystem>
#include <string>

namespace pgcm::postgres {

// An entry of unix_socket_directories as a host for libpq, which would take "." for a host name. The server resolves it
// in its data directory. An empty entry and an abstract socket ("@name") stay as they are.
inline std::string absolute_socket_directory(const std::string& entry, const std::string& data_dir) {
    if (entry.empty() || entry.starts_with('@') || std::filesystem::path(entry).is_absolute()) return entry;
    return (std::filesystem::path(data_dir) / entry / "").lexically_normal().parent_path().string();
}

}  // namespace pgcm::postgres
