#include "server/data_directory/own_files.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <sstream>

#include "os/file_transfer.hpp"
#include "os/files.hpp"
#include "os/tree.hpp"
#include "server/data_directory/included_files.hpp"
#include "server/data_directory/used_places.hpp"

namespace pgcm::server {
namespace {

enum class OwnKind : char { log = 'L', other = 'O' };
// By their paths relative to the data directory. None is below another.
using OwnFiles = std::map<std::string, OwnKind>;

constexpr std::uint64_t largest_configuration = std::uint64_t{1} << 20U;

// On the data directory's file system if possible, where a hard link replaces the copy.
std::string own_set(const ServerFiles& place) {
    const auto data_dir = real_place(place.data_dir);
    const bool fits_beside = !is_mount_point(data_dir) && !refusal(parent_of(data_dir), to_write | to_run);
    return fits_beside ? data_dir + ".pgcm-own" : place.state_dir + "/own-files";
}

// Of a name at the top of the data directory: the rejoin must be free to replace it.
bool belongs_to_rejoin(const std::string& name) {
    return is_postgres_directory(name) || is_postgres_file(name) || name == "lost+found";
}

class OwnFileSearch {
  public:
    explicit OwnFileSearch(const ServerFiles& place) : place_(place), data_dir_(resolved_path(place.data_dir)) {}

    OwnFiles run() {
        const auto logs = resolved_path(log_directory(place_));
        add(logs, OwnKind::log);
        for (const auto& name : names_in(data_dir_).value_or(Paths{})) {
            const bool is_structured_log = logs == data_dir_ && (name.ends_with(".csv") || name.ends_with(".json"));
            if (name.ends_with(".log") || name == "logfile" || is_structured_log)
                add(data_dir_ + "/" + name, OwnKind::log);
            else if (!belongs_to_rejoin(name))
                visit(data_dir_ + "/" + name);
        }
        for (const auto& file : configured_files(place_))
            if (const auto path = resolved_path(file); !is_saved_anyway(path)) add(path, OwnKind::other);

        if (!has_whole_configuration()) return found_;
        for (const auto& path : included_files(place_)) {
            if (path == data_dir_ || !is_within(path, data_dir_) || !can_be_moved(path)) continue;
            if (!exists(path).value_or(true))
                add_place(path, OwnKind::other);
            else if (!is_saved_anyway(path))
                add(path, OwnKind::other);
        }
        return found_;
    }

  private:
    bool is_saved_anyway(const std::string& path) const {
        return parent_of(path) == data_dir_ && is_configuration(base_name(path));
    }

    // Before its first clone, and after an interrupted one, a node has only some of the primary's included files.
    // pg_basebackup sends backup_label first, and pg_control last.
    bool has_whole_configuration() const {
        const auto has = [this](const char* name) { return exists(data_dir_ + "/" + name).value_or(false); };
        return has("global/pg_control") || (has("PG_VERSION") && !has("backup_label"));
    }

    // Nothing in another user's directory can be moved.
    bool is_foreign_directory(const std::string& path) const {
        const auto facts = pgcm::facts_of(path, Links::themselves);
        return facts && facts->kind == FileKind::directory && owner_name(path) != owner_name(data_dir_);
    }

    // With all below it.
    bool can_be_moved(const std::string& path) const {
        const auto check = [this](const TreeEntry& entry) -> Result<void> {
            if (is_link(entry.path) || (!is_foreign_directory(entry.path) && !refusal(entry.path, to_read))) return {};
            return fail("cannot move " + entry.path);
        };
        return !is_foreign_directory(parent_of(path)) && walk_tree(path, {.visit = check});
    }

    void visit(const std::string& path) {
        const auto facts = pgcm::facts_of(path, Links::themselves);
        if (!facts) return;
        if (is_link(path)) {
            add(path, OwnKind::other);
            return add(resolved_path(path), OwnKind::other);
        }

        const bool is_directory = facts->kind == FileKind::directory;
        if (is_foreign_directory(path)) return;
        if (refusal(path, to_write)) return add(path, OwnKind::other);
        if (is_directory && !found_.contains(relative(path)))
            for (const auto& name : names_in(path).value_or(Paths{})) visit(fmt::format("{}/{}", path, name));
    }

