#pragma once
// The processes of the local server, as /proc shows them. Only the constructor ServedDirectory(path) touches a disk.
// Nothing reads another process's cmdline, which would wait for its memory map.
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace pgcm {

// The data directory of the server that is meant. The path alone does not tell: each container may have the same one.
struct ServedDirectory {
    std::string path;          // symbolic links resolved (files.hpp, real_place)
    std::uint64_t device = 0;  // by which the kernel knows the directory, under whatever path; 0: not known
    std::uint64_t inode = 0;

    ServedDirectory() = default;
    ServedDirectory(std::string real_path, std::uint64_t its_device, std::uint64_t its_inode)
        : path(std::move(real_path)), device(its_device), inode(its_inode) {}
    // Asks the file system, and hangs with it. A directory that is not there is not known.
    ServedDirectory(std::string real_path);
};

// Every living process whose executable is a postgres, whose current directory is the data directory and whose user
// owns it, as PostgreSQL demands: postmaster, backends, orphans of a postmaster that died, a single-user server.
// Processes of other users are seen only by root.
std::vector<int> server_processes(const ServedDirectory& directory);
bool is_server_process(int pid, const ServedDirectory& directory);

// The same without allocating, for the guard: as many as there is room for, in ascending order. Gives back how many
// there are in all; empty when /proc cannot be read, which is no sign that nothing is left.
std::optional<std::size_t> find_server_processes(const ServedDirectory& directory, std::span<int> found);

// True when /proc could be read, and shows none.
bool server_is_gone(const ServedDirectory& directory);

// The one of these processes (in ascending order) that is no child of another: the postmaster, while it lives. Empty
// when there is none, or when several have lost their parent. A single process may also be the last orphan.
std::optional<int> postmaster_among(std::span<const int> processes);

// What PostgreSQL's processes understand everywhere, beside those of <csignal>.
inline constexpr int quit_signal = 3, kill_signal = 9;

// Sends the signal if `pid` is still a postgres in that data directory; false when it is not. Does not allocate.
bool signal_server_process(int pid, const ServedDirectory& directory, int signal);

// SIGQUIT, for an immediate shutdown: to the postmaster, which passes it on, or to all when there is none any more.
void quit_server(std::span<const int> processes, const ServedDirectory& directory);
// SIGKILL to each of them. To be repeated with what is found then: a postmaster may have forked in between.
void kill_server(std::span<const int> processes, const ServedDirectory& directory);

// Clock ticks between boot and the start of the process (field 22 of /proc/PID/stat); empty when there is none.
std::optional<std::uint64_t> start_ticks(int pid);
std::optional<int> parent_process(int pid);
// Ended, but not reaped by its parent: kill(pid, 0) still finds it, and so does a starting postmaster.
bool is_zombie(int pid);
// By a signal or a debugger. False on Windows.
bool is_suspended(int pid);
// It was forked and has run no program since, which is true of every process of a server but the postmaster.
bool is_forked_child(int pid);
// This process of a server waits for a client's TLS handshake or startup packet (FACTS.md 65). False on Windows.
bool awaits_startup_packet(int pid);

// --- these ask the file system

// Whether the process that postmaster.pid names is the server: a postgres whose directory this is (by another path,
// maybe), or, where the system hides that from us, one that began when the file says (FACTS.md 24).
bool is_postmaster(int pid, const std::optional<std::int64_t>& started, const ServedDirectory& directory);
// The regular file that is a process's standard error; empty when it is none, or was removed.
std::string errors_of(int pid);
// The file that it runs; empty: not known.
std::string program_of(int pid);

}  // namespace pgcm
