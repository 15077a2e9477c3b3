#include "server/data_directory/recovery_settings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <set>

#include "os/files.hpp"
#include "postgres/timeline_history.hpp"
#include "server/data_directory/forked_segment.hpp"
#include "server/data_directory/wal_archive.hpp"
#include "server/data_directory/wal_files.hpp"
#include "server/restore_wrapper.hpp"

namespace pgcm::server {
namespace {

std::string history_path(const ServerFiles& place, Timeline timeline) {
    return fmt::format("{}/pg_wal/{:08X}.history", place.data_dir, timeline.value);
}

// The timeline on which its primary was last seen.
Timeline recorded_timeline(const ServerFiles& place) {
    const auto text = read_file(place.state_dir + "/timeline").value_or(std::nullopt).value_or("");
    const Timeline recorded{static_cast<std::uint32_t>(std::strtoul(text.c_str(), nullptr, 10))};
    return exists(history_path(place, recorded)).value_or(false) ? recorded : Timeline{};
}

// After a crash it may be newer than the control file's, which stays until a restartpoint or a page is written.
Timeline newest_timeline_with_wal(const ServerFiles& place) {
    Timeline newest;
    for (const auto& file : wal_files(place.data_dir).value_or(std::vector<WalFile>{}))
        if (file.is_segment()) newest = std::max(newest, file.timeline);
    return newest;
}

bool can_skip_archive(const ServerFiles& place) {
    constexpr int first_with_reload = 14;
    const bool has_posix_shell = place.data_dir.starts_with('/');
    return has_posix_shell && major_version(place.data_dir).value_or(0) >= first_with_reload;
}

// A standby asks the archive several times before it accepts connections, so it would not even vote. The agent resumes
// the command once the server streams.
Result<void> start_without_archive(const ServerFiles& place, const std::string& restore_command, WallTime expiry) {
    const auto auto_conf = read_file(place.data_dir + "/postgresql.auto.conf");
    if (!auto_conf) return fail(auto_conf.error());
    const bool in_auto_conf = parameter_in(auto_conf->value_or(""), "restore_command").has_value();
    auto wrapper = parse_wrapper(restore_command).value_or(RestoreWrapper{{}, restore_command, in_auto_conf, "0"});
    wrapper.restriction = Restriction::skipped;
    return set_parameters(place.data_dir, {{"restore_command", wrapper_text(wrapper, expiry)}});
}

enum class ArchivedHistory {
    same,
    other,    // another timeline has that number, as after a promotion on each side of a partition
    missing,  // or the call has failed, which looks the same
    timed_out,
};

// The server prefers the archive's files to its own, and replaces these.
ArchivedHistory compare_archived_history(const ServerFiles& place, const std::string& restore_command,
                                         Timeline timeline, milliseconds timeout) {
    using enum ArchivedHistory;
    const auto path = history_path(place, timeline);
    const auto own = read_file(path).value_or(std::nullopt);
    if (timeline <= Timeline{1} || !own) return same;

    const auto archived = read_from_archive(place, restore_command, base_name(path), timeout);
    if (!archived) return archived.error().code == ErrorCode::timeout ? timed_out : missing;
    return postgres::read_history(*archived) == postgres::read_history(*own) ? same : other;
}

struct TargetTimeline {
    std::string setting;
    bool skips_archive = false;
};

// The server's own call might get an answer, and with it a history that nobody has checked.
Result<TargetTimeline> target_after_timeout(const ServerFiles& place) {
    if (can_skip_archive(place)) return TargetTimeline{"latest", true};
    return fail(ErrorCode::refused,
                "restore_command does not answer, and a timeline history in the archive could hide commits",
                "repair the archive, raise timing.command_timeout, or take restore_command out of the configuration");
}

Result<TargetTimeline> choose_target_timeline(const ServerFiles& place, const std::string& restore_command,
                                              milliseconds command_timeout) {
    if (restore_command.empty()) return TargetTimeline{"latest"};
    // A server that cannot skip the archive would have to wait for it as well.
    const auto timeout = can_skip_archive(place) ? command_timeout / 6 : command_timeout;
    const auto control = read_control_data(place.bin_dir, place.data_dir);
    if (!control) return TargetTimeline{"latest"};
    const auto current = std::max(control->timeline, control->recovery_timeline).value_or(Timeline{1});
    const auto with_wal = std::max(current, newest_timeline_with_wal(place));
    const auto known = std::max(with_wal, recorded_timeline(place));
    // Unlike a number, "current" stays valid in backups that are taken after a promotion.
    const auto pinned = known == current ? "current" : to_string(known);

    bool skips_archive = false;
    for (const auto timeline : std::set{current, with_wal, known}) {
        const auto archived = compare_archived_history(place, restore_command, timeline, timeout);
        if (archived == ArchivedHistory::timed_out) return target_after_timeout(place);
        if (archived == ArchivedHistory::missing && with_wal > current) skips_archive = can_skip_archive(place);
        if (archived != ArchivedHistory::other) continue;

        if (can_skip_archive(place)) return TargetTimeline{pinned, true};
        if (with_wal == current) return TargetTimeline{"current"};
        // The server might not replay its WAL of the newer timeline, and would vote as if it had none.
        return fail(ErrorCode::refused,
                    fmt::format("the archive has another {}, which could hide commits of this standby",
                                base_name(history_path(place, timeline))),
                    "replace it there by the one in pg_wal, or take restore_command out of the configuration");
    }

    const auto next = history_path(place, Timeline{known.value + 1});
    if (!exists(next).value_or(false)) {
        const auto history = read_from_archive(place, restore_command, base_name(next), timeout);
        if (!history && history.error().code == ErrorCode::timeout) return target_after_timeout(place);
        if (!history) return TargetTimeline{"latest", skips_archive};
        // A standby asks a new primary for the history files of all timelines in between, foreign ones included.
        if (auto written = write_file(next, *history); !written) return fail(written.error());
    }
    return TargetTimeline{pinned, skips_archive};
}

Result<void> remove_targets_from_auto_conf(const std::string& data_dir) {
    const auto path = data_dir + "/postgresql.auto.conf";
    const auto text = read_file(path);
    if (!text) return fail(text.error());
    const auto contents = text->value_or("");

    std::vector<std::string> set;
    for (const auto* name : recovery_targets)
        if (!parameter_in(contents, name).value_or("").empty()) set.emplace_back(name);
    if (set.empty()) return {};
    return write_file(path, without_parameters(contents, set));
}

// The settings that would end the recovery, each with an empty value. Empty: the configuration cannot be read.
std::optional<Parameters> overrides_needed(const ServerFiles& place) {
    const std::string trigger = "promote_trigger_file";
    std::vector<std::string> names{recovery_targets.begin(), recovery_targets.end()};
    names.push_back(trigger);
    const auto settings = ask_server_binary(place, names);
    if (settings.empty()) return std::nullopt;

    Parameters overrides;
    for (const auto& [name, value] : settings) {
        if (value.empty()) continue;
        const auto as_file = (std::filesystem::path{place.data_dir} / value).string();
        if (name != trigger || exists(as_file).value_or(true)) overrides.emplace_back(name, "");
    }
    return overrides;
}

}  // namespace

Result<void> clear_recovery_targets(const ServerFiles& place) {
    if (auto removed = remove_targets_from_auto_conf(place.data_dir); !removed) return removed;

    if (const auto overrides = overrides_needed(place)) return set_parameters(place.data_dir, *overrides);

    // PostgreSQL rejects a configuration with two targets, even if the second is empty. It may also be out of reach.
    Parameters no_targets;
    for (const auto* name : recovery_targets) no_targets.emplace_back(name, "");
    if (auto cleared = set_parameters(place.data_dir, no_targets); !cleared) return cleared;
    return set_parameters(place.data_dir, overrides_needed(place).value_or(Parameters{}));
}

Result<void> prepare_recovery(const ServerFiles& place, milliseconds command_timeout, WallTime skip_archive_until) {
    const auto standby = exists(place.data_dir + "/standby.signal");
    if (!standby) return fail(standby.error());
    if (!*standby) return {};
    if (auto cleared = clear_recovery_targets(place); !cleared) return cleared;
    if (auto completed = complete_forked_segment(place.data_dir, place.bin_dir); !completed) return completed;

    const auto settings = configured_all(place, {"restore_command", "recovery_target_timeline"});
    const auto& restore_command = settings.at("restore_command");
    const auto target = choose_target_timeline(place, restore_command, command_timeout);
    if (!target) return fail(target.error());
    if (target->skips_archive)
        if (auto skipped = start_without_archive(place, restore_command, skip_archive_until); !skipped) return skipped;
    if (target->setting == settings.at("recovery_target_timeline")) return {};
    return set_parameters(place.data_dir, {{"recovery_target_timeline", target->setting}});
}

Result<void> record_timeline(const ServerFiles& place, Timeline timeline, const std::string& history) {
    const bool visible = exists(place.data_dir + "/pg_wal").value_or(false);
    if (!visible || configured(place, "restore_command").empty()) return {};
    if (!history.empty())
        if (auto written = write_file(history_path(place, timeline), history); !written) return written;
    return write_file(place.state_dir + "/timeline", to_string(timeline) + "\n");
}

}  // namespace pgcm::server