    void add(const std::string& path, OwnKind kind) {
        if (is_link(path) || !refusal(path, to_read)) add_place(path, kind);
    }

    // If nothing is there, the node will not have the source's file of that name either.
    void add_place(const std::string& path, OwnKind kind) {
        if (path == data_dir_ || !is_within(path, data_dir_)) return;
        const auto name = relative(path);
        if (belongs_to_rejoin(std::filesystem::path{name}.begin()->string())) return;
        if (std::ranges::any_of(found_, [&](const auto& own) { return is_within(name, own.first); })) return;

        std::erase_if(found_, [&](const auto& own) { return is_within(own.first, name); });
        found_[name] = kind;
    }

    std::string relative(const std::string& path) const { return path.substr(data_dir_.size() + 1); }

    const ServerFiles& place_;
    const std::string data_dir_;
    OwnFiles found_;
};

// The state directory must not fill up: the agent writes its lease there.
bool has_space_for(std::uint64_t bytes, const std::string& directory) {
    std::error_code error;
    const auto space = std::filesystem::space(directory, error);
    return !error && space.available > bytes + std::min<std::uint64_t>(space.capacity / 10, std::uint64_t{1} << 30U);
}

Result<void> link_or_copy(const std::string& from, const std::string& to, const FileFacts& facts, OwnKind kind) {
    if (transfer_file_unsynced(from, to, FileTransfer::link)) return {};  // the callers sync the directory

    if (kind == OwnKind::other && facts.size <= largest_configuration) {
        // PostgreSQL accepts a key that its group may read only if root owns it.
        const bool keeps_owner = owner_name(from) == owner_name(parent_of(to));
        const auto text = read_file(from);
        if (!text) return fail(text.error());
        return write_file(to, text->value_or(""), std::nullopt, keeps_owner ? facts.ownership.mode : 0400U);
    }

    if (!has_space_for(facts.size, parent_of(to)))
        return fail(fmt::format("not enough disk space to copy {} to {}", from, to));
    return copy_durably(from, to);
}

Result<void> duplicate(const std::string& from, const std::string& to, OwnKind kind) {
    const auto is_wanted = [](const TreeEntry& entry) { return base_name(entry.path) != "lost+found"; };
    const auto copy = [&](const TreeEntry& entry) -> Result<void> {
        if (is_link(entry.path)) {
            std::error_code error;
            const auto target = std::filesystem::read_symlink(entry.path, error);
            if (error) return fail(system_error("cannot read the symbolic link", entry.path, error.value()));
            return make_symlink(target.string(), to + entry.below);
        }
        if (entry.facts.kind == FileKind::directory) return make_directory(to + entry.below);
        if (entry.facts.kind != FileKind::regular) return {};
        const auto copied = link_or_copy(entry.path, to + entry.below, entry.facts, kind);
        return kind == OwnKind::log ? Result<void>{} : copied;  // a log is not worth a failed rejoin
    };
    const auto complete = [&](const TreeEntry& directory) {
        (void)set_mode(to + directory.below, directory.facts.ownership.mode);
        return sync_directory(to + directory.below);
    };
    return walk_tree(from, {.includes = is_wanted, .visit = copy, .leave = complete, .last_names_first = true});
}

// The log directory may be a mount point.
Result<void> clear_place(const std::string& path) {
    if (is_link(path) || !is_mount_point(path)) return remove_tree(path);
    return empty_directory(path, {path + "/lost+found"}).transform([](const Paths&) {});
}

Result<void> transfer(const OwnFiles& files, const std::string& from, const std::string& to) {
    for (const auto& [name, kind] : files) {
        const auto target = fmt::format("{}/{}", to, name);
        auto done = make_directories(parent_of(target));
        if (done) done = clear_place(target);
        if (done) done = duplicate(fmt::format("{}/{}", from, name), target, kind);
        if (done) done = sync_directory(parent_of(target));
        if (!done) return done;
    }
    return {};
}

// The list has the kind, the path and a zero byte for each entry. It is written last, and completes the set.
Result<void> write_own_set(const OwnFiles& files, const ServerFiles& place) {
    std::string list;
    for (const auto& [name, kind] : files) list += static_cast<char>(kind) + name + '\0';

    const auto set = own_set(place);
    auto done = remove_tree(set);
    if (done) done = make_directory(set);
    if (done) done = transfer(files, place.data_dir, set + "/files");
    return done.and_then([&] { return write_file(set + "/list", list); });
}

// Empty: there is no complete set.
Result<OwnFiles> read_own_set(const ServerFiles& place) {
    return read_file(own_set(place) + "/list").transform([](const std::optional<std::string>& list) {
        OwnFiles files;
        std::istringstream entries{list.value_or("")};
        for (std::string entry; std::getline(entries, entry, '\0');)
            if (entry.size() > 1) files[entry.substr(1)] = static_cast<OwnKind>(entry.front());
        return files;
    });
}

// The text of a small file, or of the .conf files in a directory, by path.
void read_configuration(const std::string& path, std::map<std::string, std::string>& texts) {
    const auto facts = pgcm::facts_of(path);
    if (!facts) return;
    if (facts->kind == FileKind::regular && facts->size <= largest_configuration)
        texts[path] = read_file(path).value_or("").value_or("");
    if (facts->kind != FileKind::directory) return;

    texts[path + "/"] = "";
    for (const auto& name : names_in(path).value_or(Paths{}))
        if (name.ends_with(".conf")) read_configuration(fmt::format("{}/{}", path, name), texts);
}

// pg_rewind reports a file that it still cannot write.
Result<void> make_writable(const TreeEntry& entry) {
    if (const auto mode = entry.facts.ownership.mode; (mode & 0200U) == 0 && !is_link(entry.path))
        (void)set_mode(entry.path, mode | 0200U);
    return {};
}

Paths data_roots(const std::string& data_dir) {
    auto roots = tablespace_links(data_dir);
    roots.insert(roots.end(), {data_dir + "/pg_wal", data_dir});
    return roots;
}

}  // namespace

Result<void> set_own_files_aside(const ServerFiles& place) {
    auto files = read_own_set(place);
    if (!files) return fail(files.error());
    if (files->empty()) {
        files = OwnFileSearch{place}.run();
        if (!files->empty())
            if (auto written = write_own_set(*files, place); !written) return written;
    }

    std::map<std::string, std::string> stand_ins;
    const auto data_dir = resolved_path(place.data_dir);
    const auto included = included_files(place);
    for (const auto& [name, kind] : *files) {
        if (kind != OwnKind::other) continue;
        const auto own = fmt::format("{}/{}", data_dir, name);
        read_configuration(own, stand_ins);
        for (const auto& path : included)
            if (is_within(path, own)) read_configuration(path, stand_ins);
    }
    for (const auto& [name, kind] : *files)
        if (auto cleared = clear_place(place.data_dir + "/" + name); !cleared) return cleared;
    for (const auto& [path, text] : stand_ins) {
        const bool is_directory = path.ends_with('/');
        auto made = make_directories(is_directory ? without_trailing_slash(path) : parent_of(path));
        if (made && !is_directory) made = write_file(path, text);
        if (!made) return made;
    }

    remove_empty_lost_and_found(place.data_dir);
    for (const auto& root : data_roots(place.data_dir)) (void)walk_tree(resolved_path(root), {.visit = make_writable});
    return {};
}

Result<void> restore_own_files(const ServerFiles& place) {
    return read_own_set(place).and_then(
        [&](const OwnFiles& files) { return transfer(files, own_set(place) + "/files", place.data_dir); });
}

Result<void> adopt_own_files(const ServerFiles& place, const std::string& directory) {
    const auto marked = is_marked_rewinding(place);
    if (!marked) return fail(marked.error());
    const auto saved = *marked ? read_own_set(place) : OwnFiles{};
    if (!saved) return fail(saved.error());
    if (!saved->empty()) return transfer(*saved, own_set(place) + "/files", directory);
    return transfer(OwnFileSearch{place}.run(), place.data_dir, directory);
}

Result<void> discard_own_files(const ServerFiles& place) {
    return remove_file(own_set(place) + "/list").and_then([&] { return remove_tree(own_set(place)); });
}

void remove_empty_lost_and_found(const std::string& data_dir) {
    for (const auto& root : data_roots(data_dir)) {
        const auto path = root + "/lost+found";
        const auto facts = pgcm::facts_of(path, Links::themselves);
        if (facts && facts->kind == FileKind::directory) (void)remove_file(path);  // fails unless it is empty
    }
}

}  // namespace pgcm::server
