#include "commands/routes/host_key.hpp"

#include <fmt/format.h>

#include <sstream>

#include "node/admin/key.hpp"
#include "node/cipher.hpp"
#include "node/rotation.hpp"
#include "node/sql.hpp"
#include "os/files.hpp"
#include "postgres/password.hpp"

namespace pgcm::commands {
namespace {

constexpr std::string_view host_key_purpose = "key of a host", host_password_purpose = "password for a host";

constexpr std::string_view register_host_sql = R"(
DO $$ BEGIN IF to_regrole('{0}') IS NULL THEN CREATE ROLE {0}; END IF; END $$;
ALTER ROLE {0} LOGIN PASSWORD '{1}';
GRANT CONNECT ON DATABASE pgcm TO {0};
GRANT USAGE ON SCHEMA pgcm TO {0};
GRANT SELECT (login, sealed_password) ON pgcm.hosts TO {0};
DELETE FROM pgcm.hosts WHERE login = '{0}';
INSERT INTO pgcm.hosts VALUES ('{0}', '{2}'))";

std::string host_login_password(const HostKey& key) {
    return node::derived_secret("login of a host", key.secret);
}

}  // namespace

std::string host_role_for(const std::string& address) {
    auto role = "pgcm_host_" + address;
    for (auto& c : role)
        c = std::isalnum(static_cast<unsigned char>(c)) != 0 ? static_cast<char>(std::tolower(c)) : '_';
    return role;
}

std::string host_key_path(const std::string& config_file) {
    return config_file + ".key";
}

std::string host_key_text(const HostKey& key) {
    return key.role + " " + key.secret + "\n";
}

Result<HostKey> read_host_key(const std::string& config_file) {
    const auto text = read_file(host_key_path(config_file));
    if (!text) return fail(text.error());
    HostKey key;
    if (std::istringstream{text->value_or("")} >> key.role >> key.secret) return key;
    return fail("this host cannot follow `pgcm rotate` without " + host_key_path(config_file),
                "install both files of `pgcm config monitor FILE --address ADDRESS --routes`");
}

asio::awaitable<Result<std::vector<HostKey>>> read_host_keys(operation::AdminClient& primary, std::string admin_key) {
    std::vector<HostKey> keys;
    std::string sql = "SELECT to_regclass('pgcm.hosts')";
    const auto table = co_await primary.query(sql);
    if (!table) co_return fail(table.error());
    if (!table->single()) co_return keys;

    sql =
        "SELECT string_agg(login || ' ' || sealed_key, ' ') FROM pgcm.hosts, pgcm.hba WHERE strpos(entries, ',' || "
        "login || ' ') > 0";
    const auto rows = co_await primary.query(sql);
    if (!rows) co_return fail(rows.error());
    std::istringstream words{rows->single().value_or("")};
    for (std::string role, sealed; words >> role >> sealed;)
        if (const auto secret = node::decrypt(host_key_purpose, admin_key, sealed)) keys.push_back({role, *secret});
    co_return keys;
}

Result<HostKey> register_host(const config::Config& config, const std::string& role) {
    const auto admin_key = node::read_admin_key(config.state_dir);
    if (!admin_key) return fail(admin_key.error());
    operation::BlockingCluster cluster{config};
    cluster.probe();
    const auto primary = cluster.primary();
    if (!primary) return fail(primary.error());

    operation::AdminClient agent{cluster.executor(), cluster.resolver(), config, *primary};
    const auto known = cluster.run(read_host_keys(agent, *admin_key));
    if (!known) return fail(known.error());
    if (const auto same = std::ranges::find(*known, role, &HostKey::role); same != known->end()) return *same;

    HostKey key{role, node::random_secret()};
    const auto verifier = postgres::scram_verifier_for_random(host_login_password(key));
    if (!verifier) return fail(verifier.error());
    const auto sql =
        fmt::format(register_host_sql, role, *verifier, node::encrypt(host_key_purpose, *admin_key, key.secret));
    for (const auto& statements : {std::string{node::secret_session_sql}, sql})
        if (const auto done = cluster.run(agent.query(statements)); !done)
            return operation::failed_to("create the role " + role, done.error());
    return key;
}

std::string share_password_sql(const HostKey& host, const std::string& password, const std::string& next_admin_key) {
    return fmt::format("UPDATE pgcm.hosts SET sealed_key = '{}', sealed_password = '{}' WHERE login = {};",
                       node::encrypt(host_key_purpose, next_admin_key, host.secret),
                       node::encrypt(host_password_purpose, host.secret, password), node::literal(host.role));
}

Result<std::set<std::string>> fetch_passwords(operation::BlockingCluster& cluster, const HostKey& key) {
    std::set<std::string> passwords;
    std::optional<Error> failure;
    for (const auto* node : cluster.view().servers()) {
        if (node->reach != Reach::accepting && node->reach != Reach::rejecting) continue;

        auto conninfo = operation::schema_conninfo(cluster.config(), node->node);
        conninfo.set("user", key.role).set("password", host_login_password(key));
        server::ServerConnection server{cluster.executor(), cluster.resolver(), conninfo, node->node.str(), 5s};
        const auto row = cluster.run(
            server.get("fetch the password from", "SELECT sealed_password FROM pgcm.hosts WHERE login = current_user"));
        if (!row)
            failure = row.error();
        else if (const auto password = node::decrypt(host_password_purpose, key.secret, row->single().value_or("")))
            passwords.insert(*password);
    }
    if (passwords.empty() && failure) return fail(*failure);
    return passwords;
}

}  // namespace pgcm::commands
