#include "os/sync.hpp"

#include "os/files.hpp"
#include "os/linux/descriptor.hpp"

namespace pgcm {
namespace {

Descriptor open_for_sync(const std::string& path) {
    return Descriptor{::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY)};
}

Result<void> skip_or_fail_sync(const std::string& path, int error) {
    if (error == ENOENT || error == EACCES) return {};
    return fail(system_error("cannot sync", path, error));
}

}  // namespace

Result<void> sync_file(const std::string& path) {
    const auto facts = facts_of(path, Links::themselves);
    if (!facts) return skip_or_fail_sync(path, facts.error().value());
    const bool is_directory = facts->kind == FileKind::directory;
    if (!is_directory && facts->kind != FileKind::regular) return {};

    const auto file = open_for_sync(path);
    if (!file) return skip_or_fail_sync(path, errno);
    if (::fsync(file.get()) == 0) return {};
    if (is_directory && (errno == EINVAL || errno == EBADF)) return {};  // as in sync_directory()
    return fail(system_error("cannot sync", path, errno));
}

void begin_writeback(const std::string& path) {
    if (const auto file = open_for_sync(path)) ::sync_file_range(file.get(), 0, 0, SYNC_FILE_RANGE_WRITE);
}

}  // namespace pgcm
