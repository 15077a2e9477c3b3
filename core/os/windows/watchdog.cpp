#include "os/watchdog.hpp"

namespace pgcm {

Result<Watchdog> Watchdog::open(const std::string& path) {
    return fail("cannot open the watchdog " + path + ": Windows has no such device", "remove lease.watchdog");
}

Result<std::chrono::seconds> Watchdog::timeout() const {
    return fail("there is no watchdog " + path_);
}
Result<std::chrono::seconds> Watchdog::set_timeout(std::chrono::seconds /*timeout*/) {
    return timeout();
}
Result<void> Watchdog::write(char /*sign*/) {
    return fail("there is no watchdog " + path_);
}
Result<void> Watchdog::feed() {
    return write('\0');
}
Result<void> Watchdog::release() {
    return write('\0');
}

}  // namespace pgcm
