#include "node/privileges.hpp"

#include "node/sql.hpp"

namespace pgcm::node {

Result<void> update_privileges(const HostServer& server) {
    constexpr int first_without_superuser = 15;
    const bool needs_superuser = std::atoi(server.version.c_str()) < first_without_superuser;
    const std::string variables = needs_superuser ? "\\set superuser yes\n" : "";
    if (auto granted = run_psql_script(server, variables + std::string{roles_sql}); !granted) return granted;

    const auto created = query_as_superuser(server, std::string{schema_sql} + record_privileges_sql(), "pgcm");
    if (!created) return fail(created.error());
    return {};
}

}  // namespace pgcm::node
