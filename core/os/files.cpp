#include "os/files.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "os/sync.hpp"

namespace pgcm {

namespace fs = std::filesystem;

Error system_error(const std::string& what, const std::string& path, int error) {
    return {ErrorCode::failed, fmt::format("{} {}: {}", what, path, std::generic_category().message(error)), {}};
}

Result<std::optional<std::string>> read_file(const std::string& path) {
    constexpr std::size_t largest = std::size_t{16} * 1024 * 1024;
    auto text = read_whole(path, largest, Pipe::passed_over);
    if (text && text->size() > largest) return fail(path + " is larger than 16 MiB");
    if (text) return std::optional{*std::move(text)};
    if (text.error() == std::errc::no_such_file_or_directory || text.error() == std::errc::not_a_directory)
        return std::nullopt;
    return fail("cannot read " + path + ": " + text.error().message());
}

Result<void> remove_file(const std::string& path) {
    // Where nothing is to be removed, a file system that is read-only is fine, too.
    const auto there = exists(path);
    if (!there) return fail(there.error());
    if (!*there) return {};
    return remove_file_unsynced(path).and_then([&] { return sync_directory(parent_of(path)); });
}

Result<void> remove_file_unsynced(const std::string& path) {
    std::error_code error;
    fs::remove(path, error);
    if (error) return fail("cannot remove " + path + ": " + error.message());
    return {};
}

Result<void> append_line(const std::string& path, const std::string& line) {
    return append_line_unsynced(path, line).and_then([&] { return sync_entry(real_place(path)); });
}

Result<void> append_unsynced(const std::string& path, const std::string& bytes, std::uint32_t mode) {
    const AsOwner owner{parent_of(path)};
    std::ofstream file{path, std::ios::binary | std::ios::app};
    if (!file) return fail(system_error("cannot open", path, errno));
    std::error_code error;
    fs::permissions(path, static_cast<fs::perms>(mode), error);
    if (error) return fail("cannot set the mode of " + path + ": " + error.message());

    file << bytes;
    file.close();
    if (!file) return fail(system_error("cannot write", path, errno));
    return {};
}

Result<void> rename_durably(const std::string& old_path, const std::string& new_path) {
    // If another program wrote the file, a power loss could leave the new name with an empty one.
    if (auto synced = sync_file(old_path); !synced) return synced;
    if (auto renamed = rename_unsynced(old_path, new_path); !renamed) return renamed;
    if (auto synced = sync_directory(parent_of(new_path)); !synced) return synced;
    if (parent_of(old_path) == parent_of(new_path)) return {};
    return sync_directory(parent_of(old_path));
}

Result<void> make_directory(const std::string& path, std::uint32_t mode) {
    if (exists(path).value_or(false)) return {};
    return make_directory_unsynced(path, mode).and_then([&] { return sync_entry(path); });
}

Result<void> set_mode(const std::string& path, std::uint32_t mode) {
    std::error_code error;
    fs::permissions(path, static_cast<fs::perms>(mode), error);
    if (error) return fail("cannot set the mode of " + path + ": " + error.message());
    return sync_file(real_place(path));
}

Result<void> make_symlink(const std::string& target, const std::string& link) {
    return make_symlink_unsynced(target, link).and_then([&] { return sync_entry(link); });
}

Result<void> make_symlink_unsynced(const std::string& target, const std::string& link) {
    std::error_code error;
    if (fs::is_directory(fs::path{parent_of(link)} / target, error))  // Windows has two kinds
        fs::create_directory_symlink(target, link, error);
    else
        fs::create_symlink(target, link, error);
    if (error) return fail("cannot create the symbolic link " + link + ": " + error.message());
    return {};
}

Result<bool> exists(const std::string& path) {
    std::error_code error;
    const auto kind = fs::symlink_status(path, error).type();
    if (kind == fs::file_type::not_found) return false;
    if (kind == fs::file_type::none) return fail("cannot look at " + path + ": " + error.message());
    return true;
}

bool is_link(const std::string& path) {
    std::error_code ignored;
    return fs::is_symlink(path, ignored);
}

Result<std::vector<std::string>> names_in(const std::string& path) {
    std::error_code error;
    std::vector<std::string> names;
    for (fs::directory_iterator entry{path, error}, end; !error && entry != end; entry.increment(error))
        names.push_back(entry->path().filename().string());
    if (error) return fail("cannot list " + path + ": " + error.message());
    std::sort(names.begin(), names.end());
    return names;
}

std::string real_place(const std::string& path) {
    constexpr int too_many_links = 40;
    std::error_code error;
    fs::path place = fs::path{parent_of(path)} / base_name(path);
    for (int i = 0; i < too_many_links && fs::is_symlink(place, error); ++i) {
        const auto target = fs::read_symlink(place, error);
        if (error) break;
        place = target.is_absolute() ? target : place.parent_path() / target;
        place = fs::path{parent_of(place.string())} / base_name(place.string());
    }
    const auto parent = fs::canonical(place.parent_path(), error);
    return ((error ? place.parent_path() : parent) / place.filename()).string();
}

bool is_absolute(const std::string& path) {
    return fs::path{path}.is_absolute();
}

std::string without_trailing_slash(const std::string& path) {
    const auto last = path.find_last_not_of(fs::path::preferred_separator == '/' ? "/" : "/\\");
    return path.substr(0, last == std::string::npos ? 1 : last + 1);
}

Result<void> make_directories(const std::string& path, std::uint32_t mode) {
    if (exists(path).value_or(false)) return {};
    if (auto made = make_directories(parent_of(path), 0755); !made) return made;
    return make_directory(path, mode);
}

std::string parent_of(const std::string& path) {
    const auto parent = fs::path{without_trailing_slash(path)}.parent_path().string();
    return parent.empty() ? "." : parent;
}

std::string base_name(const std::string& path) {
    return fs::path{without_trailing_slash(path)}.filename().string();
}

}  // namespace pgcm
