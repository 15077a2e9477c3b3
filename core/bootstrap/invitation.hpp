#pragma once
// What a new host is told by `pgcm init`, for an hour: it is sealed with a code that only a person carries over.
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "model/error.hpp"

namespace pgcm::bootstrap {

struct Invitation {
    std::string toml;       // the configuration file
    std::string passwords;  // lines for a passfile
    std::string version;    // of PostgreSQL, "15"
    std::string system;     // the identifier of the database system
    // What the primary is configured by, so that clients find the same after a failover: its files by their names
    // beside postgresql.conf, and the paths of those that lie elsewhere, such as certificates.
    std::map<std::string, std::string> files{};
    std::vector<std::string> elsewhere{};
};

// The role by which a new host logs in. Its password is made of the code, too.
inline constexpr std::string_view invited_role = "pgcm_join";
inline constexpr std::string_view invitation_setting = "pgcm.invitation";

std::string random_secret();  // 32 hexadecimal digits
std::string password_of(const std::string& code);

// All users of the database may read what is sealed. Error: it was not sealed with this code.
std::string seal(const Invitation& invitation, const std::string& code);
Result<Invitation> unseal(const std::string& sealed, const std::string& code);

}  // namespace pgcm::bootstrap
