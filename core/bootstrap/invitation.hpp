#pragma once
// What a new host is told by `pgcm init`, for an hour: it is sealed with a code that only a person carries over.
#include <map>
#include <optional>
#include <string>

#include "model/error.hpp"
#include "node/cipher.hpp"

namespace pgcm::bootstrap {

struct Invitation {
    std::string toml;                              // the configuration file
    std::map<std::string, std::string> passwords;  // by role
    std::string version;                           // of PostgreSQL, "15"
    std::string system;                            // the identifier of the database system
    std::string admin_key{};                       // empty: from an earlier release
    bool is_upgraded = false;                      // `toml` has the server's paths, and the host's own file does not
    std::string instance{};                        // empty: the default cluster of its hosts
};

// The role by which a new host logs in. Its password is made of the code, too.
inline constexpr std::string_view invited_role = "pgcm_join";
inline constexpr const char* new_invitation_hint = "run pgcm init on the primary to get a new join command";

using node::from_hex;
using node::random_secret;

std::string password_of(const std::string& code);

// Encrypts and authenticates it. Error: it was not sealed with this code.
std::string seal(const Invitation& invitation, const std::string& code);
Result<Invitation> unseal(const std::string& sealed, const std::string& code);

}  // namespace pgcm::bootstrap
