#include "os/file_access.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "os/sync.hpp"

namespace pgcm {

Result<bool> set_access_unsynced(const std::string& path, const Ownership& wanted) {
    const auto has_failed = [](int result) { return result != 0 && errno != ENOENT && errno != EPERM; };
    const auto facts = facts_of(path);
    if (facts && facts->ownership.group == wanted.group && facts->ownership.mode == wanted.mode) return false;

    if (has_failed(::chown(path.c_str(), static_cast<uid_t>(-1), wanted.group)))
        return fail(system_error("could not set the group of", path, errno));
    if (has_failed(::chmod(path.c_str(), wanted.mode)))
        return fail(system_error("could not set the mode of", path, errno));
    return true;
}

Result<void> set_access(const std::string& path, const Ownership& wanted) {
    const auto differed = set_access_unsynced(path, wanted);
    if (!differed) return fail(differed.error());
    return *differed ? sync_file(real_place(path)) : Result<void>{};
}

}  // namespace pgcm
