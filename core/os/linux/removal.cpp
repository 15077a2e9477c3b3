#include "os/removal.hpp"

#include <algorithm>
#include <filesystem>

#include "os/files.hpp"

namespace pgcm {

Paths running_data_directories() {
    Paths found;
    for (const auto& name : names_in("/proc").value_or(Paths{})) {
        std::error_code error;
        const auto process = std::filesystem::path{"/proc"} / name;
        const auto program = std::filesystem::read_symlink(process / "exe", error).filename().string();
        if (!program.starts_with("postgres") && !program.starts_with("postmaster")) continue;

        const auto directory = std::filesystem::read_symlink(process / "cwd", error).string();
        if (error || std::ranges::contains(found, directory)) continue;
        // In a container, the same path is another directory.
        const bool is_visible = std::filesystem::equivalent(process / "cwd", directory, error);
        if (is_visible && exists(directory + "/PG_VERSION").value_or(false)) found.push_back(directory);
    }
    return found;
}

}  // namespace pgcm
