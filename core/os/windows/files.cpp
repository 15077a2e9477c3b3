#include "os/files.hpp"

#include <fmt/format.h>

#include <filesystem>
#include <thread>

#include "descriptor.hpp"
#include "os/ownership.hpp"
#include "os/reserve.hpp"
#include "system.hpp"

namespace pgcm {
namespace {

namespace fs = std::filesystem;

Error trouble(std::string_view what, const std::string& path, std::error_code error = last_error()) {
    return {ErrorCode::failed, fmt::format("{} {}: {}", what, path, words_of(error)), {}};
}

// So that nobody who reads it is in the way of whoever replaces it.
constexpr DWORD share_all = FILE_SHARE_READ | FILE_SHARE_WRITE | FILE_SHARE_DELETE;

Descriptor open(const std::string& path, DWORD access, DWORD how) {
    return Descriptor{::CreateFileA(path.c_str(), access, share_all, nullptr, how, FILE_ATTRIBUTE_NORMAL, nullptr)};
}

bool write_all(const Descriptor& file, std::string_view text) {
    while (!text.empty()) {
        DWORD written = 0;
        if (::WriteFile(file.get(), text.data(), static_cast<DWORD>(text.size()), &written, nullptr) == 0) return false;
        text.remove_prefix(written);
    }
    return true;
}

// A virus scanner or an index may hold a file for a moment after it was written.
bool move_over(const std::string& from, const std::string& to, DWORD how) {
    constexpr int tries = 50;
    for (int i = 0; i < tries; ++i) {
        if (::MoveFileExA(from.c_str(), to.c_str(), how | MOVEFILE_WRITE_THROUGH) != 0) return true;
        const auto error = ::GetLastError();
        if (error != ERROR_SHARING_VIOLATION && error != ERROR_ACCESS_DENIED) return false;
        std::this_thread::sleep_for(20ms);
        ::SetLastError(error);
    }
    return false;
}

Result<void> replace_file(const std::string& place, const std::string& text, bool durably) {
    const auto temporary = place + ".pgcm-tmp";
    {
        const auto file = open(temporary, GENERIC_WRITE, CREATE_ALWAYS);
        if (!file) return fail(trouble("cannot write", place));
        if (!write_all(file, text)) return fail(trouble("cannot write", temporary));
        if (durably && ::FlushFileBuffers(file.get()) == 0) return fail(trouble("cannot sync", temporary));
    }
    if (!move_over(temporary, place, MOVEFILE_REPLACE_EXISTING)) return fail(trouble("cannot replace", place));
    return {};
}

}  // namespace

void Descriptor::reset(Handle handle) {
    if (is_open(handle_)) ::CloseHandle(handle_);
    handle_ = handle;
}

// Whoever runs pgcm owns what it makes.
AsOwner::AsOwner(const std::string& /*directory*/) {}
AsOwner::~AsOwner() {
    (void)changed_;
}

// Windows has no modes: what is told here is what nobody complains of.
std::expected<FileFacts, std::error_code> facts_of(const std::string& path, Links links) {
    std::error_code error;
    const auto kind = (links == Links::followed ? fs::status(path, error) : fs::symlink_status(path, error)).type();
    if (kind == fs::file_type::not_found || kind == fs::file_type::none)
        return std::unexpected(std::make_error_code(std::errc::no_such_file_or_directory));
    if (kind == fs::file_type::directory) return FileFacts{FileKind::directory, {0, 0, 0700}, 0};
    const auto size = fs::file_size(path, error);
    const auto known = kind == fs::file_type::regular ? FileKind::regular : FileKind::other;
    return FileFacts{known, {0, 0, 0600}, error ? 0 : size};
}

std::string owner_name(const std::string& /*path*/) {
    return {};  // the server runs as whoever starts it
}

std::error_code refusal(const std::string& path, unsigned uses) {
    std::error_code ignored;
    const bool program = (uses & to_run) != 0 && fs::exists(path + ".exe", ignored);
    const auto attributes = ::GetFileAttributesA((program ? path + ".exe" : path).c_str());
    if (attributes == INVALID_FILE_ATTRIBUTES) return std::make_error_code(std::errc::no_such_file_or_directory);
    const bool kept = (attributes & FILE_ATTRIBUTE_READONLY) != 0 && (attributes & FILE_ATTRIBUTE_DIRECTORY) == 0;
    if ((uses & to_write) != 0 && kept) return std::make_error_code(std::errc::permission_denied);
    return {};
}

std::expected<std::string, std::error_code> read_whole(const std::string& path, std::size_t most, Pipe /*pipe*/) {
    const auto file = open(path, GENERIC_READ, OPEN_EXISTING);
    if (!file) {
        std::error_code ignored;
        if (fs::is_directory(path, ignored)) return std::unexpected(std::make_error_code(std::errc::is_a_directory));
        return std::unexpected(last_error());
    }
    std::string text;
    std::string buffer(65536, '\0');
    while (text.size() <= most) {
        DWORD size = 0;
        if (::ReadFile(file.get(), buffer.data(), static_cast<DWORD>(buffer.size()), &size, nullptr) == 0) {
            if (::GetLastError() == ERROR_BROKEN_PIPE) break;
            return std::unexpected(last_error());
        }
        if (size == 0) break;
        text.append(buffer.data(), size);
    }
    return text;
}

Result<void> write_file(const std::string& path, const std::string& text, const std::optional<Ownership>& /*ownership*/,
                        std::uint32_t /*new_mode*/) {
    const auto place = real_place(path);
    auto replaced = replace_file(place, text, true);
    if (!replaced && !write_from_reserve(place, text, 0600)) return replaced;
    return {};
}

Result<void> write_unsynced(const std::string& path, const std::string& text) {
    auto replaced = replace_file(path, text, false);
    if (!replaced && !write_from_reserve(path, text, 0600)) return replaced;
    return {};
}

bool rewrite_in_place(const std::string& path, const std::string& text) {
    const auto file = open(path, GENERIC_WRITE, OPEN_EXISTING);
    return file && write_all(file, text) && ::SetEndOfFile(file.get()) != 0 && ::FlushFileBuffers(file.get()) != 0;
}

void give_to_directory_owner(const std::string& /*directory*/, const std::vector<std::string>& /*names*/) {}

Result<void> append_line_unsynced(const std::string& path, const std::string& line) {
    const auto file = open(path, GENERIC_READ | FILE_APPEND_DATA, OPEN_ALWAYS);
    if (!file) return fail(trouble("cannot open", path));
    char last = '\n';
    DWORD size = 0;
    if (::SetFilePointer(file.get(), -1, nullptr, FILE_END) != INVALID_SET_FILE_POINTER)
        ::ReadFile(file.get(), &last, 1, &size, nullptr);
    if (!write_all(file, (last == '\n' ? "" : "\n") + line + "\n")) return fail(trouble("cannot write", path));
    return {};
}

bool overwrite_unsynced(const std::string& path, const std::string& text) {
    const auto file = open(path, GENERIC_WRITE, OPEN_EXISTING);
    LARGE_INTEGER size{};
    if (!file || ::GetFileSizeEx(file.get(), &size) == 0) return false;
    return size.QuadPart == static_cast<LONGLONG>(text.size()) && write_all(file, text);
}

Result<void> rename_unsynced(const std::string& old_path, const std::string& new_path) {
    if (!move_over(old_path, new_path, MOVEFILE_REPLACE_EXISTING))
        return fail(trouble(fmt::format("cannot rename {} to", old_path), new_path));
    return {};
}

// A file that is moved with MOVEFILE_WRITE_THROUGH is in its directory when the call returns.
Result<void> sync_directory(const std::string& /*path*/) {
    return {};
}

Result<void> make_directory_unsynced(const std::string& path, std::uint32_t /*mode*/) {
    if (::CreateDirectoryA(path.c_str(), nullptr) == 0 && ::GetLastError() != ERROR_ALREADY_EXISTS)
        return fail(trouble("cannot make", path));
    return {};
}

Result<void> give_away(const std::string& /*directory*/, const Account& /*to*/) {
    return {};
}

}  // namespace pgcm
