#include "server/data_directory/structure.hpp"

#include <fmt/format.h>

#include "os/files.hpp"

namespace pgcm::server {

std::string structural_damage(const std::string& data_dir) {
    const auto check = [&](const char* name, unsigned uses) {
        const auto why = refusal(data_dir + "/" + name, uses);
        return why ? fmt::format("{}/{}: {}", data_dir, name, why.message()) : "";
    };
    for (const auto* name : {"PG_VERSION", "global/pg_control", "global/pg_filenode.map"})
        if (auto damage = check(name, to_read); !damage.empty()) return damage;
    for (const auto* name :
         {"base", "pg_wal", "pg_xact", "pg_multixact/members", "pg_multixact/offsets", "pg_twophase", "pg_tblspc",
          "pg_replslot", "pg_logical/mappings", "pg_logical/snapshots", "pg_notify", "pg_subtrans"})
        if (auto damage = check(name, to_read | to_run); !damage.empty()) return damage;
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
