#pragma once
// What a repository has, and which of it a restore needs. No clock, socket or file.
#include <functional>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <set>

#include "model/error.hpp"
#include "model/time.hpp"
#include "model/wal_names.hpp"

namespace pgcm::backup {

using Tablespaces = std::map<std::string, std::string>;  // the location, by oid

struct Backup {
    std::string label, type;
    std::uint64_t system_identifier = 0;
    int version = 0;
    Timeline timeline;
    Lsn start, end;
    WallTime ended;  // not before the real end
    std::uint64_t bytes = 0;
    std::string archive{};            // where the repository has its WAL
    bool is_damaged = false;          // it has pages with wrong checksums
    std::uint64_t segment_bytes = 0;  // 0: not known before it is restored

    bool is_full() const { return type == "full"; }
};
using Backups = std::vector<Backup>;  // oldest first
std::string describe_damage(const Backup& backup);

// The segments and history files of one system.
struct ArchiveListing {
    std::set<std::string> names;
    std::map<std::string, WallTime> stored_at{};  // in whole seconds, where the repository knows it

    std::optional<WallTime> time_of(const std::string& name) const;
    std::set<Timeline> timelines() const;
};
bool is_segment(std::string_view name);

// At most one of time, lsn and point. With none, it is the end of the archive.
struct Target {
    std::optional<WallTime> time;
    std::optional<Lsn> lsn;
    std::string point;
    std::optional<Timeline> timeline;
    bool accepts_partial = false;  // a result that stops short of it

    bool is_open_ended() const { return !time && !lsn; }
};
std::string describe(const Target& target);

// A restore appends this to the last line of its timeline's history file, which descendants inherit. So the archive
// shows which timeline the clients used at any time.
struct Departure {
    enum class Kind { unknown, in_place, new_cluster };  // 0.2.0 did not write it

    WallTime at;
    Timeline left;
    Kind kind = Kind::unknown;
    bool operator==(const Departure&) const = default;
};
std::string with_departure(std::string history, const Departure& departure);
// The latest one in a history file.
std::optional<Departure> last_departure(const std::string& history);
bool begins_with_restore(const std::string& history);

// Returns the history file of a timeline; an empty one for the first.
using ReadHistory = std::function<Result<std::string>(Timeline)>;
// The timelines that were in use before each restore, the latest first. With `time`, only back to the one that was in
// use then. The first is `current`.
Result<std::vector<Timeline>> timelines_in_use(Timeline current, const std::optional<WallTime>& time,
                                               const ReadHistory& read);

Backups backups_of(Backups backups, std::uint64_t system_identifier);
Backups backups_on(Backups backups, const Lineage& lineage);
// The newest one that ended before the target. Error: refused, with the window.
Result<Backup> choose_backup(const Backups& usable, const Target& target);

// The segments that recovery reads from a position on, up to the first that the archive lacks.
struct WalRange {
    std::vector<std::string> segments;
    Lsn end;
    std::string missing;  // that one, if the lineage is known to go on
    std::uint64_t segment_bytes = 0;

    // Those that have a position of this interval.
    std::vector<std::string> between(Lsn first, Lsn last) const;
};
// `last_archived` is the file that the primary has archived last by its own account, or empty.
WalRange contiguous_wal(const std::set<std::string>& archived, const Lineage& lineage, Lsn from,
                        std::uint64_t segment_bytes, const std::string& last_archived = {});

// As choose_backup(), but an older one where that avoids damaged pages, or lets a partial restore begin.
Result<Backup> choose_sound_backup(Backups usable, const Target& target, const std::set<std::string>& archived,
                                   const Lineage& lineage);

void to_json(nlohmann::json& json, const Backup& backup);
void from_json(const nlohmann::json& json, Backup& backup);
void to_json(nlohmann::json& json, const Target& target);
void from_json(const nlohmann::json& json, Target& target);

}  // namespace pgcm::backup
