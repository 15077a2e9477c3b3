#include "os/service.hpp"

#include <csignal>

namespace pgcm {
namespace {

std::unexpected<Error> by_systemd() {
    return fail(ErrorCode::usage, "on Linux systemd runs pgcm", "systemctl enable --now pgcm-watch");
}

}  // namespace

bool has_service_manager() {
    return false;
}

Result<void> install_service(const std::string& /*name*/, const std::vector<std::string>& /*words*/) {
    return by_systemd();
}
Result<void> start_service(const std::string& /*name*/) {
    return by_systemd();
}
Result<void> stop_service(const std::string& /*name*/) {
    return by_systemd();
}
Result<void> remove_service(const std::string& /*name*/) {
    return by_systemd();
}
Result<int> run_service(const std::string& /*name*/, std::function<int()> /*work*/) {
    return by_systemd();
}

bool raise_signal(int number) {
    return std::raise(number) == 0;
}

}  // namespace pgcm
