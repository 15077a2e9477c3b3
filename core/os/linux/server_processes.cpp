#include "os/server_processes.hpp"

#include <dirent.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <charconv>
#include <climits>
#include <csignal>
#include <cstdlib>
#include <filesystem>

#include "os/files.hpp"
#include "os/linux/descriptor.hpp"

namespace pgcm {
namespace {

// Nothing in this file may allocate, but for the one that gives back a vector: the guard works when memory is short.

constexpr std::string_view deleted = " (deleted)";

class ProcPath {
  public:
    ProcPath(int pid, std::string_view name) {
        const auto end = fmt::format_to_n(text_.data(), text_.size() - 1, "/proc/{}/{}", pid, name).out;
        *end = '\0';
    }
    const char* c_str() const { return text_.data(); }

  private:
    std::array<char, 64> text_{};
};

// Where a link of /proc/PID points to.
class Link {
  public:
    Link(int pid, std::string_view name)
        : size_(::readlink(ProcPath{pid, name}.c_str(), target_.data(), target_.size())) {}
    std::string_view target() const {
        std::string_view path{target_.data(), size_ > 0 ? static_cast<std::size_t>(size_) : 0};
        if (path.ends_with(deleted)) path.remove_suffix(deleted.size());
        return path;
    }

  private:
    std::array<char, PATH_MAX> target_;
    ssize_t size_;
};

// Device, inode and owner of what a link of /proc leads to, as the kernel has them in memory: a file system that hangs
// is not asked (AT_STATX_DONT_SYNC).
std::optional<struct statx> facts_of(const char* path) {
    struct statx facts {};
    const int how = AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT;
    if (::statx(AT_FDCWD, path, how, STATX_INO | STATX_UID, &facts) != 0) return std::nullopt;
    return facts;
}

std::uint64_t device_of(const struct statx& facts) {
    return ::makedev(facts.stx_dev_major, facts.stx_dev_minor);
}

bool in_our_mount_namespace(int pid) {
    const auto theirs = facts_of(ProcPath{pid, "ns/mnt"}.c_str()), ours = facts_of("/proc/self/ns/mnt");
    return theirs && ours && theirs->stx_ino == ours->stx_ino;
}

bool is_postgres(int pid) {
    const Link program{pid, "exe"};
    const auto path = program.target();
    const auto name = path.substr(path.find_last_of('/') + 1);
    return name == "postgres" || name == "postmaster";
}

template <class T>
std::optional<T> number_in(std::string_view text) {
    T value{};
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
    if (error != std::errc{} || end != text.data() + text.size()) return std::nullopt;
    return value;
}

// The fields of /proc/PID/stat after the program's name, which may hold spaces and brackets: state is the first.
class StatFields {
  public:
    explicit StatFields(int pid) {
        const Descriptor file{::open(ProcPath{pid, "stat"}.c_str(), O_RDONLY | O_CLOEXEC)};
        const auto size = file ? ::read(file.get(), buffer_.data(), buffer_.size()) : -1;
        if (size > 0) text_ = {buffer_.data(), static_cast<std::size_t>(size)};
        const auto bracket = text_.rfind(')');
        text_ = bracket == std::string_view::npos ? std::string_view{} : text_.substr(bracket + 1);
    }
    StatFields(const StatFields&) = delete;
    // Empty when there is none.
    std::string_view field(std::size_t index) const {
        constexpr std::string_view spaces = " \n";
        auto rest = text_;
        for (;; --index) {
            rest.remove_prefix(std::min(rest.find_first_not_of(spaces), rest.size()));
            const auto end = std::min(rest.find_first_of(spaces), rest.size());
            if (index == 0 || rest.empty()) return rest.substr(0, end);
            rest.remove_prefix(end);
        }
    }

