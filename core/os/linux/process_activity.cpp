#include "os/process_activity.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <sstream>

#include "os/files.hpp"
#include "os/server_processes.hpp"

namespace pgcm {
namespace {

std::string read_proc_file(int pid, std::string_view name) {
    return read_file(fmt::format("/proc/{}/{}", pid, name)).value_or(std::nullopt).value_or("");
}

milliseconds cpu_time_of(int pid) {
    constexpr int fields_before_utime = 11;  // after the program's name, which may contain spaces
    const auto text = read_proc_file(pid, "stat");
    std::istringstream fields{text.substr(text.rfind(')') + 1)};
    std::string skipped;
    for (int i = 0; i < fields_before_utime; ++i) fields >> skipped;

    std::int64_t user = 0, kernel = 0;
    fields >> user >> kernel;
    return milliseconds{(user + kernel) * 1000 / ::sysconf(_SC_CLK_TCK)};
}

}  // namespace

ProcessActivity activity_of(int pid) {
    ProcessActivity activity{0, cpu_time_of(pid)};
    std::istringstream counters{read_proc_file(pid, "io")};
    std::string name;
    // read_bytes also counts file system metadata, which is all that a removal reads.
    for (std::uint64_t value = 0; counters >> name >> value;)
        if (name == "rchar:" || name == "wchar:" || name == "read_bytes:") activity.bytes += value;
    return activity;
}

std::vector<std::string> work_items_of(int pid) {
    const auto descriptors = fmt::format("/proc/{}/fd/", pid);
    std::vector<std::string> files;
    for (const auto& number : names_in(descriptors).value_or(std::vector<std::string>{})) {
        std::error_code ignored;
        const auto target = std::filesystem::read_symlink(descriptors + number, ignored);
        if (target.is_absolute()) files.push_back(target.string());  // no socket or pipe
    }

    // While restore_command runs, no segment is open. Other titles change with every connection.
    const auto arguments = read_proc_file(pid, "cmdline");
    const auto title = arguments.substr(0, arguments.find('\0'));
    if (title.contains(" recovering ") || title.contains(" waiting for ")) files.push_back(title);
    return files;
}

std::string process_name(int pid) {
    const auto text = read_proc_file(pid, "comm");
    return text.substr(0, text.find('\n'));
}

bool is_unused_pid(int pid) {
    return ::kill(pid, 0) != 0 && errno == ESRCH;
}

std::vector<ProcessLink> all_processes() {
    std::vector<ProcessLink> links;
    for (const auto& name : names_in("/proc").value_or(std::vector<std::string>{})) {
        const auto pid = static_cast<int>(std::strtol(name.c_str(), nullptr, 10));
        if (pid == 0) continue;
        if (const auto parent = parent_process(pid)) links.push_back({pid, *parent});
    }
    return links;
}

}  // namespace pgcm
