#include "output/backup_window.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "output/units.hpp"

namespace pgcm::output {

std::string words(const BackupWindow& window, WallTime now) {
    if (!window.last_backup) return "no backup yet, so nothing can be restored";
    const auto age =
        duration(std::chrono::floor<std::chrono::seconds>(std::max(now, *window.last_backup) - *window.last_backup));
    if (!window.from || !window.until) return fmt::format("last backup {} ago; the archive has a gap after it", age);
    return fmt::format("last backup {} ago; restorable from {} to {}", age, time(*window.from), time(*window.until));
}

nlohmann::ordered_json window_json(const BackupWindow& window, WallTime now) {
    using nlohmann::ordered_json;
    const auto moment = [](const std::optional<WallTime>& at) {
        return at ? ordered_json(format_time(*at)) : ordered_json();
    };
    return {{"last_backup", moment(window.last_backup)},
            {"age_ms", window.last_backup ? ordered_json(to_ms(now - *window.last_backup).count()) : ordered_json()},
            {"restorable_from", moment(window.from)},
            {"restorable_until", moment(window.until)}};
}

}  // namespace pgcm::output
