#include "node/rotation.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "model/json_reader.hpp"
#include "node/admin/key.hpp"
#include "node/admission.hpp"
#include "node/child_call.hpp"
#include "node/cipher.hpp"
#include "os/files.hpp"
#include "postgres/password.hpp"

namespace pgcm::node {
namespace {

constexpr std::string_view secrets_purpose = "next secrets";
constexpr std::size_t fields_of_secrets = 3;

std::string rotation_path(const std::string& state_dir) {
    return state_dir + "/rotation.json";
}

// As hexadecimal digits in JSON, because a password need not be UTF-8.
nlohmann::json secrets_document(const Secrets& secrets) {
    const auto digits = [](const std::string& text) {
        std::string hex;
        for (const char c : text) hex += fmt::format("{:02x}", static_cast<unsigned char>(c));
        return hex;
    };
    return {{"pgcm", digits(secrets.own_password())},
            {"replicator", digits(secrets.passwords.at("replicator"))},
            {"admin_key", secrets.admin_key}};
}

// Throws for another document.
Secrets secrets_in(const nlohmann::json& document) {
    const auto password = [&](const char* role) { return from_hex(document.at(role).get<std::string>()).value(); };
    return {{{"pgcm", password("pgcm")}, {"replicator", password("replicator")}}, document.at("admin_key")};
}

Result<void> write_if_changed(const std::string& path, const std::string& text) {
    if (pgcm::read_file(path).value_or(std::nullopt) == text) return {};
    return write_file(path, text);
}

}  // namespace

Secrets random_secrets() {
    return {{{"pgcm", random_secret()}, {"replicator", random_secret()}}, random_secret()};
}

std::string rotation_password(const std::string& previous_key) {
    return derived_secret("login of a rotation", previous_key);
}

std::string seal_secrets(const Secrets& next, const std::string& previous_key) {
    return encrypt(secrets_purpose, previous_key, secrets_document(next).dump());
}

std::optional<Secrets> unseal_secrets(const std::string& sealed, const std::string& previous_key) try {
    const auto text = decrypt(secrets_purpose, previous_key, sealed);
    if (!text) return std::nullopt;
    return secrets_in(read_json(*text));
} catch (const std::exception&) {
    return std::nullopt;
}

Result<std::string> begin_rotation_sql(const Secrets& next, const std::string& previous_key) {
    return postgres::scram_verifier_for_random(rotation_password(previous_key))
        .transform([&](const std::string& verifier) {
            return fmt::format(R"({0}
CREATE ROLE {1} LOGIN PASSWORD '{2}';
CREATE TABLE pgcm.rotation (sealed text NOT NULL);
INSERT INTO pgcm.rotation VALUES ('{3}');
REVOKE ALL ON pgcm.rotation FROM PUBLIC, pgcm;
GRANT CONNECT ON DATABASE pgcm TO {1};
GRANT USAGE ON SCHEMA pgcm TO {1};
GRANT SELECT ON pgcm.rotation TO pgcm, {1};)",
                               end_rotation_sql(), rotation_role, verifier, seal_secrets(next, previous_key));
        });
}

std::string end_rotation_sql() {
    return fmt::format(
        "DROP TABLE IF EXISTS pgcm.rotation;"
        " DO $$ BEGIN IF to_regrole('{0}') IS NOT NULL THEN DROP OWNED BY {0}; DROP ROLE {0}; END IF; END $$;",
        rotation_role);
}

std::string pack_secrets(const LocalSecrets& secrets) {
    Fields fields;
    const auto add = [&](const Secrets& one) {
        fields.insert(fields.end(), {one.own_password(), one.passwords.at("replicator"), one.admin_key});
    };
    add(secrets.present);
    if (secrets.rotation) {
        add(secrets.rotation->previous);
        add(secrets.rotation->next);
    }
    return pack(fields);
}

