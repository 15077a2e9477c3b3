#include "os/effective_user.hpp"

#include <cstdlib>

namespace pgcm {

bool has_unix_users() {
    return false;
}

std::string effective_home() {
    return {};
}

// Windows has no peer authentication, and pgcm never changes its user there.
EffectiveUser::EffectiveUser(const std::optional<Account>&) {}
EffectiveUser::~EffectiveUser() = default;
EffectiveGroups::EffectiveGroups(const std::string&, const std::optional<Account>&) {}
EffectiveGroups::~EffectiveGroups() = default;

void remove_from_environment(const std::string& name) {
    ::_putenv((name + "=").c_str());
}

}  // namespace pgcm
