#include "os/removal.hpp"

#include <algorithm>
#include <filesystem>
#include <set>

#include "os/files.hpp"
#include "os/sync.hpp"

namespace pgcm {
namespace {

class TreeRemoval {
  public:
    explicit TreeRemoval(const Paths& in_use) {
        for (const auto& point : mount_points()) mounts_.emplace(point);
        for (const auto& path : in_use) {
            std::error_code ignored;
            if (!path.empty()) used_.insert(follow({}, std::filesystem::absolute(path, ignored)));
        }
    }

    // Syncs the remaining directories that have lost an entry, and returns what was kept.
    Result<Paths> finish() const {
        for (const auto& directory : changed_)
            if (auto synced = sync_file(directory.string()); !synced) return fail(synced.error());
        return kept_;
    }

    Result<void> remove(const std::filesystem::path& path) {
        std::error_code error;
        const auto type = std::filesystem::symlink_status(path, error).type();
        if (type == std::filesystem::file_type::not_found) return {};
        if (error) return failure(path, error);
        if (mounts_.contains(path) || used_.contains(path)) return keep(path);

        const auto kept_before = kept_.size();
        if (type == std::filesystem::file_type::directory)
            if (auto emptied = remove_contents(path); !emptied) return emptied;
        if (kept_.size() > kept_before || on_the_way_.contains(path)) return {};

        std::filesystem::remove(path, error);
        if (error) return failure(path, error);
        changed_.erase(path);
        changed_.insert(path.parent_path());
        return {};
    }

    Result<void> remove_contents(const std::filesystem::path& directory) {
        // A bind mount gives a used directory a second name.
        std::error_code ignored;
        const auto is_same = [&](const auto& used) { return std::filesystem::equivalent(used, directory, ignored); };
        if (std::ranges::any_of(used_, is_same)) return keep(directory);

        const AsOwner owner{directory.string()};
        if (refusal(directory.string(), to_read | to_write | to_run))
            std::filesystem::permissions(directory, std::filesystem::perms::owner_all,
                                         std::filesystem::perm_options::add, ignored);
        const auto names = names_in(directory.string());
        if (!names) return fail(names.error());
        for (const auto& name : *names)
            if (auto removed = remove(directory / name); !removed) return removed;
        return {};
    }

  private:
    static Result<void> failure(const std::filesystem::path& path, const std::error_code& error) {
        return fail("cannot remove " + path.string() + ": " + error.message());
    }

    Result<void> keep(const std::filesystem::path& path) {
        kept_.push_back(path.string());
        return {};
    }

    // Resolves `path` from the directory `at`, and records each directory and link that it passes.
    std::filesystem::path follow(std::filesystem::path at, const std::filesystem::path& path, int links_left = 8) {
        if (path.is_absolute()) at = path.root_path();
        for (const auto& name : path.relative_path()) {
            if (name.empty() || name == ".") continue;
            at = name == ".." ? at.parent_path() : at / name;

            std::error_code no_link;
            const auto target = std::filesystem::read_symlink(at, no_link);
            on_the_way_.insert(at);
            if (!no_link)
                at = links_left > 0 ? follow(at.parent_path(), target, links_left - 1)
                                    : std::filesystem::path{resolved_path(at.string())};
        }
        return at;
    }

    std::set<std::filesystem::path> mounts_, used_, on_the_way_, changed_;
    Paths kept_;
};

}  // namespace

Result<Paths> remove_unused(const std::string& path, const Paths& in_use) {
    const auto name = base_name(path);
    if (name.empty() || name == "." || name == "..") return fail("cannot remove \"" + path + "\": it has no name");

    TreeRemoval removal{in_use};
    return removal.remove(std::filesystem::path{resolved_path(parent_of(path))} / name).and_then([&] {
        return removal.finish();
    });
}

Result<Paths> empty_directory(const std::string& directory, const Paths& in_use) {
    const auto place = resolved_path(directory);
    TreeRemoval removal{in_use};
    return removal.remove_contents(place).and_then([&] { return sync_directory(place); }).and_then([&] {
        return removal.finish();
    });
}

Result<void> remove_tree(const std::string& path) {
    const auto kept = remove_unused(path, {});
    if (!kept) return fail(kept.error());
    if (kept->empty()) return {};
    return fail(ErrorCode::refused, "cannot remove " + path + ": " + kept->front() + " is a mount point", "unmount it");
}

std::string resolved_path(const std::string& path) {
    std::error_code error;
    const auto place = std::filesystem::weakly_canonical(std::filesystem::absolute(real_place(path), error), error);
    return without_trailing_slash(error ? real_place(path) : place.string());
}

bool is_within(const std::string& path, const std::string& directory) {
    const std::filesystem::path inner{path}, outer{without_trailing_slash(directory)};
    return !outer.empty() && std::mismatch(outer.begin(), outer.end(), inner.begin(), inner.end()).first == outer.end();
}

bool is_mount_point(const std::string& path) {
    return std::ranges::contains(mount_points(), resolved_path(path));
}

}  // namespace pgcm
