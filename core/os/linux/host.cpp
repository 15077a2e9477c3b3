#include "os/host.hpp"

#include <fmt/format.h>
#include <pwd.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdlib>
#include <fstream>
#include <sstream>

#include "os/linux/spawn.hpp"

#include "os/ignored_variables.hpp"

namespace pgcm {
namespace {

// As /proc/self/mountinfo writes a space, say.
std::string unescaped(const std::string& text) {
    std::string out;
    for (std::size_t at = 0; at < text.size(); ++at) {
        if (text[at] != '\\' || at + 3 >= text.size()) {
            out += text[at];
            continue;
        }
        out += static_cast<char>(std::strtol(text.substr(at + 1, 3).c_str(), nullptr, 8));
        at += 3;
    }
    return out;
}

}  // namespace

void prepare_process() {
    std::signal(SIGPIPE, SIG_IGN);
    // NOLINTNEXTLINE(concurrency-mt-unsafe): there is no other thread yet
    for (const char* name : ignored_libpq_variables) ::unsetenv(name);
}

std::optional<std::string> environment(const char* name) {
    const char* const value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): nobody sets any
    if (value == nullptr || *value == '\0') return std::nullopt;
    return value;
}

std::string own_program() {
    return "/proc/self/exe";  // also when a new version has taken its place
}

std::string host_name() {
    std::array<char, 257> name{};  // HOST_NAME_MAX is 64 on Linux, 255 by POSIX
    if (::gethostname(name.data(), name.size() - 1) != 0) return {};
    return name.data();
}

// Looked up once, so that the history still names the caller after switch_user().
std::string user_name() {
    static const std::string name = [] {
        std::array<char, 4096> buffer{};
        passwd entry{};
        passwd* found = nullptr;
        ::getpwuid_r(::getuid(), &entry, buffer.data(), buffer.size(), &found);
        return found != nullptr ? found->pw_name : std::to_string(::getuid());
    }();
    return name;
}

Result<std::optional<Account>> account_of(const std::string& run_as) {
    const auto identity = identity_of(run_as);
    if (!identity) return fail(identity.error());
    if (!*identity) return std::nullopt;
    return Account{(*identity)->user, (*identity)->group, (*identity)->home};
}

std::optional<std::uint32_t> user_number(const std::string& name) {
    if (name.empty()) return ::geteuid();
    passwd entry{};
    passwd* found = nullptr;
    std::array<char, 16384> buffer{};
    ::getpwnam_r(name.c_str(), &entry, buffer.data(), buffer.size(), &found);
    return found != nullptr ? std::optional{found->pw_uid} : std::nullopt;
}

bool is_superuser() {
    return ::geteuid() == 0;
}

std::string settings_folder() {
    return "/etc/pgcm";
}
std::string state_folder() {
    return "/var/lib/pgcm";
}

std::optional<std::string> interface_state(const std::string& interface) {
    std::ifstream file("/sys/class/net/" + interface + "/operstate");
    std::string state;
    if (!std::getline(file, state)) return std::nullopt;
    return state;
}

std::vector<std::string> mount_points() {
    std::ifstream file("/proc/self/mountinfo");
    std::vector<std::string> found;
    for (std::string line; std::getline(file, line);) {
        std::istringstream fields{line};
        std::string number, parent, device, root, point;
        fields >> number >> parent >> device >> root >> point;
        found.push_back(unescaped(point));
    }
    return found;
}

}  // namespace pgcm
