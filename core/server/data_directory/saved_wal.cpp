#include "server/data_directory/saved_wal.hpp"

#include <fmt/format.h>

#include <filesystem>

#include "os/files.hpp"
#include "server/data_directory/wal_files.hpp"

namespace pgcm::server {
namespace {

bool is_expendable_copy(const std::string& path) {
    return base_name(path).starts_with("discarded-");
}

Result<void> check_space_for_wal(const std::string& wal, const std::vector<std::string>& names,
                                 const std::string& path) {
    constexpr std::uint64_t reserve = 64ULL << 20U;
    std::uint64_t needed = reserve;
    for (const auto& name : names) needed += pgcm::facts_of(wal + name).value_or(FileFacts{}).size;
    if (is_expendable_copy(path)) needed *= 2;  // the rewind needs space, too

    std::error_code error;
    const auto available = std::filesystem::space(parent_of(path), error).available;
    if (error || available >= needed) return {};
    return fail(fmt::format("could not save {} WAL files in {}: {} bytes are free, {} are needed", names.size(),
                            parent_of(path), available, needed),
                "free some space, or make that directory a symbolic link to another file system");
}

Result<void> copy_wal_files(const std::string& wal, const std::vector<std::string>& names, const std::string& to) {
    if (auto created = make_directory(to); !created) return created;
    for (const auto& name : names) {
        const auto contents = read_wal_file(wal + name);
        if (!contents) return fail(contents.error());
        if (auto written = write_file(to + "/" + name, *contents); !written) return written;
    }
    return {};
}

Result<void> remove_expendable_copies(const std::string& root) {
    for (const auto& name : names_in(root).value_or(std::vector<std::string>{}))
        if (is_expendable_copy(name))
            if (auto removed = remove_tree(root + "/" + name); !removed) return removed;
    return {};
}

Result<std::string> read_saved_wal_list(const std::string& state_dir) {
    const auto text = read_file(state_dir + "/saved-wal");
    if (!text) return fail(text.error());
    return text->value_or("");
}

}  // namespace

std::string saved_wal_root(const ServerFiles& place) {
    const auto beside = real_place(place.data_dir) + ".saved-wal";
    const bool usable = !refusal(beside, to_write) || !refusal(parent_of(beside), to_write | to_run);
    return usable ? beside : place.state_dir + "/saved-wal";
}

Result<void> save_wal_files(const ServerFiles& place, const std::vector<std::string>& names, const std::string& path) {
    const auto wal = place.data_dir + "/pg_wal/";
    const auto root = parent_of(path);
    const auto incomplete = root + "/incomplete";

    auto done = make_directory(root);
    if (done) done = sync_directory(parent_of(root));
    if (done) done = remove_tree(incomplete);
    if (done) done = check_space_for_wal(wal, names, path);
    if (done) done = copy_wal_files(wal, names, incomplete);
    if (done) return rename_durably(incomplete, path);

    [[maybe_unused]] const auto removed = remove_tree(incomplete);
    return done;
}

Result<bool> save_diverged_wal(const ServerFiles& place, const std::optional<TimelineSwitch>& fork,
                               const std::string& path) {
    // An earlier attempt may have been killed between its rename and the sync.
    if (exists(path).value_or(false)) return sync_directory(parent_of(path)).transform([] { return true; });
    const auto files = wal_files(place.data_dir);
    if (!files) return fail(files.error());

    std::vector<std::string> names;
    for (const auto& file : *files)
        if (!fork || !file.precedes(*fork)) names.push_back(file.name);
    if (names.empty()) return false;

    auto done = remove_expendable_copies(parent_of(path));
    if (done) done = save_wal_files(place, names, path);
    if (!done) return fail(done.error());
    return true;
}

Result<void> register_saved_wal(const std::string& state_dir, const std::string& line) {
    const auto list = read_saved_wal_list(state_dir);
    if (!list) return fail(list.error());
    if (list->contains(line + "\n")) return {};
    return write_file(state_dir + "/saved-wal", *list + line + "\n");
}

Result<bool> is_saved_wal_registered(const std::string& state_dir, const std::string& line) {
    const auto list = read_saved_wal_list(state_dir);
    if (!list) return fail(list.error());
    return list->contains(line + "\n");
}

}  // namespace pgcm::server
