// The guard's own side.
#include <array>
#include <cstdlib>

#include "os/clock.hpp"
#include "os/guard.hpp"
#include "os/guard_watch.hpp"
#include "system.hpp"

namespace pgcm {
namespace {

Descriptor given(const char* number) {
    return Descriptor{reinterpret_cast<HANDLE>(static_cast<std::intptr_t>(std::atoi(number)))};
}

}  // namespace

int run_guard(std::span<char* const> arguments) {
    if (arguments.size() != 5) return 1;
    const auto memory = given(arguments[1]), wake = given(arguments[2]), agent = given(arguments[3]);
    void* const mapping = ::MapViewOfFile(memory.get(), FILE_MAP_ALL_ACCESS, 0, 0, sizeof(GuardOrders));
    if (mapping == nullptr) return 1;
    ::SetPriorityClass(::GetCurrentProcess(), HIGH_PRIORITY_CLASS);
    auto& orders = *static_cast<GuardOrders*>(mapping);
    static std::optional<GuardWatch> watch;  // too large for the stack
    watch.emplace(ServedDirectory{arguments[0]}, orders);
    ::SetEvent(given(arguments[4]).get());
    const SystemClock clock;
    for (bool gone = false;;) {
        const auto next = watch->look(clock.now());
        watch->record_stop("NUL");
        if (gone && orders.deadlines == deadlines::none) return 0;
        const auto left = next == GuardWatch::never ? milliseconds{INFINITE} : std::max(to_ms(next - clock.now()), 1ms);
        const std::array<HANDLE, 2> waiting{wake.get(), agent.get()};
        const auto which =
            ::WaitForMultipleObjects(gone ? 1 : 2, waiting.data(), FALSE, static_cast<DWORD>(left.count()));
        gone = gone || which == WAIT_OBJECT_0 + 1 || orders.left != 0;
    }
}

}  // namespace pgcm
