#include "config/init.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/this_coro.hpp>
#include <filesystem>
#include <fstream>

#include "config/values.hpp"
#include "os/files.hpp"
#include "os/server_processes.hpp"
#include "postgres/session.hpp"
#include "postgres/socket_directory.hpp"

namespace pgcm::config {
namespace {

namespace asio = boost::asio;
using postgres::Session;
using Row = std::vector<std::optional<std::string>>;

// The directory of the binary that the postmaster runs; and whose the data directory is.
void look_at_disk(Found& found) {
    std::ifstream file(found.data_dir + "/postmaster.pid");
    std::string pid;
    if (std::getline(file, pid)) {
        const auto binary = program_of(std::atoi(pid.c_str()));
        if (!binary.empty()) found.bin_dir = parent_of(binary);
    }
    if (!found.data_dir.empty()) found.owner = owner_name(found.data_dir);
}

bool is_loopback(const std::string& address) {
    return address.starts_with("127.") || address == "::1";
}

// The name that the system knows for an address, or the address.
std::string name_of_address(const std::string& address) {
    if (is_loopback(address)) return address;
    boost::system::error_code error;
    const auto numeric = asio::ip::make_address(address, error);
    if (error) return address;
    asio::io_context io;
    const auto names = asio::ip::tcp::resolver(io).resolve(asio::ip::tcp::endpoint(numeric, 0), error);
    return error || names.empty() ? address : names.begin()->host_name();
}

// An agent finds its node by the host's name, without the domain.
std::string node_name_of(const std::string& host) {
    boost::system::error_code no_address;
    asio::ip::make_address(host, no_address);
    return !no_address ? host : host.substr(0, host.find('.'));
}

// Whether it tells one standby from another: pg_basebackup -R gives none, and Debian the same to all, "15/main".
bool is_a_name(const std::string& application) {
    return !application.empty() && application != "walreceiver" && !application.contains('/');
}

void name_gaps(Found& found) {
    if (found.bin_dir.empty()) found.gaps.push_back("postgres.bin_dir: run it as the server's user to have it found");
    if (found.data_dir.empty()) found.gaps.push_back("postgres.data_dir: it needs pg_read_all_settings");
    if (found.replication_user.empty()) found.gaps.push_back("the role that standbys stream as");
    for (auto& node : found.nodes) {
        // Two of one name are no two nodes.
        const auto same = std::count_if(found.nodes.begin(), found.nodes.end(),
                                        [&](const FoundNode& other) { return other.name == node.name; });
        if (same > 1 && !node.local) node.name.clear();
    }
    for (const auto& node : found.nodes) {
        const auto& name = node.name.empty() ? std::string("a node without a name of its own") : node.name;
        if (node.name.empty()) found.gaps.push_back("the name of a node");
        if (node.host.empty()) found.gaps.push_back("the host of " + name);
        if (node.port.empty()) found.gaps.push_back("the port of " + name + ": pg_stat_replication does not show it");
    }
}

class Finder {
  public:
    Finder(postgres::Resolver& resolver, Conninfo local, milliseconds timeout)
        : resolver_(resolver), local_(std::move(local)), timeout_(timeout) {}

    asio::awaitable<Result<Found>> run(std::string hostname);

  private:
    enum class Answer { none, refusal, ours };

    asio::awaitable<std::vector<Row>> rows(Session& session, std::string sql);
    asio::awaitable<std::string> value(Session& session, std::string sql);
    asio::awaitable<std::string> setting(Session& session, std::string_view name);
    asio::awaitable<Answer> ask_standby(std::string host);
    asio::awaitable<void> find_standbys(Session& primary);
    asio::awaitable<void> find_primary(Session& session);

    // How to log in there, as to the local server.
    Conninfo login(const std::string& host, const std::string& port) const {
        return Conninfo{local_}.set("host", host).set("hostaddr", "").set("port", port);
    }

