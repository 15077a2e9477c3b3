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
    std::string archive{};  // where the repository has its WAL

    bool is_full() const { return type == "full"; }
};
using Backups = std::vector<Backup>;  // oldest first

// At most one of time, lsn and point. With none, it is the end of the archive.
struct Target {
    std::optional<WallTime> time;
    std::optional<Lsn> lsn;
    std::string point;
    std::optional<Timeline> timeline;
};
std::string describe(const Target& target);

// A restore appends this to the last line of its timeline's history file, which descendants inherit. So the archive
// shows which timeline the clients used at any time.
struct Departure {
    WallTime at;
    Timeline left;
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
    std::string missing;  // that one, if the archive has later WAL of the lineage
};
WalRange contiguous_wal(const std::set<std::string>& archived, const Lineage& lineage, Lsn from,
                        std::uint64_t segment_bytes);

void to_json(nlohmann::json& json, const Backup& backup);
void from_json(const nlohmann::json& json, Backup& backup);
void to_json(nlohmann::json& json, const Target& target);
void from_json(const nlohmann::json& json, Target& target);

}  // namespace pgcm::backup
