#include "backup/plan.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <thread>

#include "backup/archive.hpp"
#include "backup/recovery_target.hpp"
#include "node/cipher.hpp"
#include "node/local_node.hpp"
#include "os/clock.hpp"
#include "output/units.hpp"
#include "server/data_directory/wal_archive.hpp"

namespace pgcm::backup {
namespace {

// `target` has a timeline.
Result<RestorePlan> draft_plan(Repository& repository, const Archive& archive, const Target& target, Timeline left) {
    const auto backup = archive.lineage(target.timeline.value()).and_then([&](const Lineage& lineage) {
        return choose_sound_backup(backups_on(archive.backups(), lineage), target, archive.listing().names, lineage);
    });
    if (!backup) return fail(backup.error());
    return repository.tablespaces(*backup).transform([&](const Tablespaces& found) {
        return RestorePlan{*backup, target, found, left};
    });
}

Result<WalRange> wal_for(const Archive& archive, const RestorePlan& plan, const std::string& last_archived = {}) {
    return archive.lineage(plan.target.timeline.value()).transform([&](const Lineage& lineage) {
        const auto bytes = plan.backup.segment_bytes;
        auto range = contiguous_wal(archive.listing().names, lineage, plan.backup.start, bytes, last_archived);
        const auto ends_later = [&](const Backup& backup) { return backup.end > range.end; };
        if (std::ranges::any_of(backups_on(archive.backups(), lineage), ends_later))
            range.missing = lineage.segment_at(range.end, bytes);
        return range;
    });
}

// The latest of that name.
Result<void> find_point(const Archive& archive, const std::vector<Timeline>& timelines, std::uint64_t segment_bytes,
                        WalReader& reader, Target& target) {
    const auto is_it = [&](const WalRecord& record) { return record.description == "RESTORE_POINT " + target.point; };
    for (const auto timeline : timelines) {
        const auto lineage = archive.lineage(timeline);
        if (!lineage) return fail(lineage.error());

        std::vector<std::string> segments;
        for (const auto& name : archive.listing().names) {
            const auto begin = segment_begin(name, segment_bytes);
            if (begin && lineage->segment_at(*begin, segment_bytes) == name) segments.push_back(name);
        }
        const auto found = reader.find(segments, WalReader::From::last, "XLOG", is_it);
        if (!found) return fail(found.error());
        if (!*found) continue;
        target.lsn = (*found)->lsn;
        target.timeline = timeline;
        return {};
    }
    return fail(ErrorCode::refused, "the archive does not have " + describe(target),
                "check its name, which is case-sensitive");
}

Result<void> check_is_in_archive(Repository& repository, const Archive& archive, const Target& target) {
    if (!target.time || *target.time >= archive.backups().front().ended) return {};
    const auto former = Archive::at(repository, *target.time);
    if (!former || *target.time < former->backups().front().ended) return {};
    return fail(
        ErrorCode::refused, describe(target) + " is before the first backup since a major upgrade or its rollback",
        fmt::format("with PostgreSQL {} installed, use `pgcm backup drill --keep --dir` or `pgcm init --restore`",
                    former->backups().front().version));
}

// All that the names of the archive's files show. `asked` is the target as the operator gave it.
Result<WalRange> check_draft(const Archive& archive, const RestorePlan& draft, const Target& asked) {
    if (!asked.timeline)
        if (auto clear = archive.check_is_unambiguous(draft.target, draft.backup.segment_bytes); !clear)
            return fail(clear.error());
    return wal_for(archive, draft).and_then([&](const WalRange& range) {
        return check_has_wal(draft, range).transform([&] { return range; });
    });
}

// If the last primary was lost before it had completed a segment, its predecessor's last commits are only in a
// .partial file. Recovery does not ask for that, but finds it in pg_wal under the segment's name (FACTS.md 63).
Result<void> fetch_partial_segment(const Repository& repository, const Archive& archive, const RestorePlan& plan,
                                   const server::ServerFiles& copy) {
    const auto lineage = archive.lineage(plan.target.timeline.value());
    if (!lineage) return fail(lineage.error());
    for (const auto& fork : lineage->history) {
        const auto name = segment_name(fork.timeline, plan.reach.value(), plan.backup.segment_bytes);
        if (fork.end <= plan.reach || !archive.listing().names.contains(name + ".partial")) continue;
        auto done =
            server::run_wal_command(copy, repository.restore_command(), name + ".partial", "pg_wal/pgcm_fetched",
                                    longest_silence)
                .and_then([&] {
                    return rename_durably(copy.data_dir + "/pg_wal/pgcm_fetched", copy.data_dir + "/pg_wal/" + name);
                })
                .and_then([&] { return server::mark_archived(copy, {name}); });
        if (!done) return done;
    }
    return {};
}

}  // namespace

Result<RestorePlan> plan_restore(const config::Config& config, Repository& repository, const Target& target,
                                 Timeline current, const std::string& last_archived) {
    const auto state = local_server(config).and_then(read_server_state);
    if (!state) return fail(state.error());
    if (target.time > state->now)
        return fail(ErrorCode::refused, describe(target) + " is in the future", "a time without a zone is in UTC");
    const auto archive = Archive::of(repository, state->system_identifier);
    if (!archive) return fail(archive.error());
    if (auto same = check_is_in_archive(repository, *archive, target); !same) return fail(same.error());
    const auto timelines = archive->timelines(current, target);
    if (!timelines) return fail(timelines.error());

    WalReader reader{node::server_files(config), repository.restore_command(),
                     backup_dir_of(config) + "/wal." + node::random_secret()};
    auto chosen = target;
    chosen.timeline = timelines->back();
    if (!chosen.point.empty())
        if (auto found = find_point(*archive, *timelines, state->segment_bytes, reader, chosen); !found)
            return fail(found.error());

    auto plan = draft_plan(repository, *archive, chosen, current);
    if (!plan) return plan;
    plan->backup.segment_bytes = state->segment_bytes;
    const auto range = wal_for(*archive, *plan, last_archived);
    if (!range) return fail(range.error());
    if (auto resolved = resolve_target(*plan, *range, reader); !resolved) return fail(resolved.error());

    const auto is_new = [&](const auto& tablespace) { return !plan->tablespaces.contains(tablespace.first); };
    if (chosen.timeline == current && std::ranges::none_of(state->tablespaces, is_new)) return plan;
    return check_creates_no_tablespace(*plan, *range, reader).and_then([&] { return plan; });
}

Result<RestorePlan> plan_without_server(Repository& repository, const Target& target) {
    if (!target.point.empty())
        return fail(ErrorCode::usage, "a restore point can be found only on a node of the cluster",
                    "give its time or its LSN");
    const auto archive = Archive::at(repository, target.time.value_or(WallTime::max()));
    if (!archive) return fail(archive.error());
    const auto timelines = archive->timelines(archive->newest_timeline(), target);
    if (!timelines) return fail(timelines.error());

    auto chosen = target;
    chosen.timeline = timelines->back();
    auto draft = draft_plan(repository, *archive, chosen, timelines->front());
    if (!draft) return draft;

    const auto inventory = repository.inventory();
    if (!inventory) return fail(inventory.error());
    const auto present = repository.backups();
    if (!present) return fail(present.error());
    const auto system = inventory->system.value_or(draft->backup.system_identifier);
    const bool is_of_present_archive =
        std::ranges::contains(backups_of(*present, system), draft->backup.label, &Backup::label);
    if (target.is_open_ended() && !is_of_present_archive) {
        draft->shortfall = "the cluster has changed its major version since its last backup";
        if (!target.accepts_partial)
            return fail(ErrorCode::refused, draft->shortfall, "--partial restores the data from before that");
    }
    if (draft->backup.segment_bytes == 0) return draft;
    return check_draft(*archive, *draft, target).and_then([&](const WalRange&) { return draft; });
}

Result<RestorePlan> complete_plan(Repository& repository, RestorePlan draft, const Target& target,
                                  const server::ServerFiles& copy, bool is_shared_host) {
    const auto control = server::read_control_data(copy.bin_dir, copy.data_dir);
    if (!control) return fail(control.error());
    draft.backup.segment_bytes = control->wal_segment_bytes.value_or(0);
    if (draft.backup.segment_bytes == 0)
        return fail("pg_control of the backup " + draft.backup.label + " has no segment size");
    const auto archive = Archive::of(repository, draft.backup);
    if (!archive) return fail(archive.error());
    const auto range = check_draft(*archive, draft, target);
    if (!range) return fail(range.error());

    WalReader reader{copy, repository.restore_command(), copy.data_dir + "/pgsql_tmp.pgcm-wal"};
    if (auto resolved = resolve_target(draft, *range, reader); !resolved) return fail(resolved.error());
    if (is_shared_host)
        if (auto safe = check_creates_no_tablespace(draft, *range, reader); !safe) return fail(safe.error());
    if (!draft.target.is_open_ended()) return draft;
    return fetch_partial_segment(repository, *archive, draft, copy).transform([&] { return draft; });
}

Result<void> archive_until_now(const node::HostServer& primary, milliseconds timeout) {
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
    return fmt::format("the backup {} of {} ({}{}), and the WAL of timeline {} up to {}", plan.backup.label,
                       output::time(plan.backup.ended), output::size(plan.backup.bytes),
                       plan.backup.is_damaged ? ", WITH DAMAGED PAGES" : "", plan.target.timeline->value,
                       describe(plan.target));
}

void to_json(nlohmann::json& json, const RestorePlan& plan) {
    json = {{"backup", plan.backup},
            {"target", plan.target},
            {"tablespaces", plan.tablespaces},
            {"newest", plan.newest.value},
            {"reach", plan.reach ? to_string(*plan.reach) : ""},
            {"shortfall", plan.shortfall}};
}

void from_json(const nlohmann::json& json, RestorePlan& plan) {
    plan = {json.at("backup"),
            json.at("target"),
            json.at("tablespaces"),
            Timeline{json.at("newest")},
            parse_lsn(json.value("reach", "")),
            json.value("shortfall", "")};
}

}  // namespace pgcm::backup
