#include "os/files.hpp"

#include <fmt/format.h>
#include <pwd.h>
#include <sys/fsuid.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstring>

#include "os/linux/descriptor.hpp"
#include "os/ownership.hpp"
#include "os/reserve.hpp"
#include "os/sync.hpp"

namespace pgcm {
namespace {

std::error_code last_error() {
    return {errno, std::generic_category()};
}

Ownership ownership_of(const struct stat& facts) {
    return {facts.st_uid, facts.st_gid, facts.st_mode & 07777U};
}

// See AsOwner: what is made then belongs to that owner, whoever had it before.
bool acts_as_another() {
    return ::setfsuid(static_cast<uid_t>(-1)) != static_cast<int>(::geteuid());
}

Result<void> own(int file, const Ownership& ownership, const std::string& path) {
    struct stat now {};
    if (::fstat(file, &now) != 0) return fail(system_error("cannot look at", path, errno));
    const bool same = now.st_uid == ownership.user && now.st_gid == ownership.group;
    if (!same && !acts_as_another() && ::fchown(file, ownership.user, ownership.group) != 0)
        return fail(system_error("cannot set the owner of", path, errno));
    if (::fchmod(file, ownership.mode) != 0) return fail(system_error("cannot set the mode of", path, errno));
    return {};
}

// What a file at `path` should belong to: as it is now, or as was asked for, or as its directory.
Result<Ownership> ownership_for(const std::string& path, const std::optional<Ownership>& wanted,
                                std::uint32_t new_mode) {
    struct stat facts {};
    if (::stat(path.c_str(), &facts) == 0) return ownership_of(facts);
    if (errno != ENOENT) return fail(system_error("cannot look at", path, errno));
    if (wanted) return *wanted;
    if (::geteuid() != 0) return Ownership{::geteuid(), ::getegid(), new_mode};
    if (::stat(parent_of(path).c_str(), &facts) != 0) return fail(system_error("cannot write", path, errno));
    return Ownership{facts.st_uid, facts.st_gid, new_mode};
}

enum class Durably { no, yes };

Result<void> replace_file(const std::string& place, const std::string& text, const std::optional<Ownership>& ownership,
                          std::uint32_t new_mode, Durably durably) {
    const auto owner = ownership_for(place, ownership, new_mode);
    if (!owner) return fail(owner.error());
    const auto temporary = place + ".pgcm-tmp";
    ::unlink(temporary.c_str());
    Descriptor file{::open(temporary.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600)};
    if (!file) return fail(system_error("cannot write", temporary, errno));
    auto done = own(file.get(), *owner, temporary);
    if (done && !write_all(file.get(), text)) done = fail(system_error("cannot write", temporary, errno));
    if (done && durably == Durably::yes && ::fsync(file.get()) != 0)
        done = fail(system_error("cannot sync", temporary, errno));
    if (done && ::rename(temporary.c_str(), place.c_str()) != 0)
        done = fail(system_error("cannot replace", place, errno));
    if (!done) ::unlink(temporary.c_str());
    return done;
}

}  // namespace

AsOwner::AsOwner(const std::string& directory) {
    struct stat facts {};
    // A link to the directory may be another user's, too.
    const bool others = (::lstat(directory.c_str(), &facts) == 0 && facts.st_uid != 0) ||
                        (::stat(directory.c_str(), &facts) == 0 && facts.st_uid != 0);
    if (!others || ::geteuid() != 0 || acts_as_another()) return;
    groups_.resize(static_cast<std::size_t>(std::max(::getgroups(0, nullptr), 0)));
    if (::getgroups(static_cast<int>(groups_.size()), groups_.data()) < 0) groups_.clear();
    ::syscall(SYS_setgroups, 0, nullptr);  // glibc's would change all threads
    ::setfsgid(facts.st_gid);
    ::setfsuid(facts.st_uid);
    changed_ = true;
}

AsOwner::~AsOwner() {
    if (!changed_) return;
    ::setfsuid(0);
    ::setfsgid(::getegid());
    ::syscall(SYS_setgroups, groups_.size(), groups_.data());
}

std::expected<FileFacts, std::error_code> facts_of(const std::string& path, Links links) {
    struct stat facts {};
    const auto look = links == Links::followed ? ::stat : ::lstat;
    if (look(path.c_str(), &facts) != 0) return std::unexpected(last_error());
    const auto kind = S_ISREG(facts.st_mode)   ? FileKind::regular
                      : S_ISDIR(facts.st_mode) ? FileKind::directory
                      : S_ISCHR(facts.st_mode) ? FileKind::device
                                               : FileKind::other;
    return FileFacts{kind, ownership_of(facts), static_cast<std::uint64_t>(facts.st_size)};
}

std::string owner_name(const std::string& path) {
    const auto facts = facts_of(path);
    const auto* owner = facts ? ::getpwuid(facts->ownership.user) : nullptr;
    return owner != nullptr ? owner->pw_name : "";
}

std::error_code refusal(const std::string& path, unsigned uses) {
    static_assert(to_read == R_OK && to_write == W_OK && to_run == X_OK);
    return ::faccessat(AT_FDCWD, path.c_str(), static_cast<int>(uses), AT_EACCESS) == 0 ? std::error_code{}
                                                                                        : last_error();
}

std::expected<std::string, std::error_code> read_whole(const std::string& path, std::size_t most, Pipe pipe) {
    const int waits = pipe == Pipe::awaited ? 0 : O_NONBLOCK;
    const Descriptor file{::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOCTTY | waits)};
    auto text = file ? read_all(file.get(), most) : std::nullopt;
    if (!text) return std::unexpected(last_error());
    return *std::move(text);
}

