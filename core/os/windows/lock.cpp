#include "os/lock.hpp"

#include "system.hpp"

namespace pgcm {
namespace {

// Behind all that is written there: what is locked, nobody else could read.
OVERLAPPED far_away() {
    OVERLAPPED place{};
    place.Offset = 1 << 20;
    return place;
}

}  // namespace

Result<FileLock> FileLock::open(const std::string& path) {
    FileLock lock;
    lock.file_.reset(::CreateFileA(path.c_str(), GENERIC_READ | GENERIC_WRITE, FILE_SHARE_READ | FILE_SHARE_WRITE,
                                   nullptr, OPEN_ALWAYS, FILE_ATTRIBUTE_NORMAL, nullptr));
    if (!lock.file_) return fail("could not open " + path + ": " + words_of(last_error()));
    return lock;
}

bool FileLock::try_lock(const std::string& who) {
    auto place = far_away();
    if (::LockFileEx(file_.get(), LOCKFILE_EXCLUSIVE_LOCK | LOCKFILE_FAIL_IMMEDIATELY, 0, 1, 0, &place) == 0)
        return false;
    // Only what others read when they find it locked; the lock does not depend on it.
    const auto text = who + ", pid " + std::to_string(::GetCurrentProcessId());
    DWORD written = 0;
    ::SetFilePointer(file_.get(), 0, nullptr, FILE_BEGIN);
    ::WriteFile(file_.get(), text.data(), static_cast<DWORD>(text.size()), &written, nullptr);
    ::SetEndOfFile(file_.get());
    return true;
}

void FileLock::unlock() {
    auto place = far_away();
    ::UnlockFileEx(file_.get(), 0, 1, 0, &place);
}

Result<FileLock> FileLock::take(const std::string& path, const std::string& who) {
    auto lock = open(path);
    if (!lock || lock->try_lock(who)) return lock;
    char holder[256] = {};
    DWORD size = 0;
    const bool named = ::ReadFile(lock->file_.get(), holder, sizeof holder - 1, &size, nullptr) != 0 && size > 0;
    return fail(ErrorCode::busy, (named ? std::string(holder) : "another pgcm") + " already works on this node",
                "wait for it to end, or stop it");
}

Result<FileLock> FileLock::take_directory(const std::string& path) {
    return fail("could not lock " + path + ": Windows has no locks for directories");
}

}  // namespace pgcm