LocalSecrets unpack_secrets(const std::string& packed) {
    const auto fields = unpack(packed);
    const auto secrets = [&](std::size_t number) {
        const auto first = number * fields_of_secrets;
        return Secrets{{{"pgcm", fields.at(first)}, {"replicator", fields.at(first + 1)}}, fields.at(first + 2)};
    };
    if (fields.size() == fields_of_secrets) return {secrets(0), std::nullopt};
    return {secrets(0), Rotation{secrets(1), secrets(2)}};
}

Result<std::optional<Rotation>> read_rotation(const std::string& state_dir) try {
    return pgcm::read_file(rotation_path(state_dir)).transform([](const auto& text) -> std::optional<Rotation> {
        if (!text) return std::nullopt;
        const auto document = read_json(*text);
        return Rotation{secrets_in(document.at("previous")), secrets_in(document.at("next"))};
    });
} catch (const std::exception&) {
    return fail(rotation_path(state_dir) + " is damaged", "copy it from another node, or delete it if they have none");
}

ServerAddresses addresses_of_nodes(const config::Config& config) {
    ServerAddresses addresses;
    for (const auto& node : config.nodes) {
        addresses.hosts.insert(configured_host(node));
        for (const auto& address : node.conninfo.addresses()) addresses.ports.insert(std::to_string(address.port));
    }
    return addresses;
}

SecretFiles::SecretFiles(const config::Config& config)
    : passfile_(postgres::passfile_for(config.reach(*config.find(*config.local)))),
      state_dir_(config.state_dir),
      nodes_(addresses_of_nodes(config)) {}

Result<LocalSecrets> SecretFiles::read() const {
    const auto text = pgcm::read_file(passfile_);
    if (!text) return fail(text.error());
    const auto key = read_admin_key(state_dir_);
    if (!key) return fail(key.error());
    const auto rotation = read_rotation(state_dir_);
    if (!rotation) return fail(rotation.error());

    LocalSecrets secrets{{{}, *key}, *rotation};
    const auto entries = parse_passfile(text->value_or(""));
    for (const std::string role : {"pgcm", "replicator"}) {
        const auto entry = std::ranges::find_if(entries, [&](const PassfileEntry& one) {
            return one.is_for_any_of(nodes_) && (one.role == role || (one.role == "*" && one.is_for_all_servers()));
        });
        if (entry == entries.end() || entry->role != role || entry->password.empty())
            return fail(ErrorCode::refused, fmt::format("the password of role {} is not in {}", role, passfile_),
                        fmt::format("add the line *:*:*:{}:PASSWORD at the top of that file", role));
        secrets.present.passwords[role] = entry->password;
    }
    return secrets;
}

Result<void> SecretFiles::use(const Rotation& rotation, bool uses_next) const {
    const auto& wanted = uses_next ? rotation.next : rotation.previous;
    const auto& other = uses_next ? rotation.previous : rotation.next;
    const auto text = pgcm::read_file(passfile_);
    if (!text) return fail(text.error());
    const auto entries = with_replaced_passwords(text->value_or(""), other.passwords, wanted.passwords);

    // The record comes first: with it, a repeated call completes the other three files.
    const nlohmann::json record{{"schema", "pgcm.rotation/1"},
                                {"previous", secrets_document(rotation.previous)},
                                {"next", secrets_document(rotation.next)}};
    auto done = write_if_changed(rotation_path(state_dir_), record.dump() + "\n");
    if (done) done = write_if_changed(passfile_, entries);
    if (done)
        done = write_if_changed(postgres::fallback_passfile(passfile_),
                                with_replaced_passwords(entries, wanted.passwords, other.passwords));
    if (done && read_admin_key(state_dir_) != wanted.admin_key) done = store_admin_key(state_dir_, wanted.admin_key);
    return done;
}

Result<void> SecretFiles::end_rotation() const {
    if (auto removed = remove_file(postgres::fallback_passfile(passfile_)); !removed) return removed;
    return remove_file(rotation_path(state_dir_));
}

}  // namespace pgcm::node
