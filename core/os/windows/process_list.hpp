#pragma once
// Visits every process of the host. Does not allocate.
#include "descriptor.hpp"
#include "system.hpp"

#include <tlhelp32.h>

namespace pgcm {

template <class Visit>
bool each_process(Visit visit) {
    const Descriptor all{::CreateToolhelp32Snapshot(TH32CS_SNAPPROCESS, 0)};
    PROCESSENTRY32 entry{};
    entry.dwSize = sizeof entry;
    if (!all || ::Process32First(all.get(), &entry) == 0) return false;
    do visit(entry);
    while (::Process32Next(all.get(), &entry) != 0);
    return true;
}

}  // namespace pgcm
