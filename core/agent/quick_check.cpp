#include "agent/quick_check.hpp"

#include <fmt/format.h>
#include <boost/asio/this_coro.hpp>
#include <filesystem>
#include <set>
#include "node/child_call.hpp"
#include "os/files.hpp"
#include "os/server_processes.hpp"
#include "postgres/password.hpp"
#include "server/data_directory/own_address.hpp"
#include "server/data_directory/structure.hpp"
#include "server/data_directory/used_places.hpp"

namespace pgcm::agent {
namespace {

constexpr milliseconds quick_check_timeout = 5s;

constexpr std::string_view address_and_roles_sql = R"(SELECT name, setting FROM pg_settings
 WHERE name IN ('listen_addresses', 'port', 'unix_socket_directories') ORDER BY name;
SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer';
SELECT hashtext(string_agg(r::text, '' ORDER BY oid)) FROM pg_roles r WHERE rolreplication OR rolname = current_user;
SELECT count(*) FROM pg_auth_members)";
constexpr int first_with_parameter_grants = 150000;
constexpr std::string_view parameter_grants_sql =
    "; SELECT hashtext(string_agg(paracl::text, '' ORDER BY oid)) FROM pg_parameter_acl";

std::string stamp_of(const std::set<std::string>& files) {
    std::string stamps;
    for (const auto& file : files) {
        std::error_code missing;
        stamps += fmt::format("{} {} {}\n", file, refusal(file, to_read).value(),
                              std::filesystem::last_write_time(file, missing).time_since_epoch().count());
    }
    return std::to_string(std::hash<std::string>{}(stamps));
}

std::string stamp_of_configuration(const config::Config& config) {
    const auto& server = config.server;
    const auto directory = server.config_file.empty() ? server.data_dir : parent_of(server.config_file);
    std::set<std::string> files{server.data_dir + "/postgresql.auto.conf",
                                postgres::passfile_for(config.find(*config.local)->conninfo)};
    for (const auto& folder : {directory + "/", directory + "/conf.d/"})
        for (const auto& name : names_in(folder).value_or(std::vector<std::string>{}))
            if (server::is_configuration(name)) files.insert(folder + name);

    return stamp_of(files);
}

std::string stamp_of_databases(const std::string& data_dir) {
    const auto base = data_dir + "/base/";
    std::set<std::string> directories;
    for (const auto& name : names_in(base).value_or(std::vector<std::string>{}))
        if (name != "pgsql_tmp") directories.insert(base + name);
    return stamp_of(directories);
}

// Like every action, an inspection needs a child process, a program and the data directory.
boost::asio::awaitable<std::string> try_inspection(server::DataDirectory& data, Role role) {
    const auto host = co_await data.inspect(quick_check_timeout);
    if (!host) co_return "its agent cannot inspect the data directory: " + host.error().what;
    if (host->disk_stalled) co_return "";  // that has its own alert
    if (role == Role::standby && host->directory_role == DataDirectoryRole::primary)
        co_return data.settings().data_dir + "/standby.signal is missing";
    co_return host->message;
}

}  // namespace

boost::asio::awaitable<QuickCheck> run_quick_check(const config::Config& config, postgres::Resolver& resolver,
                                                   server::DataDirectory& data, Role role) {
    QuickCheck found;
    server::Parameters address;
    postgres::Session session{co_await boost::asio::this_coro::executor, resolver};
    auto conninfo = config.reach(*config.find(*config.local));
    conninfo.set("application_name", "pgcm login");
    if (const auto opened = co_await session.connect(conninfo, quick_check_timeout)) {
        std::string sql{address_and_roles_sql};
        if (session.server_version() >= first_with_parameter_grants) sql += parameter_grants_sql;
        if (const auto tables = co_await session.query(std::move(sql), quick_check_timeout)) {
            for (const auto& row : tables->front().rows)
                address.emplace_back(row.at(0).value_or(""), row.at(1).value_or(""));
            for (const auto& table : *tables) found.fingerprint += table.single().value_or("") + " ";
            const int checkpointer = std::stoi(tables->at(1).single().value_or("0"));
            found.is_checkpointer_suspended =
                is_suspended(checkpointer) && is_server_process(checkpointer, data.directory());
        }
    }
    session.close();

    // A server with its own start command may be in a container.
    if (!config.server.managed || !config.server.commands.start.empty()) co_return found;
    found.problem = co_await try_inspection(data, role);
    const auto use_files = [&]() -> Result<std::string> {
        if (!address.empty()) (void)server::remember_own_address(config.state_dir + "/server", address);
        return node::pack({stamp_of_configuration(config), stamp_of_databases(config.server.data_dir),
                           server::transaction_status_damage(config.server.data_dir)});
    };
    const auto of_files = co_await node::call_in_child(config.server.run_as, use_files, quick_check_timeout);
    if (const auto stamps = node::unpack(of_files.value_or("")); stamps.size() == 3) {
        found.fingerprint += stamps[0];
        found.relation_stamp = stamps[1];
        if (found.problem.empty()) found.problem = stamps[2];
    }
    co_return found;
}

}  // namespace pgcm::agent
