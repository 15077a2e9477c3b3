#pragma once
// Files whose loss would hurt: written whole or not at all, and on disk before the call returns.
// That holds for every change of contents, name, owner or mode, except by the functions named "unsynced". A call that
// finds nothing to change syncs nothing.
// Everything here blocks; it is for the child that looks after the data directory, never for the loop.
#include <cstdint>
#include <optional>
#include <system_error>
#include <vector>

#include "model/error.hpp"
#include "os/host.hpp"

namespace pgcm {

// Owner and permissions.
struct Ownership {
    std::uint32_t user = 0, group = 0;
    std::uint32_t mode = 0600;
};

enum class FileKind { regular, directory, device, other };
struct FileFacts {
    FileKind kind = FileKind::other;
    Ownership ownership;
    std::uint64_t size = 0;
};
enum class Links { followed, themselves };
std::expected<FileFacts, std::error_code> facts_of(const std::string& path, Links links = Links::followed);
std::string owner_name(const std::string& path);  // empty: not known

// What a file is to be used for; to enter a directory is to run it.
enum Use : unsigned { to_run = 1, to_write = 2, to_read = 4 };
// Why whoever runs this may not use it so; no error: they may.
std::error_code refusal(const std::string& path, unsigned uses);

// While this exists, root's calling thread uses files as the owner of that directory: a symbolic link there leads to
// nothing that the owner could not write anyway, and new files belong to the owner. Does nothing for other users.
class AsOwner {
  public:
    explicit AsOwner(const std::string& directory);
    ~AsOwner();
    AsOwner(const AsOwner&) = delete;

  private:
    std::vector<std::uint32_t> groups_;
    bool changed_ = false;
};

// "what path: the system's words (ERRNO)".
Error system_error(const std::string& what, const std::string& path, int error);

// All that can be read, but little more than `most` bytes. A pipe in the place of a file may never end, and is waited
// for only where somebody has given it.
enum class Pipe { awaited, passed_over };
std::expected<std::string, std::error_code> read_whole(const std::string& path, std::size_t most, Pipe pipe);

// Empty: there is no such file. Error: anything else that keeps it from being read, or more than 16 MiB.
Result<std::optional<std::string>> read_file(const std::string& path);
// By way of a temporary file beside it: written, synced, renamed, the directory synced. A symbolic link stays one,
// what it points to is replaced. An existing file's owner and mode are kept; a new one gets those given, and where
// none are given the directory's owner (when we are root) and `new_mode`.
Result<void> write_file(const std::string& path, const std::string& text,
                        const std::optional<Ownership>& ownership = std::nullopt, std::uint32_t new_mode = 0600);
// Adds one line, on a new line where the last one was cut short.
Result<void> append_line(const std::string& path, const std::string& line);
// Syncs the file first, but not the files in a directory. Only a file takes the place of what is there.
Result<void> rename_durably(const std::string& old_path, const std::string& new_path);
// Also an empty directory. Not being there is fine.
Result<void> remove_file(const std::string& path);
Result<void> sync_directory(const std::string& path);
// Never follows a symbolic link. Not being there is fine.
Result<void> remove_tree(const std::string& path);
// Being there is fine.
Result<void> make_directory(const std::string& path, std::uint32_t mode = 0700);
// With those above it, which all users may enter.
Result<void> make_directories(const std::string& path, std::uint32_t mode = 0700);
// To another user, who must also get there through the directory above.
Result<void> give_away(const std::string& directory, const Account& to);
// Follows a symbolic link.
Result<void> set_mode(const std::string& path, std::uint32_t mode);
// `link` must not exist.
Result<void> make_symlink(const std::string& target, const std::string& link);

// For what a power loss may take, or what the caller syncs afterwards as a whole (sync.hpp).
Result<void> write_unsynced(const std::string& path, const std::string& text);
Result<void> append_line_unsynced(const std::string& path, const std::string& line);
// Adds the bytes to a file, which may be new, and gives it that mode.
Result<void> append_unsynced(const std::string& path, const std::string& bytes, std::uint32_t mode = 0600);
// Over the text of a file of our own that has just this size, which is no new file for the disk. False: there is none.
bool overwrite_unsynced(const std::string& path, const std::string& text);
Result<void> rename_unsynced(const std::string& old_path, const std::string& new_path);
Result<void> remove_file_unsynced(const std::string& path);
Result<void> make_directory_unsynced(const std::string& path, std::uint32_t mode = 0700);
Result<void> make_symlink_unsynced(const std::string& target, const std::string& link);

// False only when the system says that nothing is there; a doubt is an Error.
Result<bool> exists(const std::string& path);
bool is_link(const std::string& path);
// Names in a directory, without "." and "..", sorted.
Result<std::vector<std::string>> names_in(const std::string& path);

// The path with symbolic links followed, the last one too; the last component need not exist.
std::string real_place(const std::string& path);
bool is_absolute(const std::string& path);
// "/a/b/" -> "/a/b", "/a", and "b".
std::string without_trailing_slash(const std::string& path);
std::string parent_of(const std::string& path);
std::string base_name(const std::string& path);

}  // namespace pgcm
