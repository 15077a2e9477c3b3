#pragma once
// SQL for the record that a cluster keeps on a witness: a large object whose OID derives from the cluster's name.
// Unlike a table or a role setting it needs no privilege, and clusters that share a witness do not collide. Its comment
// is a membership version (PROTOCOL.md, "Members"); its content lists the agents that have tested their login.
#include <fmt/format.h>

#include "model/edition.hpp"
#include "postgres/lock_keys.hpp"
#include "postgres/protocol.hpp"
#include "postgres/session.hpp"

namespace pgcm::postgres {

class WitnessRecord {
  public:
    explicit WitnessRecord(std::string_view cluster)
        : keys_(lock_keys(cluster)), oid_(static_cast<std::uint32_t>(keys_.lease_class)) {}

    // Serializes the writers, until the session ends.
    std::string lock() const { return fmt::format("SELECT pg_advisory_lock({}, {});", keys_.turn_class, lock_object); }

    std::string create() const { return fmt::format("SELECT lo_create({}) WHERE NOT {};", oid_, exists()); }
    std::string drop() const { return fmt::format("SELECT lo_unlink({}) WHERE {};", oid_, exists()); }

    std::string write_version(Edition edition) const {
        return create() + fmt::format("COMMENT ON LARGE OBJECT {} IS '{}';", oid_, to_string(edition));
    }
    // Usable as a subquery. No row: no version was recorded.
    std::string read_version() const {
        return fmt::format(
            "SELECT description FROM pg_catalog.pg_description WHERE objoid = '{}' AND "
            "classoid = 'pg_catalog.pg_largeobject'::regclass AND {}",
            oid_, exists());
    }

    std::string append_login(const NodeName& node) const {
        return lock() + fmt::format("SELECT lo_put({0}, length(lo_get({0})), convert_to({1} || chr(10), 'UTF8'));",
                                    oid_, Session::quote_literal(application_name(node)));
    }
    // One application_name() per line.
    std::string read_logins() const { return fmt::format("SELECT convert_from(lo_get({}), 'UTF8');", oid_); }
    // A row for each other cluster that has a record here, or a session in another database, under the same role. The
    // second object of this cluster is its sync record.
    std::string find_other_clusters() const {
        return fmt::format(
            "SELECT FROM pg_catalog.pg_largeobject_metadata WHERE oid NOT IN ('{}', '{}') AND "
            "pg_get_userbyid(lomowner) = current_user UNION ALL "
            "SELECT FROM pg_catalog.pg_stat_activity WHERE usename = current_user AND datname <> current_database()",
            oid_, static_cast<std::uint32_t>(keys_.term_class));
    }

  private:
    static constexpr int lock_object = static_cast<int>(TurnLock::membership);

    // An object of another role is ignored, or any user of the database could block the vote.
    std::string exists() const {
        return fmt::format(
            "EXISTS (SELECT FROM pg_catalog.pg_largeobject_metadata WHERE oid = '{}' AND "
            "pg_get_userbyid(lomowner) = current_user)",
            oid_);
    }

    LockKeys keys_;
    std::uint32_t oid_;
};

}  // namespace pgcm::postgres
