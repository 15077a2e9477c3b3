#include "os/service.hpp"

#include <fmt/format.h>

#include <atomic>
#include <csignal>
#include <thread>

#include "os/host.hpp"
#include "os/host_shutdown.hpp"
#include "os/service_manager.hpp"
#include "system.hpp"

namespace pgcm {
namespace {

struct ClosesService {
    void operator()(SC_HANDLE handle) const { ::CloseServiceHandle(handle); }
};
using Service = std::unique_ptr<SC_HANDLE__, ClosesService>;

constexpr auto patience = 60s;

std::unexpected<Error> cannot(std::string_view what, const std::string& name, std::error_code error = last_error()) {
    const bool denied = error.value() == ERROR_ACCESS_DENIED;
    return fail(fmt::format("cannot {} the service {}: {}", what, name, words_of(error)),
                denied ? "run it as an administrator" : "");
}

Service manager() {
    return Service{::OpenSCManagerA(nullptr, nullptr, SC_MANAGER_ALL_ACCESS)};
}

Service existing(const Service& all, const std::string& name) {
    return all ? Service{::OpenServiceA(all.get(), name.c_str(), SERVICE_ALL_ACCESS)} : Service{};
}

// Waits until it has that state, or has ended.
bool reaches(const Service& service, DWORD wanted) {
    const auto until = std::chrono::steady_clock::now() + patience;
    SERVICE_STATUS status{};
    do {
        if (::QueryServiceStatus(service.get(), &status) == 0) return false;
        if (status.dwCurrentState == wanted) return true;
        if (status.dwCurrentState == SERVICE_STOPPED && wanted != SERVICE_STOPPED) return false;
        std::this_thread::sleep_for(100ms);
    } while (std::chrono::steady_clock::now() < until);
    return false;
}

// --- the service itself

struct Running {
    std::string name;
    std::function<int()> work;
    SERVICE_STATUS_HANDLE handle = nullptr;
    HANDLE log = nullptr;
    int code = 0;
};
Running* running = nullptr;
std::atomic<bool> shutdown_announced{false};

void tell(DWORD state, DWORD code = 0) {
    if (running == nullptr || running->handle == nullptr) return;
    SERVICE_STATUS status{};
    status.dwServiceType = SERVICE_WIN32_OWN_PROCESS;
    status.dwCurrentState = state;
    status.dwControlsAccepted =
        state == SERVICE_RUNNING ? SERVICE_ACCEPT_STOP | SERVICE_ACCEPT_PRESHUTDOWN | SERVICE_ACCEPT_PARAMCHANGE : 0;
    status.dwWin32ExitCode = code == 0 ? NO_ERROR : ERROR_SERVICE_SPECIFIC_ERROR;
    status.dwServiceSpecificExitCode = code;
    status.dwWaitHint = static_cast<DWORD>(host_shutdown_timeout.count());
    ::SetServiceStatus(running->handle, &status);
}

DWORD WINAPI obey(DWORD control, DWORD /*event*/, void* /*data*/, void* /*context*/) {
    constexpr int reload = 1;
    switch (control) {
        // The shutdown itself would be too late: every backend takes CTRL_SHUTDOWN_EVENT for SIGINT (FACTS.md 35).
        case SERVICE_CONTROL_PRESHUTDOWN: shutdown_announced = true; [[fallthrough]];
        case SERVICE_CONTROL_STOP: raise_signal(SIGTERM); return NO_ERROR;
        case SERVICE_CONTROL_PARAMCHANGE: raise_signal(reload); return NO_ERROR;
        case SERVICE_CONTROL_INTERROGATE: return NO_ERROR;
        default: return ERROR_CALL_NOT_IMPLEMENTED;
    }
}

void WINAPI service_main(DWORD /*count*/, char** /*words*/) {
    running->handle = ::RegisterServiceCtrlHandlerExA(running->name.c_str(), obey, nullptr);
    tell(SERVICE_START_PENDING);
    running->log = ::RegisterEventSourceA(nullptr, running->name.c_str());
    running->code = running->work();
    // The agent of a removed node must not be restarted, so its exit is not reported as a failure.
    constexpr int exit_refused = 5;
    tell(SERVICE_STOPPED, running->code == exit_refused ? 0 : static_cast<DWORD>(running->code));
}

}  // namespace

bool has_service_manager() {
    return true;
}

Result<void> install_service(const std::string& name, const std::vector<std::string>& words) {
    const auto all = manager();
    if (!all) return cannot("install", name);
    std::string line = '"' + own_program() + '"';
    for (const auto& word : words) line += word.contains(' ') ? " \"" + word + '"' : " " + word;
    const Service service{::CreateServiceA(all.get(), name.c_str(), "pgcm: failover for PostgreSQL", SERVICE_ALL_ACCESS,
                                           SERVICE_WIN32_OWN_PROCESS, SERVICE_AUTO_START, SERVICE_ERROR_NORMAL,
                                           line.c_str(), nullptr, nullptr, nullptr, nullptr, nullptr)};
    if (!service) return cannot("install", name);
    SC_ACTION again[] = {{SC_ACTION_RESTART, 1000}, {SC_ACTION_RESTART, 5000}, {SC_ACTION_RESTART, 5000}};
    SERVICE_FAILURE_ACTIONSA failures{};
    failures.dwResetPeriod = 3600;
    failures.cActions = 3;
    failures.lpsaActions = again;
    ::ChangeServiceConfig2A(service.get(), SERVICE_CONFIG_FAILURE_ACTIONS, &failures);
    // Without this flag, Windows restarts the service after a crash, but not after an exit with an error.
    SERVICE_FAILURE_ACTIONS_FLAG after_errors{TRUE};
    ::ChangeServiceConfig2A(service.get(), SERVICE_CONFIG_FAILURE_ACTIONS_FLAG, &after_errors);
    SERVICE_PRESHUTDOWN_INFO preshutdown{static_cast<DWORD>(host_shutdown_timeout.count())};
    ::ChangeServiceConfig2A(service.get(), SERVICE_CONFIG_PRESHUTDOWN_INFO, &preshutdown);
    const auto key = R"(SYSTEM\CurrentControlSet\Services\EventLog\Application\)" + name;
    // That program of Windows has a message of number 1 to 1000 which is just the text it is given.
    constexpr std::string_view messages = R"(%SystemRoot%\System32\EventCreate.exe)";
    ::RegSetKeyValueA(HKEY_LOCAL_MACHINE, key.c_str(), "EventMessageFile", REG_EXPAND_SZ, messages.data(),
                      messages.size() + 1);
    const DWORD kinds = EVENTLOG_ERROR_TYPE | EVENTLOG_WARNING_TYPE | EVENTLOG_INFORMATION_TYPE;
    ::RegSetKeyValueA(HKEY_LOCAL_MACHINE, key.c_str(), "TypesSupported", REG_DWORD, &kinds, sizeof kinds);
    return {};
}

Result<void> start_service(const std::string& name) {
    const auto all = manager();
    const auto service = existing(all, name);
    if (!service ||
        (::StartServiceA(service.get(), 0, nullptr) == 0 && ::GetLastError() != ERROR_SERVICE_ALREADY_RUNNING))
        return cannot("start", name);
    if (!reaches(service, SERVICE_RUNNING))
        return fail("the service " + name + " ended, or is not ready yet", "the event log tells why");
    return {};
}

Result<void> stop_service(const std::string& name) {
    const auto all = manager();
    const auto service = existing(all, name);
    SERVICE_STATUS status{};
    if (!service || (::ControlService(service.get(), SERVICE_CONTROL_STOP, &status) == 0 &&
                     ::GetLastError() != ERROR_SERVICE_NOT_ACTIVE))
        return cannot("stop", name);
    if (!reaches(service, SERVICE_STOPPED)) return fail(ErrorCode::timeout, "the service " + name + " does not end");
    return {};
}

Result<void> remove_service(const std::string& name) {
    if (auto stopped = stop_service(name); !stopped) return stopped;
    const auto all = manager();
    const auto service = existing(all, name);
    if (!service || ::DeleteService(service.get()) == 0) return cannot("remove", name);
    const auto key = R"(SYSTEM\CurrentControlSet\Services\EventLog\Application\)" + name;
    ::RegDeleteKeyA(HKEY_LOCAL_MACHINE, key.c_str());
    return {};
}

Result<int> run_service(const std::string& name, std::function<int()> work) {
    Running service{name, std::move(work)};
    running = &service;
    SERVICE_TABLE_ENTRYA table[] = {{service.name.data(), service_main}, {nullptr, nullptr}};
    const bool ran = ::StartServiceCtrlDispatcherA(table) != 0;
    running = nullptr;
    if (!ran) return fail(ErrorCode::usage, "the service manager of Windows starts this", "pgcm service start");
    return service.code;
}

// --- os/host_shutdown.hpp

Result<bool> host_is_shutting_down() {
    return shutdown_announced.load();
}
// Windows has no units or scopes: the service finds its server through the configuration.
std::vector<ServedDirectory> servers_of_service(const std::string& /*instance*/) {
    return {};
}
void enter_server_scope(const std::string& /*instance*/) {}

bool move_to_server_scope(const std::string& /*instance*/, int /*postmaster*/) {
    return false;
}

// --- os/service_manager.hpp

void tell_ready() {
    tell(SERVICE_RUNNING);
}
void tell_alive() {}
void tell_stopping() {
    tell(SERVICE_STOP_PENDING);
}
bool tell_log(Severity severity, const std::string& line) {
    if (running == nullptr || running->log == nullptr) return false;
    constexpr DWORD just_the_text = 1;
    const WORD level = severity == Severity::critical  ? EVENTLOG_ERROR_TYPE
                       : severity == Severity::warning ? EVENTLOG_WARNING_TYPE
                                                       : EVENTLOG_INFORMATION_TYPE;
    const char* text = line.c_str();
    return ::ReportEventA(running->log, level, 0, just_the_text, nullptr, 1, 0, &text, nullptr) != 0;
}
std::vector<NativeSocket> passed_sockets() {
    return {};
}

}  // namespace pgcm
