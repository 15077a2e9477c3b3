#include "bootstrap/host_server.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>

#include "bootstrap/addresses.hpp"
#include "bootstrap/unfinished_server.hpp"
#include "os/server_processes.hpp"
#include "os/sync.hpp"
#include "server/programs.hpp"

namespace pgcm::bootstrap {
namespace {

const std::string package_sockets = "/var/run/postgresql";

// Of a new server. Every host has it, whereas a standby does not start without the primary's locale. Without the
// option initdb would take C from program(), and with it the encoding SQL_ASCII, which accepts invalid text.
const std::string locale_option = "--locale=C.UTF-8";

HostServer debian_cluster(const std::string& version, const std::string& name) {
    HostServer server;
    server.version = version;
    server.name = name;
    server.data_dir = "/var/lib/postgresql/" + version + "/" + name;
    server.socket_dir = package_sockets;
    server.bin_dir = "/usr/lib/postgresql/" + version + "/bin";
    return server;
}

// "15 main 5432 online postgres /var/lib/postgresql/15/main /var/log/...", one line a cluster.
std::vector<HostServer> debian_clusters() {
    std::vector<HostServer> found;
    std::istringstream lines(output_of(program({"pg_lsclusters", "-h"})).value_or(""));
    for (std::string line; std::getline(lines, line);) {
        std::istringstream words(line);
        std::string version, name, state;
        words >> version >> name;
        auto server = debian_cluster(version, name);
        words >> server.port >> state >> server.owner >> server.data_dir;
        // The postgresql.conf of an unfinished cluster may not name its data directory yet.
        if (auto planned = debian_cluster(version, name);
            (server.data_dir == planned.data_dir || !is_absolute(server.data_dir)) &&
            is_unfinished_server(planned.data_dir)) {
            found.push_back(std::move(planned));
            continue;
        }
        // After an interruption there may be its files in /etc alone.
        server.exists = pgcm::exists(server.data_dir + "/PG_VERSION").value_or(true);
        if (!server.exists) server.owner = HostServer{}.owner;
        read_postmaster_pid(server);
        found.push_back(std::move(server));
    }
    return found;
}

// PostgreSQL's own, or the next one that nobody has.
std::string free_port(const std::set<int>& taken = {}) {
    for (int port = 5432; port <= UINT16_MAX; ++port)
        if (!taken.contains(port) && is_port_free(port, "")) return std::to_string(port);
    return "5432";
}

Result<HostServer> in_directory(const std::string& data_dir, const std::string& bin_dir) {
    auto version_file = read_file(data_dir + "/PG_VERSION");
    if (!version_file) return fail(version_file.error());
    if (is_unfinished_server(data_dir)) version_file->reset();
    const auto version = postgres::split(version_file->value_or(""), '\n').front();

    HostServer server;
    server.data_dir = data_dir;
    auto installation = server::find_installation(version, bin_dir);
    // sudo resets PATH, but a running server shows where its programs are.
    if (const int pid = read_postmaster_pid(server); !installation && pid != 0)
        installation = server::find_installation(version, parent_of(program_of(pid)));
    if (!installation) return fail(installation.error());

    server.exists = version_file->has_value();
    server.version = installation->version;
    server.bin_dir = installation->bin_dir;
    server.port = free_port();
    server.socket_dir = refusal(package_sockets, to_write) ? "/tmp" : package_sockets;
    if (server.exists) server.owner = owner_name(data_dir);
    read_postmaster_pid(server);
    return server;
}

// PGDG's packages have a directory for each version; those of RHEL itself have one for all.
std::vector<HostServer> rhel_clusters() {
    auto folders = names_in("/var/lib/pgsql").value_or(std::vector<std::string>{});
    std::vector<HostServer> found;
    for (const auto& folder : folders) {
        const auto server = in_directory("/var/lib/pgsql/" + folder + (folder == "data" ? "" : "/data"), "");
        if (server && server->exists) found.push_back(*server);
    }
    return found;
}

// Debian's postgresql@.service takes a dash for the end of the version.
std::string server_name_of(std::string instance) {
    std::ranges::replace(instance, '-', '_');
    return instance;
}

Result<HostServer> default_new_server(const std::string& instance) {
    const auto folder = instance.empty() ? "data" : instance;
    if (const auto packaged = server::packaged_installations(); !packaged.empty()) {
        const auto& [version, bin_dir] = packaged.front();
        if (bin_dir.starts_with("/usr/pgsql-"))
            return in_directory("/var/lib/pgsql/" + version + "/" + folder, bin_dir);
        return debian_cluster(version, instance.empty() ? "main" : server_name_of(instance));
    }
    auto server = in_directory("/var/lib/pgsql/" + folder, "");
    if (!server || exists("/var/lib/pgsql").value_or(false)) return server;
    return fail(ErrorCode::usage, "the PostgreSQL in " + server->bin_dir + " has no default data directory",
                "specify one with --pgdata DIR");
}

Result<HostServer> select_server(const std::string& data_dir, const std::string& bin_dir, const ServerSearch& search) {
    auto found = debian_clusters();
    if (!data_dir.empty()) {
        for (const auto& server : found)
            if (server.data_dir == data_dir) return server;
        return in_directory(data_dir, bin_dir);
    }
    if (found.empty()) found = rhel_clusters();
    std::erase_if(found, [&](const HostServer& server) {
        if (!search.instance.empty()) return server.name != server_name_of(search.instance);
        return search.taken_directories.contains(real_place(server.data_dir));
    });
    if (found.empty()) return default_new_server(search.instance);
    if (found.size() == 1) return found.front();

    std::string names;
    for (const auto& server : found) names += (names.empty() ? "" : ", ") + server.data_dir;
    return fail(ErrorCode::usage, "this host has more than one server: " + names, "choose one with --pgdata DIR");
}

}  // namespace

Result<HostServer> find_server(const std::string& data_dir, const std::string& bin_dir, const ServerSearch& search) {
    auto server = select_server(data_dir, bin_dir, search);
    // pg_createcluster chooses the port of a Debian cluster.
    if (server && !server->runs && !server->is_debian_cluster()) server->port = free_port(search.taken_ports);
    return server;
}

Result<void> create_directory_for(const HostServer& server, const std::string& path, std::uint32_t mode) {
    if (exists(path).value_or(true)) return {};
    if (auto made = make_directories(path, mode); !made) return made;
    const auto account = server.account();
    return account ? give_away(path, *account) : Result<void>{};
}

Result<void> create_server(const HostServer& server) {
    const std::uint32_t parent_mode = server.is_debian_cluster() ? 0755 : 0700;  // pg_createcluster's own
    if (auto made = create_directory_for(server, parent_of(server.data_dir), parent_mode); !made) return made;
    if (auto begun = begin_creation(server); !begun) return begun;

    if (server.is_debian_cluster()) {
        const auto create =
            program({"pg_createcluster", locale_option, server.version, server.name, "--", "--data-checksums"});
        if (auto made = run_program(create); !made) return made;
        // It rewrites the file that keeps `apt autoremove` from removing the server's package.
        if (auto synced = sync_entry("/etc/apt/apt.conf.d/02autoremove-postgresql"); !synced) return synced;
        // After initdb's sync, it moves the configuration to /etc and edits it there.
        return sync_tree(server.config_dir()).and_then([&] { return sync_path(server.data_dir); });
    }

    const auto initdb = program({server.bin_dir + "/initdb", "-D", server.data_dir, "--data-checksums", locale_option,
                                 "--auth-local=peer", "--auth-host=scram-sha-256"},
                                server.owner);
    if (auto made = run_program(initdb); !made) return made;
    if (auto synced = sync_path(server.data_dir); !synced) return synced;
    return append_line(server.data_dir + "/postgresql.conf",
                       fmt::format("port = {}\nunix_socket_directories = '{}'", server.port, server.socket_dir));
}

}  // namespace pgcm::bootstrap
