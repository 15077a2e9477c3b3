#include "backup/plan.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <thread>

#include "backup/wal_reader.hpp"
#include "node/cipher.hpp"
#include "node/local_node.hpp"
#include "os/clock.hpp"
#include "output/units.hpp"
#include "postgres/timeline_history.hpp"

namespace pgcm::backup {
namespace {

// The backups and the WAL of one system.
class Archive {
  public:
    Archive(Repository& repository, Backups backups, std::set<std::string> files)
        : repository_(repository), backups_(std::move(backups)), files_(std::move(files)) {}

    static Result<Archive> of(Repository& repository, const std::optional<std::uint64_t>& system_identifier) {
        const auto all = repository.backups();
        if (!all) return fail(all.error());
        const auto ours =
            all->empty() ? *all : backups_of(*all, system_identifier.value_or(all->back().system_identifier));
        if (ours.empty())
            return fail(ErrorCode::refused, "the repository has no backup of this cluster", "pgcm backup now");
        return repository.wal_files(ours.back()).map([&](const auto& files) {
            return Archive{repository, ours, files};
        });
    }

    const Backups& backups() const { return backups_; }
    const std::set<std::string>& files() const { return files_; }

    Result<Lineage> lineage(Timeline timeline) const {
        return history(timeline).map([&](const std::string& text) {
            return Lineage{timeline, postgres::read_history(text)};
        });
    }

    // The one for the target is the last.
    Result<std::vector<Timeline>> timelines(Timeline current, const Target& target) const {
        if (target.timeline) return std::vector{*target.timeline};
        if (!target.time && target.point.empty()) return std::vector{current};
        return timelines_in_use(current, target.time, [this](Timeline timeline) { return history(timeline); });
    }

    // `target` has a timeline.
    Result<RestorePlan> plan(const Target& target, Timeline newest) const {
        const auto backup = lineage(*target.timeline).and_then([&](const Lineage& found) {
            return choose_backup(backups_on(backups_, found), target);
        });
        if (!backup) return fail(backup.error());
        return repository_.tablespaces(*backup).map([&](const Tablespaces& found) {
            return RestorePlan{*backup, target, found, newest};
        });
    }

  private:
    Result<std::string> history(Timeline timeline) const {
        return history_or_none(repository_, backups_.back(), timeline);
    }

    Repository& repository_;
    Backups backups_;
    std::set<std::string> files_;
};

class Planner {
  public:
    Planner(const config::Config& config, Repository& repository, Archive archive, ServerState state)
        : archive_(std::move(archive)),
          state_(std::move(state)),
          reader_(node::server_files(config), repository.restore_command(),
                  backup_dir_of(config) + "/wal." + node::random_secret()) {}

    Result<RestorePlan> run(Target target, Timeline current) {
        if (target.time > state_.now)
            return fail(ErrorCode::refused, describe(target) + " is in the future", "a time without a zone is in UTC");
        const auto timelines = archive_.timelines(current, target);
        if (!timelines) return fail(timelines.error());
        target.timeline = timelines->back();
        if (!target.point.empty())
            if (auto found = find_point(*timelines, target); !found) return fail(found.error());

        auto plan = archive_.plan(target, current);
        const auto lineage = archive_.lineage(*target.timeline);
        if (!plan || !lineage) return fail(plan ? lineage.error() : plan.error());
        const auto range = contiguous_wal(archive_.files(), *lineage, plan->backup.start, state_.segment_bytes);
        return check_reach(*plan, range)
            .and_then([&] { return stop_before_new_tablespaces(*plan, range); })
            .and_then([&] { return plan; });
    }

  private:
    // The latest of that name.
    Result<void> find_point(const std::vector<Timeline>& timelines, Target& target) {
        const auto is_it = [&](const WalRecord& record) {
            return record.description == "RESTORE_POINT " + target.point;
        };
        for (const auto timeline : timelines) {
            const auto lineage = archive_.lineage(timeline);
            if (!lineage) return fail(lineage.error());

            std::vector<std::string> segments;
            for (const auto& name : archive_.files()) {
                const auto begin = segment_begin(name, state_.segment_bytes);
                if (begin && lineage->segment_at(*begin, state_.segment_bytes) == name) segments.push_back(name);
            }
            const auto found = reader_.find(segments, WalReader::From::last, "XLOG", is_it);
            if (!found) return fail(found.error());
            if (!*found) continue;
            target.lsn = (*found)->lsn;
            target.timeline = timeline;
            return {};
        }
        return fail(ErrorCode::refused, "the archive does not have " + describe(target),
                    "check its name, which is case-sensitive");
    }

    // Recovery stops at the first transaction that ends after the target's time, so there must be one.
    Result<void> check_reach(const RestorePlan& plan, const WalRange& range) {
        const auto& target = plan.target;
        const auto unreachable = [&](const std::string& end) {
            return fail(
                ErrorCode::refused,
                fmt::format(
                    "{} cannot be reached: on timeline {} the archive {} {}", describe(target), target.timeline->value,
                    range.missing.empty() ? "ends" : "lacks " + range.missing + ", and is whole only up to the point",
                    end),
                range.missing.empty() ? "choose an earlier target"
                                      : "choose an earlier target, or one after the next backup");
        };
        const bool is_open_ended = !target.time && !target.lsn;
        if (range.end < plan.backup.end || target.lsn >= range.end || (is_open_ended && !range.missing.empty()))
            return unreachable("at LSN " + to_string(range.end));
        if (!target.time) return {};

        const auto last = reader_.find(range.segments, WalReader::From::last, "Transaction",
                                       [](const WalRecord& record) { return record.end_of_transaction().has_value(); });
        if (!last) return fail(last.error());
        const auto reached = *last ? (*last)->end_of_transaction().value() : plan.backup.ended;
        if (*last && reached > *target.time) return {};
        return unreachable("at " + output::time(reached));
    }

