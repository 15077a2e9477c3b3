#include "backup/recovery_target.hpp"

#include <fmt/format.h>

#include "model/assert.hpp"
#include "output/units.hpp"

namespace pgcm::backup {
namespace {

using From = WalReader::From;

bool ends_transaction(const WalRecord& record) {
    return record.end_of_transaction().has_value();
}

std::string end_of_archive(const RestorePlan& plan, const WalRange& range, const std::string& end) {
    return fmt::format(
        "on timeline {} the archive {} {}", plan.target.timeline->value,
        range.missing.empty() ? "ends" : "lacks " + range.missing + ", and is whole only up to the point", end);
}

Error unreachable(const RestorePlan& plan, const WalRange& range, const std::string& end) {
    return {ErrorCode::refused,
            fmt::format("{} cannot be reached: {}", describe(plan.target), end_of_archive(plan, range, end)),
            fmt::format("choose an earlier target{}; --partial stops where the WAL ends",
                        range.missing.empty() ? "" : ", or one after the next backup")};
}

// Recovery stops at the first transaction that ends after the time. Bisects, because each segment is fetched whole.
Result<std::optional<WalRecord>> first_transaction_after(WallTime time, const WalRange& range, WalReader& reader) {
    const auto first = range.segments.begin();
    std::ptrdiff_t low = 0, high = std::ssize(range.segments);
    while (high - low > 1) {
        const auto middle = (low + high) / 2;
        const auto last = reader.find({first + low, first + middle}, From::last, "Transaction", ends_transaction);
        // A damaged segment matters only if the search below comes to it.
        const bool is_before = last && (!*last || (*last)->end_of_transaction() <= time);
        (is_before ? low : high) = middle;
    }
    // The record may begin in the previous segment.
    return reader.find({first + std::max<std::ptrdiff_t>(low - 1, 0), range.segments.end()}, From::first, "Transaction",
                       [&](const WalRecord& record) { return record.end_of_transaction() > time; });
}

// DROP DATABASE marks the database as invalid and deletes its files before it commits, so a recovery that stops just
// before that commit has lost the database. Stopping before such records keeps the same commits.
Result<void> stop_before_uncommitted_changes(RestorePlan& plan, const WalRange& range, WalReader& reader) {
    const auto stop = plan.reach.value();
    const auto kept =
        reader.find(range.between(plan.backup.end, stop), From::last, "Transaction",
                    [&](const WalRecord& record) { return record.lsn < stop && record.is_acknowledged(); });
    if (!kept) return fail(kept.error());

    const auto from = std::max(plan.backup.end, *kept ? (*kept)->lsn : Lsn{});
    const auto change = reader.find(range.between(from, stop), From::first, "", [&](const WalRecord& record) {
        return record.lsn >= from && record.lsn < stop && record.is_irreversible();
    });
    if (!change) return fail(change.error());
    if (*change) plan.reach = plan.target.lsn = (*change)->lsn;
    return {};
}

// A recovery that misses its target fails, so the last record becomes the target.
Result<void> stop_at_last_record(RestorePlan& plan, const WalRange& range, WalReader& reader, const std::string& end) {
    if (!plan.target.accepts_partial) return fail(unreachable(plan, range, end));
    const auto last = reader.find(range.segments, From::last, "", [](const WalRecord&) { return true; });
    if (!last) return fail(last.error());
    if (!*last || (*last)->lsn < plan.backup.end) return fail(unreachable(plan, range, end));

    plan.shortfall = unreachable(plan, range, end).what;
    plan.target.time.reset();
    plan.reach = plan.target.lsn = (*last)->lsn;
    return {};
}

Result<void> find_stop(RestorePlan& plan, const WalRange& range, WalReader& reader) {
    if (plan.target.lsn >= range.end) return stop_at_last_record(plan, range, reader, "at LSN " + to_string(range.end));
    plan.reach = plan.target.lsn;
    if (plan.reach) return {};

    const auto stop = first_transaction_after(plan.target.time.value(), range, reader);
    if (!stop) return fail(stop.error());
    if (*stop) {
        plan.reach = (*stop)->lsn;
        return {};
    }

    const auto last = reader.find(range.segments, From::last, "Transaction", ends_transaction);
    if (!last) return fail(last.error());
    return stop_at_last_record(plan, range, reader,
                               "at " + output::time(*last ? (*last)->end_of_transaction().value() : plan.backup.ended));
}

}  // namespace

Result<void> check_has_wal(const RestorePlan& plan, const WalRange& range) {
    const auto& target = plan.target;
    const bool stops_short = target.lsn >= range.end || (target.is_open_ended() && !range.missing.empty());
    if (range.end >= plan.backup.end && (!stops_short || target.accepts_partial)) return {};
    return fail(unreachable(plan, range, "at LSN " + to_string(range.end)));
}

Result<void> resolve_target(RestorePlan& plan, const WalRange& range, WalReader& reader) {
    if (auto has_wal = check_has_wal(plan, range); !has_wal) return has_wal;
    if (plan.target.is_open_ended()) {
        plan.reach = range.end;
        if (!range.missing.empty()) plan.shortfall = end_of_archive(plan, range, "at LSN " + to_string(range.end));
        return {};
    }

    if (auto found = find_stop(plan, range, reader); !found) return found;
    PGCM_ASSERT(plan.reach && plan.reach < range.end);
    return stop_before_uncommitted_changes(plan, range, reader);
}

Result<void> check_creates_no_tablespace(const RestorePlan& plan, const WalRange& range, WalReader& reader) {
    PGCM_ASSERT(plan.reach);
    const auto created = reader.find(range.between(plan.backup.start, *plan.reach), From::first, "Tablespace",
                                     [&](const WalRecord& record) {
                                         return record.description.starts_with("CREATE ") &&
                                                record.lsn >= plan.backup.start && record.lsn < *plan.reach;
                                     });
    if (!created) return fail(created.error());
    if (!*created) return {};
    return fail(
        ErrorCode::refused,
        fmt::format("recovery from the backup {} would create a tablespace at LSN {}, in a directory that is in use",
                    plan.backup.label, to_string((*created)->lsn)),
        "restore to that LSN or to a time after the next backup, or on a host without a server");
}

}  // namespace pgcm::backup
