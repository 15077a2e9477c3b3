#include "postgres/password.hpp"

#include <libpq-fe.h>

#include <memory>

namespace pgcm::postgres {
namespace {

Result<std::string> hash_password(const std::string& password, const std::string& role, const char* algorithm) {
    // libpq needs a connection object, but no server when the algorithm is given. An invalid conninfo contacts none.
    const std::unique_ptr<PGconn, decltype(&PQfinish)> unconnected{PQconnectStart("invalid"), &PQfinish};
    const std::unique_ptr<char, decltype(&PQfreemem)> hash{
        PQencryptPasswordConn(unconnected.get(), password.c_str(), role.c_str(), algorithm), &PQfreemem};
    if (!hash) return fail(std::string{"could not hash a password: "} + PQerrorMessage(unconnected.get()));
    return std::string{hash.get()};
}

}  // namespace

Result<std::string> scram_verifier(const std::string& password) {
    return hash_password(password, "", "scram-sha-256");
}

Result<std::string> md5_password_hash(const std::string& password, const std::string& role) {
    return hash_password(password, role, "md5");
}

}  // namespace pgcm::postgres
