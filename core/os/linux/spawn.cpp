#include "os/linux/spawn.hpp"

#include <fmt/format.h>
#include <grp.h>
#include <linux/close_range.h>
#include <pwd.h>
#include <sys/mman.h>
#include <sys/prctl.h>

#include <algorithm>
#include <csignal>
#include <cstring>
#include <map>
#include <mutex>
#include <sstream>

namespace pgcm {
namespace {

enum class Stage : int { setup, log_file, identity, exec };
struct Failed {
    Stage stage;
    int error;
};

// All that the child needs between fork and exec, where memory may not be allocated.
struct Plan {
    std::vector<std::string> environment;
    std::vector<char*> argv, envp;
    std::vector<std::string> candidates;  // paths to try for argv[0]
    std::optional<Identity> identity;
    const Invocation* invocation = nullptr;
    int input = -1, output = -1, errors = -1, failure = -1;
    std::array<int, 2> lifeline{-1, -1};
    pid_t parent = 0;
};

[[noreturn]] void give_up(const Plan& plan, Stage stage, int error) {
    const Failed failed{stage, error};
    [[maybe_unused]] const auto written = ::write(plan.failure, &failed, sizeof failed);
    ::_exit(127);
}

void reset_signals() {
    struct sigaction standard {};
    standard.sa_handler = SIG_DFL;
    for (int number = 1; number < NSIG; ++number) ::sigaction(number, &standard, nullptr);
    sigset_t none;
    ::sigemptyset(&none);
    ::sigprocmask(SIG_SETMASK, &none, nullptr);
}

constexpr int plenty = 65536;

// Libraries may have opened descriptors without close-on-exec.
void forbid_inheritance() {
    if (::syscall(SYS_close_range, 3U, ~0U, CLOSE_RANGE_CLOEXEC) == 0) return;
    for (int number = 3; number < plenty; ++number) ::fcntl(number, F_SETFD, FD_CLOEXEC);
}

// glibc makes memory usable again after a fork. A function must not need a lock that another thread may have had.
[[noreturn]] void call_function(const Plan& plan) {
    if (::syscall(SYS_close_range, 3U, ~0U, 0U) != 0)
        for (int number = 3; number < plenty; ++number) ::close(number);
    environ = const_cast<char**>(plan.envp.data());
    ::_exit(write_all(STDOUT_FILENO, plan.invocation->function()) ? 0 : 1);
}

void connect_streams(const Plan& plan) {
    int input = plan.input, output = plan.output, errors = plan.errors;
    if (input < 0) input = ::open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (const auto& log = plan.invocation->log_file; !log.empty()) {
        output = errors = ::open(log.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NOCTTY, 0600);
        if (output < 0) give_up(plan, Stage::log_file, errno);
    }
    if (::dup2(input, 0) < 0 || ::dup2(output, 1) < 0 || ::dup2(errors, 2) < 0) give_up(plan, Stage::setup, errno);
}

void take_identity(const Plan& plan) {
    if (!plan.identity) return;
    const auto& identity = *plan.identity;
    if (::setgroups(identity.groups.size(), identity.groups.data()) != 0 || ::setgid(identity.group) != 0 ||
        ::setuid(identity.user) != 0)
        give_up(plan, Stage::identity, errno);
}

// Its path may come from a process of that user: root would write wherever it leads.
void take_users_log(const Plan& plan) {
    const auto& path = plan.invocation->users_log;
    if (path.empty() || ::geteuid() == 0) return;
    const int log = ::open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOCTTY | O_NONBLOCK, 0640);
    if (log < 0) return;
    if (::dup2(log, 1) < 0 || ::dup2(log, 2) < 0) give_up(plan, Stage::setup, errno);
}

// PR_SET_PDEATHSIG reaches only the program itself. What it has started would go on, and keep a replication slot or
// write into the next clone. When one end of a pipe is closed, the kernel signals the owner of the other end; either
// may be first when pgcm dies. The signal has the privileges of this call, so it comes before the change of user.
void tie_group_to_lifeline(const Plan& plan) {
    for (const int end : plan.lifeline)
        if (::fcntl(end, F_SETOWN, -::getpid()) == 0 && ::fcntl(end, F_SETSIG, SIGKILL) == 0)
            ::fcntl(end, F_SETFL, O_ASYNC);
}

// Runs in the child. Only async-signal-safe calls, up to the function.
[[noreturn]] void become(const Plan& plan) {
    const bool detached = plan.invocation->detached_children;
    if (detached) {
        ::setsid();
    } else {
        ::setpgid(0, 0);
        tie_group_to_lifeline(plan);
    }
    reset_signals();
    connect_streams(plan);
    forbid_inheritance();
    for (const int number : plan.invocation->inherited)
        if (::fcntl(number, F_SETFD, 0) != 0) give_up(plan, Stage::setup, errno);
    if (::chdir("/") != 0) give_up(plan, Stage::setup, errno);
    take_identity(plan);
    take_users_log(plan);
    if (!detached) {
        ::prctl(PR_SET_PDEATHSIG, SIGKILL);  // a change of user clears it, so it comes after
        if (::getppid() != plan.parent) ::_exit(127);
    }
    if (plan.invocation->function) call_function(plan);
    int error = ENOENT;
    for (const auto& path : plan.candidates) {
        ::execve(path.c_str(), plan.argv.data(), plan.envp.data());
        if (errno != ENOENT && errno != ENOTDIR) error = errno;
    }
    give_up(plan, Stage::exec, error);
}

// Both ends above the standard streams, so that connecting those cannot close them.
Result<std::pair<Descriptor, Descriptor>> make_pipe() {
    std::array<int, 2> ends{};
    if (::pipe2(ends.data(), O_CLOEXEC) != 0) return fail(fmt::format("cannot make a pipe: {}", std::strerror(errno)));
    auto out = above_streams(Descriptor{ends[0]}), in = above_streams(Descriptor{ends[1]});
    if (!out || !in) return fail(fmt::format("cannot make a pipe: {}", std::strerror(errno)));
    ::fcntl(out.get(), F_SETFL, O_NONBLOCK);
    return std::pair{std::move(out), std::move(in)};
}

// The whole input, held in memory: nobody has to feed a pipe, and nobody gets SIGPIPE.
Result<Descriptor> input_of(const std::string& text) {
    if (text.empty()) return Descriptor{};
    auto file = above_streams(Descriptor{::memfd_create("pgcm-input", MFD_CLOEXEC)});
    if (!file || !write_all(file.get(), text) || ::lseek(file.get(), 0, SEEK_SET) != 0)
        return fail(fmt::format("cannot hold a program's input: {}", std::strerror(errno)));
    return file;
}

std::map<std::string, std::string> environment_of(const Invocation& invocation, const std::optional<Identity>& user) {
    std::map<std::string, std::string> all;
    for (char** entry = environ; entry != nullptr && *entry != nullptr; ++entry) {
        const std::string_view text{*entry};
        const auto equals = text.find('=');
        if (equals != text.npos) all.emplace(text.substr(0, equals), text.substr(equals + 1));
    }
    // What a service manager tells pgcm is not for its children: a postmaster would announce itself in pgcm's name.
    for (const auto* name :
         {"NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID", "LISTEN_FDS", "LISTEN_PID", "LISTEN_FDNAMES"})
        all.erase(name);
    if (user) {
        all["HOME"] = user->home;  // where libpq looks for .pgpass
        all["USER"] = all["LOGNAME"] = user->name;
    }
    if (invocation.c_locale) {
        all["LC_ALL"] = "C";
        all.erase("LANGUAGE");
    }
    for (const auto& [name, value] : invocation.environment) {
        all[name] = value;
        if (value.empty()) all.erase(name);
    }
    return all;
}

// The paths where the program may be.
std::vector<std::string> candidates_for(const std::string& program,
                                        const std::map<std::string, std::string>& environment) {
    if (program.contains('/')) return {program};
    const auto path = environment.find("PATH");
    const bool given = path != environment.end() && !path->second.empty();
    std::istringstream folders{given ? path->second : "/usr/local/bin:/usr/bin:/bin"};
    std::vector<std::string> found;
    for (std::string folder; std::getline(folders, folder, ':');)
        // An empty entry means the current folder, which is "/" here and never meant.
        if (!folder.empty()) found.push_back(folder + "/" + program);
    return found;
}

Result<Plan> plan_of(const Invocation& invocation) {
    if (invocation.argv.empty() || invocation.argv.front().empty())
        return fail(ErrorCode::usage, "there is no command to run");
    for (const auto& word : invocation.argv)
        if (word.contains('\0')) return fail(ErrorCode::usage, "a command holds a NUL character");
    auto identity = identity_of(invocation.run_as);
    if (!identity) return fail(identity.error());
    Plan plan;
    plan.identity = std::move(*identity);
    const auto environment = environment_of(invocation, plan.identity);
    const auto& program = invocation.program.empty() ? invocation.argv.front() : invocation.program;
    plan.candidates = candidates_for(program, environment);
    for (const auto& [name, value] : environment) plan.environment.push_back(name + "=" + value);
    for (auto& entry : plan.environment) plan.envp.push_back(entry.data());
    plan.envp.push_back(nullptr);
    for (const auto& word : invocation.argv) plan.argv.push_back(const_cast<char*>(word.c_str()));
    plan.argv.push_back(nullptr);
    plan.invocation = &invocation;
    plan.parent = ::getpid();
    return plan;
}

Result<Identity> look_up(const std::string& user) {
    std::vector<char> room(16384);
    passwd entry{};
    passwd* found = nullptr;
    while (::getpwnam_r(user.c_str(), &entry, room.data(), room.size(), &found) == ERANGE) room.resize(room.size() * 2);
    if (found == nullptr)
        return fail(ErrorCode::usage, fmt::format("there is no user \"{}\" on this host", user), "see postgres.run_as");
    Identity identity{entry.pw_uid, entry.pw_gid, {}, user, entry.pw_dir};
    int count = 64;
    identity.groups.resize(static_cast<std::size_t>(count));
    while (::getgrouplist(user.c_str(), entry.pw_gid, identity.groups.data(), &count) < 0)
        identity.groups.resize(static_cast<std::size_t>(count));
    identity.groups.resize(static_cast<std::size_t>(count));
    return identity;
}

}  // namespace

