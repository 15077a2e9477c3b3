#pragma once
// Lets a single-threaded command that runs as root connect to PostgreSQL as another system user.
#include <optional>
#include <vector>

#include "os/host.hpp"

namespace pgcm {

// False on Windows, which has neither peer authentication nor the file locations that `pgcm init` relies on.
bool has_unix_users();

// Of the effective user; empty where there is none.
std::string effective_home();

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

// While it exists, the process has that user's groups. It must begin before an EffectiveUser, and end after it.
class EffectiveGroups {
  public:
    EffectiveGroups(const std::string& user, const std::optional<Account>& account);
    ~EffectiveGroups();
    EffectiveGroups(const EffectiveGroups&) = delete;
    EffectiveGroups& operator=(const EffectiveGroups&) = delete;

  private:
    std::optional<std::uint32_t> group_;  // before; empty: nothing was changed
    std::vector<std::uint32_t> others_;
};

// For this process and its children. No other thread may be running.
void remove_from_environment(const std::string& name);

}  // namespace pgcm
