#pragma once
// Passwords in the forms of pg_authid.rolpassword, computed by libpq so that the clear text never reaches a server.
#include "model/error.hpp"

namespace pgcm::postgres {

// With a new random salt.
Result<std::string> scram_verifier(const std::string& password);
Result<std::string> md5_password_hash(const std::string& password, const std::string& role);

}  // namespace pgcm::postgres
