#include "os/host.hpp"

#include <fcntl.h>
#include <io.h>

#include <boost/algorithm/string/predicate.hpp>
#include <cstdio>
#include <cstdlib>

#include "os/ignored_variables.hpp"
#include "system.hpp"

namespace pgcm {

void prepare_process() {
    for (const char* name : ignored_libpq_variables) ::_putenv_s(name, "");  // an empty value removes it
    ::SetConsoleOutputCP(CP_UTF8);
    for (auto* stream : {stdin, stdout, stderr}) ::_setmode(::_fileno(stream), _O_BINARY);
    for (const auto stream : {STD_OUTPUT_HANDLE, STD_ERROR_HANDLE}) {
        DWORD mode = 0;
        auto* const console = ::GetStdHandle(stream);
        if (::GetConsoleMode(console, &mode) != 0)
            ::SetConsoleMode(console, mode | ENABLE_VIRTUAL_TERMINAL_PROCESSING);  // colours
    }
}

std::optional<std::string> environment(const char* name) {
    const char* const value = std::getenv(name);
    if (value == nullptr || *value == '\0') return std::nullopt;
    return value;
}

std::string own_program() {
    std::string path(1024, '\0');
    path.resize(::GetModuleFileNameA(nullptr, path.data(), static_cast<DWORD>(path.size())));
    return path;
}

std::string host_name() {
    char name[256] = {};
    DWORD size = sizeof name;
    return ::GetComputerNameExA(ComputerNameDnsHostname, name, &size) != 0 ? name : "";
}

std::string user_name() {
    char name[257] = {};
    DWORD size = sizeof name;
    return ::GetUserNameA(name, &size) != 0 ? name : "";
}

Result<std::optional<Account>> account_of(const std::string& run_as) {
    if (run_as.empty() || boost::algorithm::iequals(run_as, user_name())) return std::nullopt;
    return fail(ErrorCode::usage, "on Windows PostgreSQL runs as whoever runs pgcm, not as the user \"" + run_as + "\"",
                "leave postgres.run_as out");
}

std::optional<std::uint32_t> user_number(const std::string& /*name*/) {
    return 0;  // as facts_of() tells for each file
}

// The server is started without the rights of an administrator (process.cpp).
bool is_superuser() {
    return false;
}

std::string settings_folder() {
    return environment("ProgramData").value_or("C:") + "/pgcm";
}
std::string state_folder() {
    return settings_folder() + "/state";
}

std::optional<std::string> interface_state(const std::string& wanted) {
    ULONG size = 64 * 1024;
    std::string room(size, '\0');
    auto* const all = reinterpret_cast<IP_ADAPTER_ADDRESSES*>(room.data());
    if (::GetAdaptersAddresses(AF_UNSPEC, 0, nullptr, all, &size) != ERROR_SUCCESS) return "unknown";
    for (const auto* one = all; one != nullptr; one = one->Next) {
        char name[256] = {};
        ::WideCharToMultiByte(CP_UTF8, 0, one->FriendlyName, -1, name, sizeof name - 1, nullptr, nullptr);
        if (wanted == name || wanted == one->AdapterName) return one->OperStatus == IfOperStatusUp ? "up" : "down";
    }
    return std::nullopt;
}

// Volumes that are mounted in folders are not looked for.
std::vector<std::string> mount_points() {
    return {};
}

}  // namespace pgcm
