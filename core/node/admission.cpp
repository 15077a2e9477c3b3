#include "node/admission.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace pgcm::node {
namespace {

// Conditions on a row of pgcm.client_addresses.
constexpr std::string_view join_needs_more_time =
    "expires_at < now() + interval '30 minutes' AND address IN "
    "(SELECT client_addr FROM pg_stat_activity WHERE usename IN ('pgcm', 'replicator'))";

std::string node_and_host_literals(const config::Node& node) {
    using postgres::Session;
    return Session::quote_literal(node.name.str()) + ", " + Session::quote_literal(configured_host(node));
}

std::string belongs_to_member(const config::Config& config) {
    std::vector<std::string> members;
    std::ranges::transform(config.nodes, std::back_inserter(members), node_and_host_literals);
    return fmt::format("(node, host) IN (({}))", fmt::join(members, "), ("));
}

// hostssl entries would lock out members that are configured not to use TLS.
bool members_refuse_tls(const config::Config& config) {
    const auto refuses = [](const postgres::Conninfo& conninfo) { return conninfo.get("sslmode") == "disable"; };
    const auto replication = postgres::Conninfo::parse(config.server.replication_conninfo);
    return (replication && refuses(*replication)) ||
           std::ranges::any_of(config.nodes, refuses, &config::Node::conninfo);
}

}  // namespace

std::string configured_host(const config::Node& node) {
    return node.conninfo.addresses().front().host;
}

NodeHosts member_hosts(const config::Config& config) {
    NodeHosts hosts;
    for (const auto& node : config.nodes) {
        const auto list = node.conninfo.get("hostaddr").value_or(node.conninfo.get("host").value_or(""));
        for (const auto& host : postgres::split(list, ','))
            if (!host.empty() && host.front() != '/' && host.front() != '@') hosts.emplace(node.name.str(), host);
    }
    return hosts;
}

std::string admission_sql(const config::Config& config) {
    return fmt::format(R"(
SELECT current_setting('hba_file'), current_setting('ssl'), pg_is_in_recovery(), invited,
       (NOT invited AND EXISTS (SELECT FROM pgcm.invitation)) OR EXISTS (
           SELECT FROM pgcm.client_addresses WHERE expires_at IS NOT NULL AND ({0} OR {1} OR expires_at < now())),
       node, host(address), has_table_privilege('pgcm.client_addresses', 'INSERT'), current_setting('is_superuser'),
       to_regclass('pgcm.rotation')
  FROM pgcm.invitation_is_valid() invited LEFT JOIN pgcm.client_addresses ON {0} OR expires_at > now())",
                       belongs_to_member(config), join_needs_more_time);
}

Admission read_admission(const config::Config& config, const postgres::Table& result) {
    const auto& first = result.rows.at(0);
    Admission admission;
    admission.is_primary = first.at(2) == "f";
    admission.needs_maintenance = first.at(4) == "t";
    admission.is_protected = first.at(7) == "f";
    admission.can_be_protected = !admission.is_protected && first.at(8) == "off";

    auto& block = admission.block;
    block.file = first.at(0).value_or("");
    block.local_node = config.local->str();
    block.requires_tls = first.at(1) == "on" && !members_refuse_tls(config);
    block.invitation_is_valid = first.at(3) == "t";
    block.has_rotation = first.at(9).has_value();
    block.hosts = member_hosts(config);
    for (const auto& row : result.rows)
        if (row.at(5) && row.at(6)) block.hosts.emplace(*row[5], *row[6]);
    return admission;
}

std::string admission_maintenance_sql(const config::Config& config) {
    return fmt::format(R"(
DELETE FROM pgcm.invitation WHERE NOT pgcm.invitation_is_valid();
UPDATE pgcm.client_addresses SET expires_at = NULL WHERE expires_at IS NOT NULL AND {};
UPDATE pgcm.client_addresses SET expires_at = DEFAULT WHERE {};
DELETE FROM pgcm.client_addresses WHERE expires_at < now();)",
                       belongs_to_member(config), join_needs_more_time);
}

std::string record_address_sql(const config::Node& node, const std::string& address) {
    return fmt::format("INSERT INTO pgcm.client_addresses VALUES ({}, {}, NULL) ON CONFLICT DO NOTHING;",
                       node_and_host_literals(node), postgres::Session::quote_literal(address));
}

}  // namespace pgcm::node
