#include "os/process_tree.hpp"

#include "descriptor.hpp"
#include "system.hpp"

#include <tlhelp32.h>

namespace pgcm {

std::vector<int> child_processes(int pid) {
    std::vector<int> children;
    const Descriptor snapshot{::CreateToolhelp32Snapshot(TH32CS_SNAPPROCESS, 0)};
    if (!snapshot) return children;

    PROCESSENTRY32 entry{};
    entry.dwSize = sizeof entry;
    for (auto more = ::Process32First(snapshot.get(), &entry); more != 0;
         more = ::Process32Next(snapshot.get(), &entry))
        if (entry.th32ParentProcessID == static_cast<DWORD>(pid))
            children.push_back(static_cast<int>(entry.th32ProcessID));
    return children;
}

std::uint64_t io_bytes(int pid) {
    const Descriptor process{::OpenProcess(PROCESS_QUERY_LIMITED_INFORMATION, FALSE, static_cast<DWORD>(pid))};
    IO_COUNTERS counters{};
    if (!process || ::GetProcessIoCounters(process.get(), &counters) == 0) return 0;
    return counters.ReadTransferCount + counters.WriteTransferCount;
}

}  // namespace pgcm
