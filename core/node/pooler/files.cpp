#include "node/pooler/files.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <cctype>
#include <sstream>

namespace pgcm::node {
namespace {

constexpr std::string_view pooler_settings = R"(; Written by `pgcm config pgbouncer`, for you to edit.
; The files of `pgcm config pgbouncer --output` belong beside it. Write them again after editing [databases].

; These hosts apply from a start of PgBouncer until an agent loads the primary's file.
[databases]
{2}
[pgbouncer]
listen_addr = *
listen_port = 6432
unix_socket_dir = /var/run/postgresql
pool_mode = transaction
max_client_conn = 1000
auth_type = scram-sha-256
; With the SCRAM verifiers of {1} and of your application's roles.
auth_file = {0}/userlist.txt
admin_users = {1}
; The JDBC driver sends this at each login.
ignore_startup_parameters = extra_float_digits
; With the defaults, clients are refused for 15 s after a failover.
server_login_retry = 0.2
server_connect_timeout = 3
)";

constexpr std::string_view route_settings =
    R"(; Written by `pgcm config pgbouncer`. The agents load this file while that node is the primary.
%include {}/pgbouncer.ini

[databases]
{})";

std::string database_entry(std::string_view name, const Address& address, const std::string& options = {}) {
    const char* quote = name == "*" || is_pooler_database_name(name) ? "" : "'";
    return fmt::format("{0}{1}{0} = host={2} port={3}{4}{5}\n", quote, name, address.host, address.port,
                       options.empty() ? "" : " ", options);
}

std::string name_list_option(const std::vector<DatabaseEntry>& entries) {
    std::string names = ",";
    for (const auto& entry : entries) names += entry.name + ",";
    return "dbname='" + names + "'";
}

std::string site_route_entries(const Address& address, const SiteEntries& site) {
    std::string text;
    for (const auto& entry : site.following) text += database_entry(entry.name, address, entry.options);
    return text + database_entry(route_database, address) +
           database_entry(following_database, address, name_list_option(site.following)) +
           database_entry(staying_database, address, name_list_option(site.staying));
}

std::string route_entries(const Address& address, const std::vector<std::string>& databases) {
    std::string text = databases.empty() ? database_entry("*", address) : "";
    for (const auto& name : databases) text += database_entry(name, address);
    return text + database_entry(route_database, address);
}

std::vector<Address> promotable_addresses(const config::Config& config) {
    std::vector<Address> addresses;
    for (const auto& node : config.nodes)
        if (node.can_lead()) addresses.push_back(client_address(node));
    return addresses;
}

std::string entries_of_nodes(const std::vector<Address>& addresses) {
    std::string entries;
    for (std::size_t i = 0; i < addresses.size(); ++i)
        entries += database_entry(fmt::format("{}{}", node_database_prefix, i + 1), addresses[i]);
    return entries;
}

std::string entry_target(const Address& address) {
    return fmt::format(" = host={} port={}", address.host, address.port);
}

// A node's file without the list of the nodes, and with another target.
std::string redirected_entries(const std::string& file, const Address& from, const Address& to) {
    std::string text;
    std::istringstream lines{file};
    for (std::string line; std::getline(lines, line);)
        if (!line.starts_with(node_database_prefix) && !line.starts_with(std::string{managed_database} + " "))
            text += boost::replace_first_copy(line, entry_target(from), entry_target(to)) + "\n";
    return text;
}

}  // namespace

bool is_pooler_database_name(std::string_view name) {
    const auto is_plain = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_' || c == '.' || c == '-'; };
    return !name.empty() && std::ranges::all_of(name, is_plain);
}

bool is_own_pooler_entry(std::string_view name) {
    return name == route_database || name == following_database || name == staying_database ||
           name == managed_database || name.starts_with(node_database_prefix);
}

Address client_address(const config::Node& node) {
    return node.conninfo.addresses().front();
}

std::string file_stem_of(const Address& address) {
    auto host = address.host;
    std::ranges::replace_if(
        host, [](unsigned char c) { return std::isalnum(c) == 0 && c != '.' && c != '-'; }, '_');
    return fmt::format("pgcm-{}-{}", host, address.port);
}

std::string route_file_name(const Address& address) {
    return file_stem_of(address) + ".ini";
}

std::string pooler_main_file(const config::Node& initial, const PoolerLayout& layout) {
    auto text = fmt::format(pooler_settings, layout.directory, initial.conninfo.get("user").value_or("pgcm"),
                            route_entries(client_address(initial), layout.databases));
    if (const auto mode = initial.conninfo.get("sslmode")) text += "server_tls_sslmode = " + *mode + "\n";
    return text;
}

std::map<std::string, std::string> pooler_route_files(const config::Config& config, const PoolerLayout& layout) {
    const auto addresses = promotable_addresses(config);
    const auto node_entries = entries_of_nodes(addresses);

    std::map<std::string, std::string> files;
    for (const auto& address : addresses) {
        const auto entries =
            layout.site ? site_route_entries(address, *layout.site) : route_entries(address, layout.databases);
        files[route_file_name(address)] = fmt::format(route_settings, layout.directory, entries + node_entries);
    }
    return files;
}

std::map<std::string, std::string> updated_route_files(const std::map<std::string, std::string>& present,
                                                       const config::Config& config, const Address& model) {
    const auto example = present.find(route_file_name(model));
    if (example == present.end()) return {};
    const auto addresses = promotable_addresses(config);
    const auto lists = entries_of_nodes(addresses) + database_entry(managed_database, {"127.0.0.1", 1});

    std::map<std::string, std::string> files;
    for (const auto& address : addresses) {
        // The file of a node that has left and come back lacks what the site has changed meanwhile.
        const auto name = route_file_name(address);
        const bool is_current = present.contains(name) && example->second.contains(entry_target(address) + "\n");
        files[name] = (is_current ? redirected_entries(present.at(name), address, address)
                                  : redirected_entries(example->second, model, address)) +
                      lists;
    }
    return files;
}

}  // namespace pgcm::node
