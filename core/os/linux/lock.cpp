#include "os/lock.hpp"

#include <sys/file.h>

#include <cstring>

#include "os/files.hpp"

namespace pgcm {

Result<FileLock> FileLock::open(const std::string& path) {
    FileLock lock;
    const AsOwner owner{parent_of(path)};
    lock.file_.reset(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0640));
    if (!lock.file_) return fail("could not open " + path + ": " + std::strerror(errno));
    return lock;
}

bool FileLock::try_lock(const std::string& who) {
    if (::flock(file_.get(), LOCK_EX | LOCK_NB) != 0) return false;
    // Only what others read when they find it locked; the lock does not depend on it.
    const std::string text = who + ", pid " + std::to_string(::getpid());
    if (::ftruncate(file_.get(), 0) == 0 && ::pwrite(file_.get(), text.data(), text.size(), 0) < 0) return true;
    return true;
}

void FileLock::unlock() {
    ::flock(file_.get(), LOCK_UN);
}

Result<FileLock> FileLock::take(const std::string& path, const std::string& who) {
    auto lock = open(path);
    if (!lock || lock->try_lock(who)) return lock;
    if (errno != EWOULDBLOCK) return fail(system_error("could not lock", path, errno));
    char holder[256] = {};
    const bool named = ::pread(lock->file_.get(), holder, sizeof holder - 1, 0) > 0;
    return fail(ErrorCode::busy, (named ? std::string(holder) : "another pgcm") + " already works on this node",
                "wait for it to end, or stop it");
}

Result<FileLock> FileLock::take_directory(const std::string& path) {
    FileLock lock;
    lock.file_.reset(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (lock.file_ && ::flock(lock.file_.get(), LOCK_EX | LOCK_NB) == 0) return lock;
    if (errno == EWOULDBLOCK) return fail(ErrorCode::busy, "another pgcm already works on this node");
    return fail(system_error("could not lock", path, errno));
}

}  // namespace pgcm
