// A libstdc++ that was built on Debian 12 asks glibc 2.36 for it. RHEL 9 has 2.34, and this program runs there, too.
#include <unistd.h>

#include <cstdint>
#include <cstdlib>

extern "C" std::uint32_t arc4random() noexcept {
    std::uint32_t bits = 0;
    if (::getentropy(&bits, sizeof bits) != 0) std::abort();
    return bits;
}
