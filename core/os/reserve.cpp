#include "os/reserve.hpp"

#include <algorithm>
#include <filesystem>

#include "os/files.hpp"
#include "os/ownership.hpp"

namespace pgcm {
namespace {

constexpr std::size_t spare_count = 16;
constexpr std::size_t spare_bytes = std::size_t{32} * 1024;
constexpr std::uintmax_t least_free_bytes = std::uintmax_t{1024} * 1024;
// A new file uses up a spare, while a replacement returns one. So many are left for replacements.
constexpr std::size_t spares_for_replacements = 4;

std::vector<std::string> spare_names() {
    std::vector<std::string> names;
    names.reserve(spare_count);
    for (std::size_t number = 0; number < spare_count; ++number) names.push_back(std::to_string(number));
    return names;
}

// Size and path, smallest first, so that a spare of full size is only used when no recycled one is large enough.
std::vector<std::pair<std::uint64_t, std::string>> spares_by_size(const std::string& directory) {
    const auto prefix = directory + "/reserve/";
    std::vector<std::pair<std::uint64_t, std::string>> spares;
    for (const auto& name : spare_names()) {
        const auto facts = facts_of(prefix + name, Links::themselves);
        if (facts && facts->kind == FileKind::regular) spares.emplace_back(facts->size, prefix + name);
    }
    std::sort(spares.begin(), spares.end());
    return spares;
}

bool replace_with_spare(const std::string& path, const std::string& spare, const std::string& text,
                        std::uint32_t mode) {
    const auto temporary = path + ".pgcm-tmp";
    std::error_code error;
    std::filesystem::rename(spare, temporary, error);  // no other process can take it now
    if (error) return false;

    if (!rewrite_in_place(temporary, text)) {
        std::filesystem::rename(temporary, spare, error);
        return false;
    }
    std::filesystem::permissions(temporary, static_cast<std::filesystem::perms>(mode), error);

    // The link keeps the blocks of the old file. It must not become a spare while a crash could bring it back.
    const auto retired = spare + ".old";
    std::filesystem::remove(retired, error);
    std::filesystem::create_hard_link(path, retired, error);
    if (!rename_durably(temporary, path)) {
        std::filesystem::remove(retired, error);
        std::filesystem::rename(temporary, spare, error);
        return false;
    }
    std::filesystem::rename(retired, spare, error);
    return true;
}

}  // namespace

bool replenish_reserve(const std::string& directory) {
    const auto reserve = directory + "/reserve";
    const auto names = spare_names();
    // systemd changes the owner of everything in a state directory to the user of the unit.
    give_to_directory_owner(directory, {"reserve"});
    give_to_directory_owner(reserve, names);

    std::error_code error;
    const auto space = std::filesystem::space(directory, error);
    if (!error && space.capacity > 0 && space.available < least_free_bytes) return false;

    const AsOwner owner{directory};
    if (!make_directory(reserve)) return false;
    return std::ranges::all_of(names, [&](const std::string& name) {
        const auto path = reserve + "/" + name;
        const auto facts = facts_of(path, Links::themselves);
        if (facts && facts->size == spare_bytes) return true;
        return write_unsynced(path, std::string(spare_bytes, ' ')).has_value();
    });
}

bool write_from_reserve(const std::string& path, const std::string& text, std::uint32_t new_mode) {
    const auto spares = spares_by_size(parent_of(path));
    const auto old = facts_of(path);
    if (!old && spares.size() <= spares_for_replacements) return false;

    const auto mode = old ? old->ownership.mode : new_mode;
    return std::ranges::any_of(spares,
                               [&](const auto& spare) { return replace_with_spare(path, spare.second, text, mode); });
}

}  // namespace pgcm
