#include "os/process_activity.hpp"

#include <fmt/format.h>

#include "process_list.hpp"

namespace pgcm {

ProcessActivity activity_of(int pid) {
    const Descriptor process{::OpenProcess(PROCESS_QUERY_LIMITED_INFORMATION, FALSE, static_cast<DWORD>(pid))};
    ProcessActivity activity;
    if (!process) return activity;

    IO_COUNTERS counters{};
    if (::GetProcessIoCounters(process.get(), &counters) != 0)
        activity.bytes = counters.ReadTransferCount + counters.WriteTransferCount;

    FILETIME start{}, end{}, kernel{}, user{};
    if (::GetProcessTimes(process.get(), &start, &end, &kernel, &user) == 0) return activity;
    constexpr std::uint64_t units_per_ms = 10'000;
    for (const auto& used : {kernel, user}) {
        const auto units = std::uint64_t{used.dwHighDateTime} << 32U | used.dwLowDateTime;
        activity.cpu += milliseconds{static_cast<std::int64_t>(units / units_per_ms)};
    }
    return activity;
}

std::vector<std::string> work_items_of(int pid) {
    const auto portions = activity_of(pid).bytes >> 24U;
    if (portions == 0) return {};
    return {fmt::format("{}:{}", pid, portions)};
}

std::string process_name(int pid) {
    std::string name;
    each_process([&](const PROCESSENTRY32& process) {
        if (process.th32ProcessID == static_cast<DWORD>(pid)) name = process.szExeFile;
    });
    return name;
}

bool is_unused_pid(int pid) {
    return process_name(pid).empty();
}

std::vector<ProcessLink> all_processes() {
    std::vector<ProcessLink> links;
    each_process([&](const PROCESSENTRY32& process) {
        links.push_back({static_cast<int>(process.th32ProcessID), static_cast<int>(process.th32ParentProcessID)});
    });
    return links;
}

}  // namespace pgcm
