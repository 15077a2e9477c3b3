#include "os/file_transfer.hpp"

#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>

#include "os/files.hpp"
#include "os/linux/descriptor.hpp"

namespace pgcm {

Result<void> clone_file_unsynced(const std::string& from, const std::string& to) {
    const Descriptor source{::open(from.c_str(), O_RDONLY | O_CLOEXEC)};
    struct stat status {};
    if (!source || ::fstat(source.get(), &status) != 0) return fail(system_error("could not open", from, errno));

    const Descriptor target{::open(to.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, status.st_mode & ACCESSPERMS)};
    if (!target) return fail(system_error("could not create", to, errno));
    if (::ioctl(target.get(), FICLONE, source.get()) == 0) return {};

    const int error = errno;
    ::unlink(to.c_str());
    return fail(system_error("could not clone", from, error));
}

std::uint64_t file_system_of(const std::string& path) {
    struct stat status {};
    return ::stat(existing_parent(path).c_str(), &status) == 0 ? status.st_dev : 0;
}

}  // namespace pgcm
