#include "os/guard.hpp"

#include <fmt/format.h>

#include <new>

#include "os/guard_orders.hpp"
#include "os/server_processes.hpp"
#include "spawn.hpp"
#include "system.hpp"

namespace pgcm {
namespace {

constexpr DWORD start_patience_ms = 5000, end_patience_ms = 1000;

Error failure(std::string_view what) {
    return {ErrorCode::failed, fmt::format("cannot start the guard: {}: {}", what, words_of(last_error())), {}};
}

// What a child of ours can use under the same number.
int number_of(const Descriptor& handle) {
    ::SetHandleInformation(handle.get(), HANDLE_FLAG_INHERIT, HANDLE_FLAG_INHERIT);
    return static_cast<int>(reinterpret_cast<std::intptr_t>(handle.get()));
}

}  // namespace

Result<Guard> Guard::start(std::string real_data_dir, std::string program) {
    Guard guard;
    const Descriptor memory{
        ::CreateFileMappingA(INVALID_HANDLE_VALUE, nullptr, PAGE_READWRITE, 0, sizeof(GuardOrders), nullptr)};
    guard.wake_.reset(::CreateEventA(nullptr, FALSE, FALSE, nullptr));
    const Descriptor ready{::CreateEventA(nullptr, TRUE, FALSE, nullptr)};
    const Descriptor ourselves{::OpenProcess(SYNCHRONIZE, FALSE, ::GetCurrentProcessId())};
    if (!memory || !guard.wake_ || !ready || !ourselves) return fail(failure("no handles"));
    void* const mapping = ::MapViewOfFile(memory.get(), FILE_MAP_ALL_ACCESS, 0, 0, sizeof(GuardOrders));
    if (mapping == nullptr) return fail(failure("no shared memory"));
    guard.orders_ = new (mapping) GuardOrders;

    Invocation invocation;
    invocation.argv = {std::move(program), std::string{guard_command}, std::move(real_data_dir)};
    for (const Descriptor* handle :
         std::initializer_list<const Descriptor*>{&memory, &guard.wake_, &ourselves, &ready}) {
        invocation.inherited.push_back(number_of(*handle));
        invocation.argv.push_back(std::to_string(invocation.inherited.back()));
    }
    invocation.log_file = "NUL";
    invocation.detached_children = true;
    auto child = spawn(invocation);
    if (!child) return fail(child.error());
    guard.pid_ = child->pid;
    guard.process_ = std::move(child->process);
    if (::WaitForSingleObject(ready.get(), start_patience_ms) != WAIT_OBJECT_0)
        return fail("the guard did not start in time");
    guard.start_ticks_ = pgcm::start_ticks(guard.pid_).value_or(0);
    return guard;
}

void Guard::wake() const {
    ::SetEvent(wake_.get());
}

void Guard::release() {
    if (orders_ == nullptr) return;
    if (pid_ != 0 && armed()) {
        orders_->left = 1;
        wake();
    } else if (pid_ != 0) {
        ::TerminateProcess(process_.get(), 0);
    }
    ::UnmapViewOfFile(orders_);
    orders_ = nullptr;
    pid_ = 0;
}

bool Guard::alive() const {
    return ::WaitForSingleObject(process_.get(), 0) == WAIT_TIMEOUT;
}

Result<bool> retire_guard(int pid, std::uint64_t start_ticks) {
    if (pid <= 0 || start_ticks == 0 || pgcm::start_ticks(pid) != start_ticks) return false;
    const Descriptor process{::OpenProcess(PROCESS_TERMINATE | SYNCHRONIZE, FALSE, static_cast<DWORD>(pid))};
    if (!process || ::TerminateProcess(process.get(), 0) == 0)
        return fail(fmt::format("cannot terminate the previous guard (pid {}): {}", pid, words_of(last_error())),
                    "run pgcm as the owner of that process");
    if (::WaitForSingleObject(process.get(), end_patience_ms) != WAIT_OBJECT_0)
        return fail(ErrorCode::timeout, fmt::format("the previous guard (pid {}) did not exit", pid));
    return true;
}

}  // namespace pgcm
