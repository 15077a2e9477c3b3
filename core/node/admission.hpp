#pragma once
// Which hosts a server must admit, according to the membership and the tables of node/schema.sql.
#include "config/config.hpp"
#include "node/hba_block.hpp"
#include "postgres/session.hpp"

namespace pgcm::node {

struct Admission {
    HbaBlock block;
    bool is_primary = false;
    bool needs_maintenance = false;  // admission_maintenance_sql() would change something
    bool is_protected = false;       // pgcm's role cannot add client addresses
    bool can_be_protected = false;   // it can, and is no superuser
};

// The host in its conninfo. Client addresses are recorded with it, so that they lapse when the node moves.
std::string configured_host(const config::Node& node);
NodeHosts member_hosts(const config::Config& config);

// One statement for the database pgcm, and the meaning of its result. The configuration must have a local node.
std::string admission_sql(const config::Config& config);
Admission read_admission(const config::Config& config, const postgres::Table& result);

// For the primary. Erases an expired invitation and the addresses of abandoned joins, extends those of a join that is
// still copying, and ties those of a new member to its membership.
std::string admission_maintenance_sql(const config::Config& config);
// For a superuser on the primary.
inline constexpr std::string_view protect_addresses_sql = "REVOKE INSERT, UPDATE ON pgcm.client_addresses FROM pgcm;";
// For the primary. Records that a member connects from this address.
std::string record_address_sql(const config::Node& node, const std::string& address);

}  // namespace pgcm::node