    // Replaying CREATE TABLESPACE would make the restored server write into the directory of the running one.
    Result<void> stop_before_new_tablespaces(RestorePlan& plan, const WalRange& range) {
        const auto is_new = [&](const auto& tablespace) { return !plan.tablespaces.contains(tablespace.first); };
        const bool is_other_branch = plan.target.timeline != plan.newest;
        if (!is_other_branch && std::ranges::none_of(state_.tablespaces, is_new)) return {};

        const auto created =
            reader_.find(range.segments, WalReader::From::first, "Tablespace", [&](const WalRecord& record) {
                return record.description.starts_with("CREATE ") && record.lsn >= plan.backup.start;
            });
        if (!created) return fail(created.error());
        if (!*created || (plan.target.lsn && *plan.target.lsn <= (*created)->lsn)) return {};

        if (plan.target.time) {
            const auto stop =
                reader_.find(range.segments, WalReader::From::first, "Transaction",
                             [&](const WalRecord& record) { return record.end_of_transaction() > plan.target.time; });
            if (!stop) return fail(stop.error());
            if (*stop && (*stop)->lsn < (*created)->lsn) return {};

            // If no transaction ends in between, a recovery that stops before that record has the same commits.
            const auto next = reader_.find(
                range.segments, WalReader::From::first, "Transaction",
                [&](const WalRecord& record) { return record.lsn > (*created)->lsn && record.end_of_transaction(); });
            if (!next) return fail(next.error());
            if (*stop && *next && (*next)->lsn == (*stop)->lsn && (*created)->lsn >= plan.backup.end) {
                plan.target.lsn = (*created)->lsn;
                return {};
            }
        }
        return fail(
            ErrorCode::refused,
            fmt::format(
                "recovery from the backup {} would create a tablespace at LSN {}, in a directory that is in use",
                plan.backup.label, to_string((*created)->lsn)),
            "restore to that LSN or to a time after the next backup, or on a new host with `pgcm init --restore`");
    }

    Archive archive_;
    ServerState state_;
    WalReader reader_;
};

}  // namespace

Result<RestorePlan> plan_restore(const config::Config& config, Repository& repository, const Target& target,
                                 Timeline current) {
    const auto state = local_server(config).and_then(read_server_state);
    if (!state) return fail(state.error());
    return Archive::of(repository, state->system_identifier).and_then([&](const Archive& archive) {
        return Planner{config, repository, archive, *state}.run(target, current);
    });
}

Result<RestorePlan> plan_without_server(Repository& repository, const Target& target) {
    if (!target.point.empty())
        return fail(ErrorCode::usage, "a new cluster cannot be restored to a restore point",
                    "give its time or its LSN");
    const auto archive = Archive::of(repository, std::nullopt);
    if (!archive) return fail(archive.error());

    auto newest = archive->backups().back().timeline;
    for (const auto& name : archive->files())
        if (name.ends_with(".history")) newest = std::max(newest, timeline_of_wal_file(name + name).value_or(newest));

    return archive->timelines(newest, target).and_then([&](const std::vector<Timeline>& timelines) {
        auto chosen = target;
        chosen.timeline = timelines.back();
        return archive->plan(chosen, newest);
    });
}

Result<void> archive_until_now(const bootstrap::HostServer& primary, milliseconds timeout) {
    const auto segment = query_row(primary, "SELECT txid_current()").and_then([&](const auto&) {
        return query_row(primary, "SELECT pg_walfile_name(pg_switch_wal() - 1)");
    });
    if (!segment) return fail(segment.error());

    const SystemClock clock;
    const auto ready = primary.data_dir + "/pg_wal/archive_status/" + segment->at(0) + ".ready";
    for (const auto deadline = clock.now() + timeout; clock.now() < deadline; std::this_thread::sleep_for(50ms))
        if (!exists(ready).value_or(true)) return {};
    return fail(ErrorCode::timeout,
                fmt::format("{} was not archived within {}", segment->at(0), output::duration(timeout)),
                "see the primary's server log for the error of archive_command");
}

std::string describe(const RestorePlan& plan) {
    return fmt::format("the backup {} of {} ({}), and the WAL of timeline {} up to {}", plan.backup.label,
                       output::time(plan.backup.ended), output::size(plan.backup.bytes), plan.target.timeline->value,
                       describe(plan.target));
}

void to_json(nlohmann::json& json, const RestorePlan& plan) {
    json = {{"backup", plan.backup},
            {"target", plan.target},
            {"tablespaces", plan.tablespaces},
            {"newest", plan.newest.value}};
}

void from_json(const nlohmann::json& json, RestorePlan& plan) {
    plan = {json.at("backup"), json.at("target"), json.at("tablespaces"), Timeline{json.at("newest")}};
}

}  // namespace pgcm::backup
