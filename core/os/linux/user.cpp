#include "os/user.hpp"

#include <grp.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>

#include "os/files.hpp"
#include "os/linux/spawn.hpp"

namespace pgcm {
namespace {

void set_variable(const char* name, const std::string& value) {
    ::setenv(name, value.c_str(), 1);  // NOLINT(concurrency-mt-unsafe): there is only one thread
}

}  // namespace

Result<void> switch_user(const std::string& name) {
    const auto found = identity_of(name);
    if (!found) return fail(found.error());
    if (!*found) return {};

    (void)user_name();  // remembers the caller
    const auto& identity = **found;
    if (::setgroups(identity.groups.size(), identity.groups.data()) != 0 || ::setgid(identity.group) != 0 ||
        ::setuid(identity.user) != 0)
        return fail(system_error("could not switch to user", name, errno));

    set_variable("HOME", identity.home);
    set_variable("USER", name);
    set_variable("LOGNAME", name);
    if (const auto passfile = environment("PGPASSFILE"); passfile && refusal(*passfile, to_read))
        set_variable("PGPASSFILE", identity.home + "/.pgpass");
    return {};
}

void default_to_passfile_of(const std::string& name) {
    if (environment("PGPASSFILE") || !refusal(environment("HOME").value_or("/root") + "/.pgpass", to_read)) return;
    if (const auto identity = identity_of(name); identity && *identity)
        set_variable("PGPASSFILE", (*identity)->home + "/.pgpass");
}

}  // namespace pgcm