    postgres::Resolver& resolver_;
    Conninfo local_;
    milliseconds timeout_;
    Found found_;
    std::string system_, started_, port_;  // of the local server
};

// Without the rights for it a setting is NULL, or the statement fails.
asio::awaitable<std::vector<Row>> Finder::rows(Session& session, std::string sql) {
    auto answer = co_await session.query(std::move(sql), timeout_);
    if (!answer || answer->empty()) co_return std::vector<Row>{};
    co_return std::move(answer->back().rows);
}

asio::awaitable<std::string> Finder::value(Session& session, std::string sql) {
    const auto found = co_await rows(session, std::move(sql));
    co_return found.empty() || found[0].empty() ? std::string{} : found[0][0].value_or("");
}

asio::awaitable<std::string> Finder::setting(Session& session, std::string_view name) {
    auto sql = fmt::format("SELECT pg_catalog.current_setting({}, true)", Session::quote_literal(name));
    co_return co_await value(session, std::move(sql));
}

// Whether a standby of this cluster answers there, other than the local server; or a server that refuses the login.
asio::awaitable<Finder::Answer> Finder::ask_standby(std::string host) {
    Session session(co_await asio::this_coro::executor, resolver_);
    auto there = login(host, port_);
    const auto opened = co_await session.connect(std::move(there), timeout_);
    if (!opened) co_return opened.error().reach == Reach::rejecting ? Answer::refusal : Answer::none;
    const auto seen = co_await rows(session,
                                    "SELECT system_identifier, pg_catalog.pg_is_in_recovery(), "
                                    "pg_catalog.pg_postmaster_start_time() FROM pg_catalog.pg_control_system()");
    const bool ours = !seen.empty() && seen[0][0].value_or("") == system_ && seen[0][1].value_or("") == "t" &&
                      (found_.primary || seen[0][2].value_or("") != started_);
    co_return ours ? Answer::ours : Answer::none;
}

// The standbys that stream from the session's server: no backup, and no session of pgcm.
asio::awaitable<void> Finder::find_standbys(Session& primary) {
    const auto streams =
        co_await rows(primary,
                      "SELECT application_name, coalesce(client_hostname, pg_catalog.host(client_addr)),"
                      " usename FROM pg_catalog.pg_stat_replication WHERE application_name NOT IN "
                      "('pg_basebackup', 'pg_receivewal') AND application_name NOT LIKE 'pgcm-clone/%'"
                      " AND (application_name !~ '^pgcm($|[/ ]|-agent/)' OR flush_lsn IS NOT NULL) ORDER BY 1, 2");
    for (const auto& row : streams) {
        if (!row[2].value_or("").empty()) found_.replication_user = *row[2];
        const auto application = row[0].value_or("");
        const bool named = is_a_name(application);
        // This very server is told already.
        if (!found_.primary && named && application == found_.nodes.front().name) continue;
        FoundNode node;
        node.host = name_of_address(row[1].value_or(""));
        node.name = named ? application : node_name_of(node.host);
        node.from = fmt::format("A standby that streams as {}", application);
        if (!node.host.empty()) {
            const auto answer = co_await ask_standby(node.host);
            node.proven = answer == Answer::ours;
            // Here it may be the local server that refuses.
            if (node.proven || (answer == Answer::refusal && !is_loopback(node.host))) node.port = port_;
        }
        found_.nodes.push_back(std::move(node));
    }
    found_.sync_names = co_await setting(primary, "synchronous_standby_names");
    const auto slots = co_await rows(
        primary, "SELECT slot_name FROM pg_catalog.pg_replication_slots WHERE slot_type = 'physical' ORDER BY 1");
    for (const auto& slot : slots) found_.slots.push_back(slot[0].value_or(""));
}

// A standby knows its primary.
asio::awaitable<void> Finder::find_primary(Session& session) {
    const auto text = co_await setting(session, "primary_conninfo");
    const auto upstream = Conninfo::parse(text);
    if (text.empty() || !upstream) {
        found_.gaps.push_back("the primary: primary_conninfo of the local server cannot be read (it needs pg_monitor)");
        found_.nodes.push_back({{}, {}, {}, "The primary", false, false});
        co_return;
    }
    if (const auto name = upstream->get("application_name"); name && is_a_name(*name))
        found_.nodes.front().name = *name;
    if (const auto user = upstream->get("user")) found_.replication_user = *user;
    FoundNode node;
    node.host = upstream->get("host").value_or(upstream->get("hostaddr").value_or(""));
    node.port = upstream->get("port").value_or("5432");
    node.from = "The primary, as primary_conninfo of the local server has it";
    auto there = login(node.host, node.port);
    Session primary(co_await asio::this_coro::executor, resolver_);
    const auto opened = co_await primary.connect(std::move(there), timeout_);
    if (opened) {
        node.proven = true;
    } else {
        found_.gaps.push_back("the other standbys: could not connect to the primary (" + opened.error().message + ")");
    }
    if (!node.host.contains('/')) node.name = node_name_of(name_of_address(node.host));
    found_.nodes.push_back(node);
    if (opened) co_await find_standbys(primary);
}

asio::awaitable<Result<Found>> Finder::run(std::string hostname) {
    Session session(co_await asio::this_coro::executor, resolver_);
    local_.set_default("dbname", "postgres").set_default("application_name", "pgcm config init");
    const auto opened = co_await session.connect(local_, timeout_);
    if (!opened) {
        auto error = to_error(opened.error(), "could not connect to the local server");
        error.hint =
            "run it as the server's user, or give a connection string: pgcm config init 'host=/run/postgresql "
            "user=postgres'";
        co_return fail(std::move(error));
    }
    found_.version = session.server_version();
    found_.primary = co_await value(session, "SELECT pg_catalog.pg_is_in_recovery()") == "f";
    // examples/least-privilege.sql makes it.
    found_.dbname = co_await value(session, "SELECT datname FROM pg_catalog.pg_database WHERE datname = 'pgcm'");
    found_.data_dir = co_await setting(session, "data_directory");
    const auto config_file = co_await setting(session, "config_file");
    if (!config_file.empty() && config_file != found_.data_dir + "/postgresql.conf") found_.config_file = config_file;
    const auto sockets = co_await setting(session, "unix_socket_directories");
    found_.socket_dir = postgres::absolute_socket_directory(sockets.substr(0, sockets.find(',')), found_.data_dir);
    system_ = co_await value(session, "SELECT system_identifier FROM pg_catalog.pg_control_system()");
    started_ = co_await value(session, "SELECT pg_catalog.pg_postmaster_start_time()");
    port_ = co_await setting(session, "port");
    look_at_disk(found_);
    const auto dot = std::min(hostname.find('.'), hostname.size());
    found_.nodes.push_back({hostname.substr(0, dot), hostname, port_, "The local server", true, true});
    if (found_.primary)
        co_await find_standbys(session);
    else
        co_await find_primary(session);
    // That of examples/least-privilege.sql, where it was made: its password is known, and not that of the old one.
    const auto ours = co_await value(
        session, "SELECT rolname FROM pg_catalog.pg_roles WHERE rolname = 'replicator' AND rolreplication");
    if (!ours.empty()) found_.replication_user = ours;
    // cluster_name is that of the one server, where it is set at all.
    found_.cluster = "main";
    if (found_.nodes.size() < 2) {
        found_.gaps.push_back("the other nodes: no standby streams from the local server");
        found_.nodes.push_back({{}, {}, {}, "Another node", false, false});
    }
    name_gaps(found_);
    co_return std::move(found_);
}

std::string or_gap(const std::string& text) {
    return text.empty() ? std::string(edit_me) : text;
}

std::string conninfo_of(const FoundNode& node) {
    if (node.host.empty() || node.port.empty())
        return fmt::format("host={} port={} user=pgcm", or_gap(node.host), or_gap(node.port));
    auto conninfo = Conninfo::parse("");
    return conninfo->set("host", node.host).set("port", node.port).set("user", "pgcm").str();
}

std::string node_text(const FoundNode& node, const Found& found) {
    std::string text = fmt::format("\n# {}{}\n[[node]]\nname = {}\nconninfo = {}\n", node.from,
                                   node.local || node.proven ? "" : "; nothing proves yet that it answers there",
                                   toml_readable(or_gap(node.name)), toml_readable(conninfo_of(node)));
    if (!found.socket_dir.empty())
        text += fmt::format("local_conninfo = {}{}\n", toml_readable("host=" + found.socket_dir),
                            node.local ? "   # how its own agent reaches it with the network down" : "");
    return text;
}

std::string key(std::string_view name, const std::string& value, std::string_view comment) {
    const auto line = fmt::format("{} = {}", name, toml_readable(value));
    return comment.empty() ? line + "\n" : fmt::format("{:<50} # {}\n", line, comment);
}

std::string postgres_text(const Found& found) {
    std::string text = "\n# Of this host; where the others differ, so does this section of theirs.\n[postgres]\n";
    text += key("data_dir", or_gap(found.data_dir), "");
    text += key("bin_dir", or_gap(found.bin_dir), "where pg_ctl and pg_rewind are");
    if (!found.config_file.empty()) text += key("config_file", found.config_file, "it is not in data_dir");
    if (!found.owner.empty()) text += key("run_as", found.owner, "when the agent runs as root");
    text += key("replication_conninfo", "user=" + or_gap(found.replication_user), "the role that standbys stream as");
    std::string slots;
    for (const auto& slot : found.slots) slots += (slots.empty() ? "" : ", ") + slot;
    text += key("slot", "pgcm_{node}",
                slots.empty() ? "made where missing; \"\" for none" : "made where missing; there are: " + slots);
    return text;
}

std::string sync_text(const Found& found) {
    const auto now = found.sync_names.empty() ? std::string("empty") : "'" + found.sync_names + "'";
    return fmt::format(
        "\n# synchronous_standby_names of the primary is {}. \"off\" leaves it alone; \"quorum\" keeps it "
        "at ANY k of the\n# standbys, without which a commit may be lost with the primary.\n[sync]\n"
        "mode = \"off\"\n",
        now);
}

}  // namespace

asio::awaitable<Result<Found>> find_cluster(postgres::Resolver& resolver, Conninfo local, std::string hostname,
                                            milliseconds timeout) {
    Finder finder(resolver, std::move(local), timeout);
    co_return co_await finder.run(std::move(hostname));
}

std::string initial_config(const Found& found) {
    std::string text = fmt::format(
        "# Made by pgcm config init from the cluster that runs: PostgreSQL {}.{}. The same file on "
        "every host.\n",
        found.version / 10000, found.version % 10000);
    if (!found.gaps.empty()) {
        text += fmt::format("# {} stands for what could not be found; pgcm refuses the file until it is put in:\n",
                            edit_me);
        for (const auto& gap : found.gaps) text += "#  - " + gap + "\n";
    }
    text += "# Then: pgcm config check. pgcm.toml(5) has the other keys.\n\n[cluster]\n";
    text += key("name", or_gap(found.cluster), "only a name; the lease is known by it");
    if (!found.dbname.empty()) text += key("dbname", found.dbname, "where the agents log in, and nobody else");
    for (const auto& node : found.nodes) text += node_text(node, found);
    if (found.nodes.size() == 2)
        text +=
            "\n# Two nodes cannot tell a dead primary from a cut cable. A witness is any other PostgreSQL database in "
            "a "
            "third place:\n# [[witness]]\n# name = \"w\"\n# conninfo = \"host=... user=pgcm\"\n";
    text += postgres_text(found) + sync_text(found);
    return text +
           "\n[failover]\nmode = \"manual\"   # decides and reports, never promotes; \"auto\" once you trust what it "
           "says\n";
}

}  // namespace pgcm::config
