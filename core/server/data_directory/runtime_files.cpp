#include "server/data_directory/runtime_files.hpp"

#include <fmt/format.h>

#include <boost/algorithm/string/trim.hpp>
#include <cstdlib>
#include <filesystem>
#include <sstream>
#include <thread>

#include "os/files.hpp"
#include "os/process_activity.hpp"
#include "os/server_processes.hpp"

namespace pgcm::server {
namespace {

// Elements are separated by commas and may stand in double quotes. Abstract sockets have no files.
std::vector<std::string> socket_directories(const std::string& setting) {
    std::vector<std::string> directories(1);
    bool quoted = false;
    char previous = 0;
    for (const char c : setting) {
        if (c == '"') quoted = !quoted;
        const bool doubled_quote = quoted && previous == '"';
        if (c == ',' && !quoted)
            directories.emplace_back();
        else if (c != '"' || doubled_quote)
            directories.back() += c;
        previous = c;
    }
    for (auto& directory : directories) boost::trim(directory);
    std::erase_if(directories, [](const auto& directory) { return directory.empty() || directory.starts_with('@'); });
    return directories;
}

// A PostgreSQL that is hidden from us, or has an unusual name, may be running on this data directory unnoticed.
bool is_reused_pid(int pid, const ServedDirectory& directory) {
    const auto name = process_name(pid);
    if (name.empty()) return false;

    const bool may_be_postgres = name.contains("postgres") || name.contains("postmaster");
    if (!may_be_postgres) return true;
    return base_name(program_of(pid)) == "postgres" && !is_server_process(pid, directory);
}

enum class LockOf { data_directory, socket };

bool is_stale_lock(const std::string& text, LockOf kind, const ServedDirectory& directory) {
    std::istringstream lines{text};
    std::string first_line, data_dir;
    std::getline(lines, first_line);
    std::getline(lines, data_dir);
    const auto pid = static_cast<int>(std::labs(std::strtol(first_line.c_str(), nullptr, 10)));
    // PostgreSQL ignores an unused pid too, but after a boot the next process may get it just before that check.
    if (pid == 0 || is_zombie(pid) || is_unused_pid(pid)) return true;

    // Another server may rightly hold the socket.
    const bool ours = kind == LockOf::data_directory || real_place(data_dir) == directory.path;
    return ours && is_reused_pid(pid, directory);
}

Result<void> remove_if_stale(const std::string& path, LockOf kind, const ServedDirectory& directory) {
    const auto read = [&path] { return read_file(path).value_or(std::nullopt); };
    const auto text = read();
    if (!text || !is_stale_lock(*text, kind, directory)) return {};

    // A starting server creates the file first and then writes it.
    if (text->empty()) std::this_thread::sleep_for(100ms);
    if (!server_is_gone(directory) || read() != text) return {};
    return remove_file(path);
}

}  // namespace

Result<void> prepare_runtime_files(const ServerFiles& place) {
    const ServedDirectory directory{real_place(place.data_dir)};
    const auto settings = configured_all(place, {"unix_socket_directories", "port", "stats_temp_directory"});
    // If this fails, the server's own error names the directory.
    const auto create = [&place](const std::string& setting, std::uint32_t mode) {
        auto path = (std::filesystem::path{place.data_dir} / setting).string();
        [[maybe_unused]] const auto created = make_directories(path, mode);
        return path;
    };

    for (const auto& sockets : socket_directories(settings.at("unix_socket_directories"))) {
        const auto lock = fmt::format("{}/.s.PGSQL.{}.lock", create(sockets, 0755), settings.at("port"));
        if (auto removed = remove_if_stale(lock, LockOf::socket, directory); !removed) return removed;
    }
    if (const auto& statistics = settings.at("stats_temp_directory"); !statistics.empty()) create(statistics, 0750);
    return remove_if_stale(place.data_dir + "/postmaster.pid", LockOf::data_directory, directory);
}

}  // namespace pgcm::server
