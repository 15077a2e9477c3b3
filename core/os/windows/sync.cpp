#include "os/sync.hpp"

#include "descriptor.hpp"
#include "os/files.hpp"
#include "system.hpp"

namespace pgcm {

// Windows flushes only a file that is open for writing. Directories are left to the journal of NTFS.
Result<void> sync_file(const std::string& path) {
    if (facts_of(path, Links::themselves).value_or(FileFacts{}).kind != FileKind::regular) return {};

    const Descriptor file{::CreateFileA(path.c_str(), GENERIC_WRITE,
                                        FILE_SHARE_READ | FILE_SHARE_WRITE | FILE_SHARE_DELETE, nullptr, OPEN_EXISTING,
                                        FILE_ATTRIBUTE_NORMAL, nullptr)};
    if (!file && (::GetLastError() == ERROR_ACCESS_DENIED || ::GetLastError() == ERROR_FILE_NOT_FOUND)) return {};
    if (file && ::FlushFileBuffers(file.get()) != 0) return {};
    const auto error = last_error();
    return fail("cannot sync " + path + ": " + words_of(error));
}

void begin_writeback(const std::string& /*path*/) {}

}  // namespace pgcm
