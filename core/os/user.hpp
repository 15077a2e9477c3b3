#pragma once
// Lets a command that root runs act as another user. Call these before the first thread starts: they change the
// environment.
#include <string>

#include "model/error.hpp"

namespace pgcm {

// Permanently takes the user's ids, groups and home directory, as `sudo -u` does.
Result<void> switch_user(const std::string& name);

// Makes libpq read the user's ~/.pgpass, unless the caller has a password file.
void default_to_passfile_of(const std::string& name);

}  // namespace pgcm
