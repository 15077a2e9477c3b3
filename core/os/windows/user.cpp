// On Windows, pgcm and PostgreSQL always run as the caller.
#include "os/user.hpp"

#include "os/host.hpp"

namespace pgcm {

Result<void> switch_user(const std::string& name) {
    const auto account = account_of(name);
    if (!account) return fail(account.error());
    return {};
}

void default_to_passfile_of(const std::string& /*name*/) {}

}  // namespace pgcm