Result<std::optional<Identity>> identity_of(const std::string& run_as) {
    if (run_as.empty()) return std::nullopt;
    static std::mutex guard;
    static std::map<std::string, Identity> known;
    const std::lock_guard lock{guard};
    auto found = known.find(run_as);
    if (found == known.end()) {
        auto identity = look_up(run_as);
        if (!identity) return fail(identity.error());
        found = known.emplace(run_as, std::move(*identity)).first;
    }
    if (found->second.user == ::geteuid()) return std::nullopt;
    if (::geteuid() != 0)
        return fail(ErrorCode::usage, fmt::format("only root may run programs as the user \"{}\"", run_as),
                    fmt::format("run pgcm as root or as {}, or leave postgres.run_as out", run_as));
    return found->second;
}

Result<Spawned> spawn(const Invocation& invocation) {
    auto plan = plan_of(invocation);
    if (!plan) return fail(plan.error());
    auto input = input_of(invocation.input);
    if (!input) return fail(input.error());
    auto failure = make_pipe();
    if (!failure) return fail(failure.error());
    std::pair<Descriptor, Descriptor> output, errors;
    if (invocation.log_file.empty()) {
        auto first = make_pipe();
        auto second = make_pipe();
        if (!first || !second) return fail(first ? second.error() : first.error());
        output = std::move(*first);
        errors = std::move(*second);
    }
    std::pair<Descriptor, Descriptor> lifeline;
    if (!invocation.detached_children) {
        auto made = make_pipe();
        if (!made) return fail(made.error());
        lifeline = std::move(*made);
    }
    plan->lifeline = {lifeline.first.get(), lifeline.second.get()};
    plan->input = input->get();
    plan->output = output.second.get();
    plan->errors = errors.second.get();
    plan->failure = failure->second.get();

    // No handler of ours may run in the child before it has reset them.
    sigset_t all, before;
    ::sigfillset(&all);
    ::pthread_sigmask(SIG_SETMASK, &all, &before);
    const pid_t pid = ::fork();
    if (pid == 0) become(*plan);
    const int error = errno;
    ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
    if (pid < 0) return fail(fmt::format("cannot start {}: {}", invocation.argv.front(), std::strerror(error)));
    // Done on both sides, so that the group exists for whoever looks first.
    if (!invocation.detached_children) ::setpgid(pid, pid);
    return Spawned{.pid = pid,
                   .process = open_pidfd(pid),
                   .output = std::move(output.first),
                   .errors = std::move(errors.first),
                   .failure = std::move(failure->first),
                   .lifeline = std::move(lifeline)};
}

std::optional<Error> exec_error(const Spawned& child, const Invocation& invocation) {
    Failed failed{};
    if (::read(child.failure.get(), &failed, sizeof failed) != static_cast<ssize_t>(sizeof failed)) return std::nullopt;
    const auto* reason = std::strerror(failed.error);
    const auto error = [](std::string what, std::string hint = {}) {
        return Error{ErrorCode::failed, std::move(what), std::move(hint)};
    };
    if (failed.stage == Stage::log_file) return error(fmt::format("cannot write {}: {}", invocation.log_file, reason));
    if (failed.stage == Stage::identity)
        return error(fmt::format("cannot become the user {}: {}", invocation.run_as, reason));
    std::string hint;
    if (failed.error == ENOENT || failed.error == ENOTDIR) hint = "is it installed, and is postgres.bin_dir right?";
    if (failed.error == EACCES) hint = "it must be executable for the user that runs it";
    return error(fmt::format("cannot run {}: {}", invocation.argv.front(), reason), hint);
}

}  // namespace pgcm
