#include "os/effective_user.hpp"

#include <grp.h>
#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>

namespace pgcm {

bool has_unix_users() {
    return true;
}

std::string effective_home() {
    constexpr std::size_t longest_entry = 16384;
    std::vector<char> buffer(longest_entry);
    passwd entry{};
    passwd* found = nullptr;
    ::getpwuid_r(::geteuid(), &entry, buffer.data(), buffer.size(), &found);
    return found != nullptr ? found->pw_dir : "";
}

EffectiveUser::EffectiveUser(const std::optional<Account>& account)
    : changed_(account && ::seteuid(account->user) == 0) {}

EffectiveUser::~EffectiveUser() {
    if (changed_ && ::seteuid(0) != 0) std::abort();
}

EffectiveGroups::EffectiveGroups(const std::string& user, const std::optional<Account>& account) {
    if (!account) return;

    others_.resize(static_cast<std::size_t>(std::max(::getgroups(0, nullptr), 0)));
    if (::getgroups(static_cast<int>(others_.size()), others_.data()) < 0) return;

    const auto before = ::getegid();
    if (::setegid(account->group) != 0) return;
    group_ = before;
    ::initgroups(user.c_str(), account->group);
}

EffectiveGroups::~EffectiveGroups() {
    if (!group_) return;
    ::setgroups(others_.size(), others_.data());
    if (::setegid(*group_) != 0) std::abort();
}

void remove_from_environment(const std::string& name) {
    ::unsetenv(name.c_str());  // NOLINT(concurrency-mt-unsafe): no other thread runs
}

}  // namespace pgcm
