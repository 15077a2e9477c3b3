#pragma once
// Lets a single-threaded command that runs as root connect to PostgreSQL as another system user.
#include <optional>

#include "os/host.hpp"

namespace pgcm {

// False on Windows, which has neither peer authentication nor the file locations that `pgcm init` relies on.
bool has_unix_users();

// While it exists, the process has that account's effective user ID, which peer authentication checks. Does nothing
// without an account. If the system refuses, the process stays root, and the login fails.
class EffectiveUser {
  public:
    explicit EffectiveUser(const std::optional<Account>& account);
    ~EffectiveUser();
    EffectiveUser(const EffectiveUser&) = delete;
    EffectiveUser& operator=(const EffectiveUser&) = delete;

  private:
    bool changed_ = false;
};

// For this process and its children. No other thread may be running.
void remove_from_environment(const std::string& name);

}  // namespace pgcm
