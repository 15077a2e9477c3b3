#pragma once
// Passwords in the forms of pg_authid.rolpassword, computed here so that the clear text never reaches a server, and
// the files that hold the clear text.
#include "model/error.hpp"
#include "postgres/conninfo.hpp"

namespace pgcm::postgres {

// With a new random salt.
Result<std::string> scram_verifier(const std::string& password);
// For an ASCII password with at least 128 random bits. Key stretching adds nothing to such a password, and would be
// most of the CPU time of each login, of which a failover needs several.
Result<std::string> scram_verifier_for_random(const std::string& password);
Result<std::string> md5_password_hash(const std::string& password, const std::string& role);

// Whether that verifier, MD5 hash or clear text is one of this password, which must be normalized for SCRAM.
bool is_form_of_password(const std::string& stored, const std::string& password, const std::string& role);

// The password file that libpq reads for this conninfo, unless a service names another.
std::string passfile_for(const Conninfo& conninfo);
// Exists during a rotation, when servers differ in their passwords. A session tries it after a rejected password.
std::string fallback_passfile(const std::string& passfile);

}  // namespace pgcm::postgres
