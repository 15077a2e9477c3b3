#pragma once
// The backup window, for people and for scripts.
#include <nlohmann/json_fwd.hpp>

#include "model/backup_window.hpp"

namespace pgcm::output {

// "last backup 2 h 5 min ago; restorable from 2026-12-20 02:00:10 UTC to 2026-12-27 10:41:02 UTC".
std::string words(const BackupWindow& window, WallTime now);
nlohmann::ordered_json window_json(const BackupWindow& window, WallTime now);

}  // namespace pgcm::output
