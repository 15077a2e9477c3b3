#include "model/backup_window.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "model/agent_status.hpp"

namespace pgcm {
namespace {

constexpr std::string_view backup_window_key = "backup";

std::string epoch_text(const std::optional<WallTime>& time) {
    return time ? std::to_string(std::chrono::floor<std::chrono::seconds>(time->time_since_epoch()).count()) : "";
}

// Also removes the comma after it.
std::optional<WallTime> take_epoch(std::string_view& text) {
    const auto field = text.substr(0, text.find(','));
    text.remove_prefix(std::min(field.size() + 1, text.size()));

    std::uint32_t seconds = 0;
    const auto [end, error] = std::from_chars(field.data(), field.data() + field.size(), seconds);
    if (error != std::errc{} || end != field.data() + field.size()) return std::nullopt;
    return WallTime{std::chrono::seconds{seconds}};
}

}  // namespace

std::string to_string(const BackupWindow& window) {
    return fmt::format("{},{},{}", epoch_text(window.last_backup), epoch_text(window.from), epoch_text(window.until));
}

std::optional<BackupWindow> parse_backup_window(std::string_view text) {
    if (std::ranges::count(text, ',') != 2) return std::nullopt;
    return BackupWindow{take_epoch(text), take_epoch(text), take_epoch(text)};
}

std::string with_backup_window(std::string status_message, const BackupWindow& window) {
    return with_status_value(std::move(status_message), backup_window_key, to_string(window));
}

std::optional<BackupWindow> backup_window_of(const View& view) {
    for (const auto* primary : primaries(view, cluster_system(view)))
        for (const auto message : status_messages(primary->node, view))
            if (auto window = parse_backup_window(status_value(message, backup_window_key))) return window;
    return std::nullopt;
}

}  // namespace pgcm