Result<void> write_file(const std::string& path, const std::string& text, const std::optional<Ownership>& ownership,
                        std::uint32_t new_mode) {
    const AsOwner owner{parent_of(path)};
    const auto place = real_place(path);
    auto replaced = replace_file(place, text, ownership, new_mode, Durably::yes);
    if (!replaced && !write_from_reserve(place, text, new_mode)) return replaced;
    return sync_directory(parent_of(place));
}

Result<void> write_unsynced(const std::string& path, const std::string& text) {
    const AsOwner owner{parent_of(path)};
    auto replaced = replace_file(path, text, std::nullopt, 0600, Durably::no);
    if (!replaced && !write_from_reserve(path, text, 0600)) return replaced;
    return {};
}

bool rewrite_in_place(const std::string& path, const std::string& text) {
    const Descriptor file{::open(path.c_str(), O_WRONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)};
    struct stat facts {};
    if (!file || ::fstat(file.get(), &facts) != 0 || !S_ISREG(facts.st_mode) || facts.st_nlink != 1) return false;
    return write_all(file.get(), text) && ::ftruncate(file.get(), static_cast<off_t>(text.size())) == 0 &&
           ::fsync(file.get()) == 0;
}

void give_to_directory_owner(const std::string& directory, const std::vector<std::string>& names) {
    if (::geteuid() != 0) return;
    const Descriptor parent{::open(directory.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC)};
    struct stat owner {};
    if (!parent || ::fstat(parent.get(), &owner) != 0 || owner.st_uid == 0) return;

    for (const auto& name : names) {
        const Descriptor entry{::openat(parent.get(), name.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC)};
        struct stat facts {};
        if (!entry || ::fstat(entry.get(), &facts) != 0 || facts.st_uid != 0) continue;
        const bool plain_file = S_ISREG(facts.st_mode) && facts.st_nlink == 1;
        if (!plain_file && !S_ISDIR(facts.st_mode)) continue;
        // If this fails, opening the file reports the error.
        if (::fchownat(entry.get(), "", owner.st_uid, owner.st_gid, AT_EMPTY_PATH) != 0) return;
        (void)sync_file(directory + "/" + name);
    }
}

// Or is empty. A crash, or a disk that was full, may have cut the last line short.
static bool ends_in_a_line(int file) {
    const auto size = ::lseek(file, 0, SEEK_END);
    char last = '\n';
    return size <= 0 || ::pread(file, &last, 1, size - 1) != 1 || last == '\n';
}

Result<void> append_line_unsynced(const std::string& path, const std::string& line) {
    const AsOwner owner{parent_of(path)};
    const Descriptor file{::open(path.c_str(), O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0640)};
    if (!file) return fail(system_error("cannot open", path, errno));
    if (!write_all(file.get(), (ends_in_a_line(file.get()) ? "" : "\n") + line + "\n"))
        return fail(system_error("cannot write", path, errno));
    return {};
}

bool overwrite_unsynced(const std::string& path, const std::string& text) {
    const AsOwner owner{parent_of(path)};
    const Descriptor file{::open(path.c_str(), O_WRONLY | O_CLOEXEC | O_NOFOLLOW)};
    struct stat facts {};
    const auto size = static_cast<off_t>(text.size());
    if (!file || ::fstat(file.get(), &facts) != 0 || !S_ISREG(facts.st_mode)) return false;
    if (facts.st_nlink != 1 || facts.st_size != size) return false;
    return ::pwrite(file.get(), text.data(), text.size(), 0) == size;
}

Result<void> rename_unsynced(const std::string& old_path, const std::string& new_path) {
    if (::rename(old_path.c_str(), new_path.c_str()) != 0)
        return fail(system_error(fmt::format("cannot rename {} to", old_path), new_path, errno));
    return {};
}

Result<void> give_away(const std::string& directory, const Account& to) {
    const auto before = facts_of(directory, Links::themselves);
    if (!before || before->ownership.user != to.user || before->ownership.group != to.group) {
        if (::lchown(directory.c_str(), to.user, to.group) != 0)
            return fail(system_error("cannot give away", directory, errno));
        if (auto synced = sync_file(directory); !synced) return synced;
    }

    const auto parent = parent_of(directory);
    struct stat facts {};
    if (::stat(parent.c_str(), &facts) != 0) return fail(system_error("cannot look at", parent, errno));
    if ((facts.st_mode & S_IXOTH) != 0) return {};
    if (::chmod(parent.c_str(), (facts.st_mode & 07777U) | S_IXOTH) != 0)
        return fail(system_error("cannot open for the server's user:", parent, errno));
    return sync_directory(parent);
}

Result<void> make_directory_unsynced(const std::string& path, std::uint32_t mode) {
    if (::mkdir(path.c_str(), mode) != 0 && errno != EEXIST) return fail(system_error("cannot make", path, errno));
    return {};
}

Result<void> sync_directory(const std::string& path) {
    const Descriptor directory{::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (!directory) return fail(system_error("cannot open", path, errno));
    // Some file systems cannot sync a directory and say EINVAL; PostgreSQL lets that pass too.
    if (::fsync(directory.get()) != 0 && errno != EINVAL && errno != EBADF)
        return fail(system_error("cannot sync", path, errno));
    return {};
}

}  // namespace pgcm
