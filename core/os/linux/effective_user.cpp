#include "os/effective_user.hpp"

#include <unistd.h>

#include <cstdlib>

namespace pgcm {

bool has_unix_users() {
    return true;
}

EffectiveUser::EffectiveUser(const std::optional<Account>& account)
    : changed_(account && ::seteuid(account->user) == 0) {}

EffectiveUser::~EffectiveUser() {
    if (changed_ && ::seteuid(0) != 0) std::abort();
}

void remove_from_environment(const std::string& name) {
    ::unsetenv(name.c_str());  // NOLINT(concurrency-mt-unsafe): no other thread runs
}

}  // namespace pgcm
