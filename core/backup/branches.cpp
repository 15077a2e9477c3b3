#include "backup/branches.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "model/assert.hpp"
#include "output/units.hpp"
#include "postgres/timeline_history.hpp"

namespace pgcm::backup {
namespace {

class Branches {
  public:
    Branches(const ArchiveListing& listing, const Histories& histories) : listing_(listing), histories_(histories) {}

    std::string history(Timeline timeline) const {
        return histories_.contains(timeline) ? histories_.at(timeline) : "";
    }
    Lineage lineage(Timeline timeline) const { return {timeline, postgres::read_history(history(timeline))}; }

    std::optional<WallTime> last_archived_at(Timeline timeline) const {
        std::optional<WallTime> last;
        for (const auto& [name, time] : listing_.stored_at)
            if (is_segment(name) && timeline_of_wal_file(name) == timeline) last = std::max(last.value_or(time), time);
        return last;
    }

    // That one, and those that a `pgcm restore` has left on the way to it.
    std::vector<Lineage> accounted_lineages(Timeline chosen) const {
        std::vector<Lineage> found{lineage(chosen)};
        for (std::size_t index = 0; index < found.size(); ++index) {
            std::vector timelines{found[index].timeline};
            for (const auto& ancestor : found[index].history) timelines.push_back(ancestor.timeline);
            for (const auto timeline : timelines) {
                const auto left = left_by_restore(timeline);
                if (left && !std::ranges::contains(found, *left, &Lineage::timeline)) found.push_back(lineage(*left));
            }
        }
        return found;
    }

    // A primary that fails may still archive the segment in which its successor begins.
    bool ends_at_failover(const std::string& segment, const Lineage& lineage, std::uint64_t segment_bytes) const {
        for (std::size_t index = 0; index < lineage.history.size(); ++index) {
            const auto& fork = lineage.history[index];
            if (segment_name(fork.timeline, fork.end, segment_bytes) != segment) continue;
            const auto child =
                index + 1 < lineage.history.size() ? lineage.history[index + 1].timeline : lineage.timeline;
            const auto stored = listing_.time_of(segment);
            const bool is_promotion = history(child).ends_with("no recovery target specified\n");
            return is_promotion && stored && stored <= listing_.time_of(history_name(child));
        }
        return false;
    }

  private:
    // A restore of 0.2.0 does not say that it was in place. It archives the old timeline's last segment between the
    // departure and the new history file, which a trial on another host does not.
    std::optional<Timeline> left_by_restore(Timeline timeline) const {
        const auto departure = last_departure(history(timeline));
        if (!departure || !begins_with_restore(history(timeline))) return std::nullopt;
        if (departure->kind == Departure::Kind::new_cluster) return std::nullopt;
        if (departure->kind == Departure::Kind::in_place) return departure->left;

        const auto last = last_archived_at(departure->left);
        const WallTime left_at = std::chrono::floor<std::chrono::seconds>(departure->at);
        const bool has_ended_then = last >= left_at && last <= listing_.time_of(history_name(timeline));
        return has_ended_then ? std::optional{departure->left} : std::nullopt;
    }

    const ArchiveListing& listing_;
    const Histories& histories_;
};

}  // namespace

std::set<Timeline> rival_timelines(const ArchiveListing& listing, const Histories& histories, const Target& target,
                                   std::uint64_t segment_bytes) {
    PGCM_ASSERT(target.timeline && segment_bytes > 0);
    const Branches branches{listing, histories};
    const auto accounted = branches.accounted_lineages(*target.timeline);

    std::set<Timeline> rivals;
    for (const auto& name : listing.names) {
        const auto begin = segment_begin(name, segment_bytes);
        if (!begin || (target.lsn && *target.lsn <= *begin)) continue;
        const auto explains = [&](const Lineage& lineage) {
            return lineage.segment_at(*begin, segment_bytes) == name ||
                   branches.ends_at_failover(name, lineage, segment_bytes);
        };
        if (std::ranges::none_of(accounted, explains)) rivals.insert(timeline_of_wal_file(name).value());
    }

    // One that a restore began after the target has no commit of its own from before it.
    std::erase_if(rivals, [&](Timeline timeline) {
        const auto departure = last_departure(branches.history(timeline));
        return departure && target.time && *target.time < departure->at;
    });
    return rivals;
}

std::string describe_branch(const ArchiveListing& listing, const Histories& histories, Timeline timeline) {
    const Branches branches{listing, histories};
    const auto lineage = branches.lineage(timeline);
    auto text = lineage.history.empty()
                    ? "the first"
                    : fmt::format("left timeline {} at LSN {}", lineage.history.back().timeline.value,
                                  to_string(lineage.branch_point()));
    if (const auto departure = last_departure(branches.history(timeline)))
        text += "; restored at " + output::time(departure->at);
    if (const auto last = branches.last_archived_at(timeline)) text += "; last archived at " + output::time(*last);
    return fmt::format("timeline {} ({})", timeline.value, text);
}

}  // namespace pgcm::backup
