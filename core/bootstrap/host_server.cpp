#include "bootstrap/host_server.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <filesystem>
#include <sstream>

#include "os/files.hpp"
#include "os/process.hpp"
#include "os/server_processes.hpp"
#include "postgres/conninfo.hpp"
#include "postgres/session_setup.hpp"

namespace pgcm::bootstrap {
namespace {

constexpr auto program_timeout = std::chrono::minutes{2};
const std::string package_sockets = "/var/run/postgresql";

Invocation program(std::vector<std::string> words, std::string run_as = {}) {
    Invocation invocation;
    invocation.argv = std::move(words);
    invocation.run_as = is_superuser() ? std::move(run_as) : "";
    invocation.timeout = program_timeout;
    invocation.c_locale = true;
    return invocation;
}

// Where a package puts the programs of each version; the newest one first.
std::vector<std::string> versions() {
    std::vector<std::string> found;
    std::error_code ignored;
    for (const auto& entry : std::filesystem::directory_iterator("/usr/lib/postgresql", ignored))
        if (std::filesystem::exists(entry.path() / "bin/postgres", ignored))
            found.push_back(entry.path().filename().string());
    std::ranges::sort(found, [](const auto& a, const auto& b) { return std::atoi(a.c_str()) > std::atoi(b.c_str()); });
    return found;
}

std::string programs_of(const std::string& version) {
    for (const auto& folder : {"/usr/lib/postgresql/" + version + "/bin", "/usr/pgsql-" + version + "/bin"})
        if (pgcm::exists(folder + "/postgres").value_or(false)) return folder;
    return {};
}

// "15 main 5432 online postgres /var/lib/postgresql/15/main /var/log/...", one line a cluster.
Result<std::vector<HostServer>> of_debian() {
    const auto listed = output_of(program({"pg_lsclusters", "-h"}));
    if (!listed)
        return fail(ErrorCode::usage, "this host has no pg_lsclusters, which Debian's PostgreSQL brings",
                    "name the data directory of the server: --pgdata DIR");
    std::vector<HostServer> found;
    std::istringstream lines(*listed);
    for (std::string line; std::getline(lines, line);) {
        std::istringstream words(line);
        HostServer server;
        std::string state;
        words >> server.version >> server.name >> server.port >> state >> server.owner >> server.data_dir;
        // After an interruption there may be its files in /etc alone.
        server.exists = pgcm::exists(server.data_dir + "/PG_VERSION").value_or(true);
        if (!server.exists) server.owner = HostServer{}.owner;
        server.runs = state.starts_with("online");
        server.socket_dir = package_sockets;
        server.bin_dir = programs_of(server.version);
        found.push_back(std::move(server));
    }
    return found;
}

// PostgreSQL's own, or the next one that nobody has.
std::string free_port() {
    using boost::asio::ip::tcp;
    boost::asio::io_context io;
    for (unsigned short port = 5432; port != 0; ++port) {
        tcp::acceptor acceptor(io, tcp::v4());
        boost::system::error_code taken;
        acceptor.set_option(tcp::acceptor::reuse_address(true));
        acceptor.bind({tcp::v4(), port}, taken);
        if (!taken) return std::to_string(port);
    }
    return "5432";
}

// postmaster.pid: the pid, the data directory, the start time, the port, the socket's directory.
Result<HostServer> in_directory(const std::string& data_dir) {
    HostServer server;
    server.data_dir = data_dir;
    const auto version = read_file(data_dir + "/PG_VERSION");
    if (!version) return fail(version.error());
    server.exists = version->has_value();
    server.version = server.exists ? (*version)->substr(0, (*version)->find('\n')) : "";
    if (!server.exists) {
        const auto all = versions();
        if (all.empty()) return fail(ErrorCode::usage, "this host has no PostgreSQL", "install it first");
        server.version = all.front();
    }
    server.bin_dir = programs_of(server.version);
    server.port = free_port();
    server.socket_dir = refusal(package_sockets, to_write) ? "/tmp" : package_sockets;
    if (server.exists) server.owner = owner_name(data_dir);
    const auto pid = read_file(data_dir + "/postmaster.pid");
    if (!pid || !*pid) return server;
    const auto lines = postgres::split(**pid, '\n');
    server.runs = lines.size() > 5 && !program_of(std::atoi(lines[0].c_str())).empty();
    if (!server.runs) return server;
    server.port = lines[3];
    server.socket_dir = lines[4];
    return server;
}

}  // namespace

Result<std::string> output_of(Invocation invocation) {
    const auto ended = wait_for(invocation);
    if (!ended) return fail(ended.error());
    if (!ended->ok()) return fail(to_error(*ended, invocation));
    return ended->output;
}

Result<HostServer> find_server(const std::string& data_dir) {
    auto found = of_debian();
    if (!data_dir.empty()) {
        if (found)
            for (auto& server : *found)
                if (server.data_dir == data_dir) return server;
        return in_directory(data_dir);
    }
    if (!found) return fail(found.error());
    if (found->size() > 1) {
        std::string names;
        for (const auto& server : *found) names += (names.empty() ? "" : ", ") + server.data_dir;
        return fail(ErrorCode::usage, "this host has more than one server", "choose one by --pgdata: " + names);
    }
    if (!found->empty()) return found->front();
    const auto all = versions();
    if (all.empty())
        return fail(ErrorCode::usage, "this host has no PostgreSQL", "install it first: apt-get install postgresql");
    HostServer server;
    server.version = all.front();
    server.name = "main";
    server.data_dir = "/var/lib/postgresql/" + server.version + "/main";
    server.bin_dir = programs_of(server.version);
    server.socket_dir = package_sockets;
    return server;
}

Result<void> create_server(const HostServer& server) {
    const auto made = output_of(
        server.name.empty() ? program({server.bin_dir + "/initdb", "-D", server.data_dir, "--data-checksums",
                                       "--auth-local=peer", "--auth-host=scram-sha-256"},
                                      server.owner)
                            : program({"pg_createcluster", server.version, server.name, "--", "--data-checksums"}));
    if (!made) return fail(made.error());
    if (!server.name.empty()) return {};
    return append_line(server.data_dir + "/postgresql.conf",
                       fmt::format("port = {}\nunix_socket_directories = '{}'", server.port, server.socket_dir));
}

Result<void> start_server(const HostServer& server) {
    const auto log = server.data_dir + "/startup.log";
    const auto done = output_of(
        server.name.empty()
            ? program({server.bin_dir + "/pg_ctl", "-D", server.data_dir, "-w", "-l", log, "start"}, server.owner)
            : program({"pg_ctlcluster", server.version, server.name, "start"}));
    if (!done) return fail(done.error());
    return {};
}

Result<void> stop_server(const HostServer& server) {
    const auto done = output_of(
        program({server.bin_dir + "/pg_ctl", "-D", server.data_dir, "-w", "-m", "fast", "stop"}, server.owner));
    if (!done) return fail(done.error());
    return {};
}

Invocation psql_invocation(const std::string& bin_dir, const std::vector<std::string>& login, const std::string& sql) {
    const std::string psql = bin_dir.empty() ? "psql" : bin_dir + "/psql";
    auto invocation = program({psql, "-XAtq", "-F", "\t", "-v", "ON_ERROR_STOP=1", "-f", "-"});
    invocation.argv.insert(invocation.argv.end(), login.begin(), login.end());
    // \gset keeps the result of the set-up out of the output.
    invocation.input = fmt::format("{} \\gset setup_\n{}", postgres::session_setup, sql);
    return invocation;
}

Result<std::string> ask(const HostServer& server, const std::string& database, const std::string& sql) {
    auto psql = psql_invocation(server.bin_dir, {"-h", server.socket_dir, "-p", server.port, "-d", database}, sql);
    if (is_superuser()) psql.run_as = server.owner;
    return output_of(std::move(psql));
}

}  // namespace pgcm::bootstrap
