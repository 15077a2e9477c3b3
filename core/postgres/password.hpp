#pragma once
// Passwords in the forms of pg_authid.rolpassword, computed here so that the clear text never reaches a server.
#include "model/error.hpp"

namespace pgcm::postgres {

// With a new random salt.
Result<std::string> scram_verifier(const std::string& password);
// For an ASCII password with at least 128 random bits. Key stretching adds nothing to such a password, and would be
// most of the CPU time of each login, of which a failover needs several.
Result<std::string> scram_verifier_for_random(const std::string& password);
Result<std::string> md5_password_hash(const std::string& password, const std::string& role);

}  // namespace pgcm::postgres
