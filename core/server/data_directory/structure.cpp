#include "server/data_directory/structure.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "os/files.hpp"
#include "server/data_directory/control_data.hpp"

namespace pgcm::server {

std::string structural_damage(const std::string& data_dir) {
    const auto check = [&](const char* name, unsigned uses) {
        auto why = refusal(data_dir + "/" + name, uses);
        if (why == std::errc::read_only_file_system) why.clear();  // it may be so only in the agent's sandbox
        return why ? fmt::format("{}/{}: {}", data_dir, name, why.message()) : "";
    };
    for (const auto* name : {"PG_VERSION", "global/pg_filenode.map"})
        if (auto damage = check(name, to_read); !damage.empty()) return damage;
    if (!major_version(data_dir)) return data_dir + "/PG_VERSION names no version";
    if (auto damage = check("global/pg_control", to_read | to_write); !damage.empty()) return damage;
    // ALTER SYSTEM opens the old file for writing before it replaces it.
    if (exists(data_dir + "/postgresql.auto.conf").value_or(false))
        if (auto damage = check("postgresql.auto.conf", to_read | to_write); !damage.empty()) return damage;
    for (const auto* name : {"", "base", "global", "pg_wal", "pg_logical", "pg_xact", "pg_multixact/members",
                             "pg_multixact/offsets", "pg_twophase", "pg_tblspc", "pg_replslot", "pg_logical/mappings",
                             "pg_logical/snapshots", "pg_notify", "pg_subtrans"})
        if (auto damage = check(name, to_read | to_write | to_run); !damage.empty()) return damage;
    return "";
}

std::string transaction_status_damage(const std::string& data_dir) {
    constexpr std::size_t most_segments = 16;
    constexpr std::uintmax_t smallest_page = 1024;
    for (const std::string_view name : {"pg_xact", "pg_multixact/offsets", "pg_multixact/members"}) {
        const auto directory = fmt::format("{}/{}", data_dir, name);
        auto segments = names_in(directory);
        if (!segments) continue;
        std::erase_if(*segments, [](const std::string& file) {
            return file.find_first_not_of("0123456789ABCDEF") != std::string::npos;
        });
        if (segments->empty() && name == "pg_xact") return directory + " is empty";

        std::ranges::sort(*segments, std::greater{});
        segments->resize(std::min(segments->size(), most_segments));
        for (const auto& segment : *segments) {
            const auto path = fmt::format("{}/{}", directory, segment);
            std::error_code removed;
            const auto size = std::filesystem::file_size(path, removed);
            if (removed) continue;
            if (size == 0 || size % smallest_page != 0) return path + " is truncated";
            if (refusal(path, to_read | to_write) == std::errc::permission_denied) return path + ": Permission denied";
        }
    }
    return "";
}

Result<void> recreate_scratch_directories(const std::string& data_dir) {
    for (const auto* name : {"/pg_notify", "/pg_serial", "/pg_snapshots", "/pg_stat", "/pg_subtrans", "/pg_dynshmem"}) {
        if (is_link(data_dir + name) || exists(data_dir + name).value_or(true)) continue;
        if (auto made = make_directory(data_dir + name); !made) return made;
    }
    return {};
}

}  // namespace pgcm::server
