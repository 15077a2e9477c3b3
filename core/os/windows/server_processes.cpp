#include "os/server_processes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <csignal>

#include "process_list.hpp"

namespace pgcm {
namespace {

// Nothing tells the folder that a process is in. But its postmaster has written its number there, and the others are
// that one's children, also when it is dead. This file is asked for in the place of /proc.
DWORD postmaster_of(const ServedDirectory& directory) {
    std::array<char, 1100> path{};
    const auto end = fmt::format_to_n(path.data(), path.size() - 1, "{}/postmaster.pid", directory.path).out;
    *end = '\0';
    const Descriptor file{::CreateFileA(path.data(), GENERIC_READ,
                                        FILE_SHARE_READ | FILE_SHARE_WRITE | FILE_SHARE_DELETE, nullptr, OPEN_EXISTING,
                                        FILE_ATTRIBUTE_NORMAL, nullptr)};
    std::array<char, 16> text{};
    DWORD size = 0, pid = 0;
    if (!file || ::ReadFile(file.get(), text.data(), static_cast<DWORD>(text.size()), &size, nullptr) == 0) return 0;
    const auto* first = text.data();
    if (size > 0 && *first == '-') ++first;  // a single-user server
    std::from_chars(first, text.data() + size, pid);
    return pid;
}

bool is_postgres(const PROCESSENTRY32& process) {
    return ::_stricmp(process.szExeFile, "postgres.exe") == 0;
}

std::uint64_t began(int pid) {
    const Descriptor process{::OpenProcess(PROCESS_QUERY_LIMITED_INFORMATION, FALSE, static_cast<DWORD>(pid))};
    FILETIME start{}, end{}, kernel{}, user{};
    if (!process || ::GetProcessTimes(process.get(), &start, &end, &kernel, &user) == 0) return 0;
    DWORD status = 0;
    if (::GetExitCodeProcess(process.get(), &status) != 0 && status != STILL_ACTIVE) return 0;
    return std::uint64_t{start.dwHighDateTime} << 32U | start.dwLowDateTime;
}

}  // namespace

ServedDirectory::ServedDirectory(std::string real_path) : path(std::move(real_path)) {}

std::optional<std::size_t> find_server_processes(const ServedDirectory& directory, std::span<int> found) {
    const auto postmaster = postmaster_of(directory);
    if (postmaster == 0) return 0;
    std::size_t count = 0;
    const bool seen = each_process([&](const PROCESSENTRY32& process) {
        if (!is_postgres(process)) return;
        if (process.th32ProcessID != postmaster && process.th32ParentProcessID != postmaster) return;
        if (count < found.size()) found[count] = static_cast<int>(process.th32ProcessID);
        ++count;
    });
    if (!seen) return std::nullopt;
    std::sort(found.begin(), found.begin() + static_cast<std::ptrdiff_t>(std::min(count, found.size())));
    return count;
}

bool is_server_process(int pid, const ServedDirectory& directory) {
    const auto postmaster = postmaster_of(directory);
    bool is = false;
    each_process([&](const PROCESSENTRY32& process) {
        if (process.th32ProcessID != static_cast<DWORD>(pid) || !is_postgres(process)) return;
        is = postmaster != 0 && (process.th32ProcessID == postmaster || process.th32ParentProcessID == postmaster);
    });
    return is;
}

std::optional<std::uint64_t> start_ticks(int pid) {
    const auto time = began(pid);
    return time != 0 ? std::optional{time} : std::nullopt;
}

std::optional<int> parent_process(int pid) {
    std::optional<int> parent;
    each_process([&](const PROCESSENTRY32& process) {
        if (process.th32ProcessID == static_cast<DWORD>(pid)) parent = static_cast<int>(process.th32ParentProcessID);
    });
    return parent;
}

bool is_suspended(int /*pid*/) {
    return false;
}

bool is_zombie(int /*pid*/) {
    return false;
}

bool awaits_startup_packet(int /*pid*/) {
    return false;
}

bool is_forked_child(int /*pid*/) {
    return false;
}

// Each of PostgreSQL's processes reads its signals from a pipe of that name, and answers.
bool signal_server_process(int pid, const ServedDirectory& directory, int signal) {
    if (!is_server_process(pid, directory)) return false;
    if (signal == kill_signal) {
        const Descriptor process{::OpenProcess(PROCESS_TERMINATE, FALSE, static_cast<DWORD>(pid))};
        return process && ::TerminateProcess(process.get(), 255) != 0;
    }
    constexpr DWORD patience_ms = 1000;
    std::array<char, 64> name{};
    *fmt::format_to_n(name.data(), name.size() - 1, R"(\\.\pipe\pgsignal_{})", pid).out = '\0';
    auto sent = static_cast<BYTE>(signal);
    BYTE answer = 0;
    DWORD size = 0;
    return ::CallNamedPipeA(name.data(), &sent, 1, &answer, 1, &size, patience_ms) != 0 && answer == sent;
}

bool is_postmaster(int pid, const std::optional<std::int64_t>& /*started*/, const ServedDirectory& directory) {
    return is_server_process(pid, directory);
}

std::string errors_of(int /*pid*/) {
    return {};
}

std::string program_of(int pid) {
    const Descriptor process{::OpenProcess(PROCESS_QUERY_LIMITED_INFORMATION, FALSE, static_cast<DWORD>(pid))};
    std::string path(1024, '\0');
    auto size = static_cast<DWORD>(path.size());
    if (!process || ::QueryFullProcessImageNameA(process.get(), 0, path.data(), &size) == 0) return {};
    path.resize(size);
    return path;
}

}  // namespace pgcm
