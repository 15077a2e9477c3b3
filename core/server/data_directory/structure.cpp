#include "server/data_directory/structure.hpp"

#include <fmt/format.h>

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

Result<void> recreate_scratch_directories(const std::string& data_dir) {
    for (const auto* name : {"/pg_notify", "/pg_serial", "/pg_snapshots", "/pg_stat", "/pg_subtrans", "/pg_dynshmem"}) {
        if (is_link(data_dir + name) || exists(data_dir + name).value_or(true)) continue;
        if (auto made = make_directory(data_dir + name); !made) return made;
    }
    return {};
}

}  // namespace pgcm::server