  private:
    std::array<char, 1024> buffer_;
    std::string_view text_;
};

// One walk through /proc, which shows its processes in ascending order.
std::optional<std::size_t> walk(const ServedDirectory& directory, std::span<int> found) {
    const Descriptor proc{::open("/proc", O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    alignas(dirent64) std::array<char, 16384> room;
    std::size_t count = 0;
    for (;;) {
        const auto size = proc ? ::getdents64(proc.get(), room.data(), room.size()) : -1;
        if (size < 0) return std::nullopt;
        if (size == 0) return count;
        for (std::size_t at = 0; at < static_cast<std::size_t>(size);) {
            const auto* entry = reinterpret_cast<const dirent64*>(room.data() + at);
            at += entry->d_reclen;
            const auto pid = number_in<int>(&entry->d_name[0]);
            if (!pid || !is_server_process(*pid, directory)) continue;
            if (count < found.size()) found[count] = *pid;
            ++count;
        }
    }
}

}  // namespace

ServedDirectory::ServedDirectory(std::string real_path) : path(std::move(real_path)) {
    const auto facts = facts_of(path.c_str());
    if (!facts) return;
    device = device_of(*facts);
    inode = facts->stx_ino;
}

bool is_server_process(int pid, const ServedDirectory& directory) {
    if (!is_postgres(pid)) return false;
    const auto process = facts_of(ProcPath{pid, ""}.c_str()), place = facts_of(ProcPath{pid, "cwd"}.c_str());
    // XFS tells nothing of its files once it has shut down.
    if (!process || (place && process->stx_uid != place->stx_uid)) return false;
    if (place && directory.inode != 0 && place->stx_ino == directory.inode && device_of(*place) == directory.device)
        return true;
    // Of a directory that was removed or replaced the path still tells, to those who share it.
    return Link{pid, "cwd"}.target() == directory.path && in_our_mount_namespace(pid);
}

std::optional<std::uint64_t> start_ticks(int pid) {
    constexpr std::size_t start_time = 22 - 3;
    return number_in<std::uint64_t>(StatFields{pid}.field(start_time));
}

std::optional<int> parent_process(int pid) {
    return number_in<int>(StatFields{pid}.field(1));
}

bool is_zombie(int pid) {
    return StatFields{pid}.field(0) == "Z";
}

bool is_suspended(int pid) {
    const StatFields stat{pid};
    return stat.field(0) == "T" || stat.field(0) == "t";
}

bool is_forked_child(int pid) {
    constexpr std::size_t flags_field = 6;
    constexpr unsigned forked_without_exec = 0x40;  // the kernel's PF_FORKNOEXEC
    const StatFields stat{pid};
    const auto text = stat.field(flags_field);
    unsigned flags = 0;
    std::from_chars(text.data(), text.data() + text.size(), flags);
    return (flags & forked_without_exec) != 0;
}

bool awaits_startup_packet(int pid) {
    constexpr std::size_t blocked_signals = 32 - 3;
    const auto mask = number_in<std::uint64_t>(StatFields{pid}.field(blocked_signals)).value_or(0);
    const auto blocks = [mask](unsigned signal) { return ((mask >> (signal - 1)) & 1U) != 0; };
    return blocks(SIGHUP) && blocks(SIGINT) && blocks(SIGUSR1) && !blocks(SIGTERM) && !blocks(SIGALRM);
}

std::optional<std::size_t> find_server_processes(const ServedDirectory& directory, std::span<int> found) {
    auto count = walk(directory, found);
    // The walk misses a child whose number begins anew below the place it has reached, when its parent ends meanwhile.
    if (count && *count == 0) count = walk(directory, found);
    if (count) std::sort(found.begin(), found.begin() + static_cast<std::ptrdiff_t>(std::min(*count, found.size())));
    return count;
}

bool signal_server_process(int pid, const ServedDirectory& directory, int signal) {
    // The descriptor pins the process; what is checked after it is true of the one that gets the signal.
    const auto process = open_pidfd(pid);
    if (!process || !is_server_process(pid, directory)) return false;
    return signal_pidfd(process, signal);
}

// Seconds since the epoch at which the process began, by the kernel's idea of the boot.
static std::optional<std::int64_t> started_at(int pid) {
    const auto ticks = start_ticks(pid);
    const auto text = read_file("/proc/stat");
    if (!ticks || !text || !*text) return std::nullopt;
    const auto at = (*text)->find("\nbtime ");
    if (at == std::string::npos) return std::nullopt;
    const auto boot = std::strtoll((*text)->c_str() + at + 7, nullptr, 10);
    return boot + static_cast<std::int64_t>(*ticks) / ::sysconf(_SC_CLK_TCK);
}

bool is_postmaster(int pid, const std::optional<std::int64_t>& started, const ServedDirectory& directory) {
    constexpr std::int64_t tolerance_s = 2;
    if (is_server_process(pid, directory)) return true;
    const auto proc = fmt::format("/proc/{}", pid);
    struct stat hidden {};
    if (::stat((proc + "/cwd").c_str(), &hidden) == 0 || errno != EACCES) return false;
    const auto name = read_file(proc + "/comm");
    const auto seen = started_at(pid);
    return name && *name && (*name)->starts_with("postgres") && seen && started &&
           std::llabs(*seen - *started) <= tolerance_s;
}

// The regular file that is a process's standard error; empty when it is none, or was removed.
std::string errors_of(int pid) {
    std::error_code error;
    const auto errors = fmt::format("/proc/{}/fd/2", pid);
    const auto path = std::filesystem::read_symlink(errors, error);
    const bool file = !error && std::filesystem::is_regular_file(path, error);
    return file && std::filesystem::equivalent(path, errors, error) ? path.string() : "";
}

std::string program_of(int pid) {
    std::error_code error;
    const auto path = std::filesystem::read_symlink(fmt::format("/proc/{}/exe", pid), error);
    return error ? "" : path.string();
}

}  // namespace pgcm
