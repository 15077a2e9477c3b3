#pragma once
// What the doctor sees of a server beyond an Observation, and of the local host. Only read, never changed.

#include "model/observation.hpp"

namespace pgcm {

// What pgcm's role may do on a server; false: it may not.
struct Grants {
    bool superuser = false;
    bool replication = false;
    std::map<std::string, bool> roles;       // memberships that are in use: "pg_monitor", "pg_checkpoint", ...
    std::map<std::string, bool> functions;   // EXECUTE, by signature: "pg_promote(boolean, integer)"
    std::map<std::string, bool> parameters;  // 15 and later: ALTER SYSTEM
    std::map<std::string, bool> settable;    // 15 and later: SET, which ALTER ROLE wants for one that is not known
    bool operator==(const Grants&) const = default;
};

// One line of pg_hba.conf, as pg_hba_file_rules shows it.
struct HbaRule {
    std::string type;  // "local", "host", "hostssl", ...
    std::vector<std::string> databases;
    std::vector<std::string> users;
    std::string address;  // an IP address, a host name, "all", "samehost", "samenet"; empty for local
    std::string netmask;  // where the address is one
    std::string method;
    std::vector<std::string> options{};  // "map=..."
    bool operator==(const HbaRule&) const = default;
};

// A replication connection from this host, as a standby would make it; closed again at once.
struct ReplicationTest {
    Reach reach = Reach::unknown;  // accepting: it was let in
    std::string user;
    std::string sqlstate;
    std::string message;
    bool operator==(const ReplicationTest&) const = default;
};

struct Archiver {
    bool failing = false;  // its last attempt failed
    std::string last_failed;
    bool operator==(const Archiver&) const = default;
};

// The entry of the configuration files that takes effect at the next start.
struct FileEntry {
    std::string value;
    std::string file;
    bool operator==(const FileEntry&) const = default;
};
using FileEntries = std::map<std::string, FileEntry>;  // by the name of the setting, in lower case

// Of a node or a witness that let us in; what could not be asked is empty.
struct ServerAudit {
    NodeName node;
    bool witness = false;
    std::string trouble;  // why something below is empty; may be empty itself

    std::string database;                         // where we are logged in
    std::string role;                             // as whom
    std::map<std::string, std::string> settings;  // pg_settings.setting, in its own unit, as our session has it
    std::vector<std::string> restart_pending;     // settings that wait for a restart
    std::optional<Grants> grants;                 // of nodes only, as all that follows
    std::optional<bool> connect_public;           // of witnesses too: PUBLIC may connect to our database
    std::optional<Archiver> archiver;
    std::optional<std::vector<HbaRule>> hba;              // empty: our role may not read it
    std::optional<std::vector<std::string>> file_errors;  // of the configuration files, where our role may read them
    std::optional<FileEntries> file_entries;              // recovery_target* and track_activities, likewise
    std::optional<ReplicationTest> replication_test;

    // Null when it is not known.
    const std::string* setting(const std::string& name) const {
        const auto at = settings.find(name);
        return at == settings.end() ? nullptr : &at->second;
    }
    bool operator==(const ServerAudit&) const = default;
};

// Of the local node's programs and disk. What is not known is empty.
struct HostAudit {
    std::string trouble;                        // why something below is empty
    std::optional<int> data_major;              // PG_VERSION
    std::map<std::string, int> program_majors;  // "postgres", "pg_rewind", "pg_basebackup": as --version says
    std::optional<std::uint64_t> free_bytes;    // beside the data directory
    std::string clone_obstacle;                 // why no clone can be made beside it
    std::string works_in{};                     // the local server's own data directory, where it is another one
    std::string start_error{};                  // why the local server would not start again
    std::map<std::string, milliseconds> certificates{};  // for how long each is valid, by its file
    std::string enabled_server_unit{};  // a systemd unit that would start the server at boot, beside the agent
    bool operator==(const HostAudit&) const = default;
};

struct Checkup {
    std::vector<ServerAudit> servers;  // those that answered, nodes before witnesses
    std::optional<HostAudit> host;
    // The addresses under which the nodes reach one another, looked up from this host.
    std::map<NodeName, std::vector<std::string>> addresses;
    std::string replication_user;  // as whom standbys stream
    bool operator==(const Checkup&) const = default;

    const ServerAudit* find(const NodeName& name) const {
        for (const auto& server : servers)
            if (server.node == name) return &server;
        return nullptr;
    }
};

}  // namespace pgcm
