#include "backup/recovery_check.hpp"

#include <fmt/format.h>

#include <cstring>

#include "backup/archive.hpp"
#include "node/sql.hpp"
#include "output/units.hpp"
#include "server/data_directory/wal_archive.hpp"

namespace pgcm::backup {
namespace {

// The header of a WAL page, as in access/xlog_internal.h of PostgreSQL 12 to 18.
constexpr std::size_t short_header_bytes = 24, long_header_bytes = 40, remaining_length_at = 16, page_size_at = 36;

// An interrupted DROP DATABASE leaves the limit -2, or before 15.4 a database without a directory.
constexpr std::string_view recovered_sql = R"(SELECT pg_last_wal_replay_lsn(),
  to_char(pg_last_xact_replay_timestamp() AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS.US "UTC"'),
  (SELECT string_agg(quote_ident(datname), ', ') FROM pg_database
    WHERE datconnlimit = -2 OR oid NOT IN (SELECT pg_tablespace_databases(dattablespace))),
  (SELECT nullif(count(*), 0) FROM pg_prepared_xacts))";

std::size_t number_at(std::string_view bytes, std::size_t offset) {
    std::uint32_t number = 0;
    if (offset + sizeof number <= bytes.size()) std::memcpy(&number, bytes.data() + offset, sizeof number);
    return number;
}

// The archive of a busy server ends within a record, which no recovery can replay.
Result<void> check_rest_is_unfinished(Repository& repository, const RestorePlan& plan, const node::HostServer& server,
                                      Lsn reached) {
    const auto lineage = Archive::of(repository, plan.backup).and_then([&](const Archive& archive) {
        return archive.lineage(plan.target.timeline.value());
    });
    if (!lineage) return fail(lineage.error());

    const auto bytes = plan.backup.segment_bytes;
    const server::ServerFiles files{server.data_dir, server.bin_dir, "", ""};
    for (auto position = reached; position < plan.reach; position.value += bytes - position.value % bytes) {
        const auto name = lineage->segment_at(position, bytes);
        const auto segment = server::read_from_archive(files, repository.restore_command(), name, longest_silence);
        if (!segment) return fail("could not fetch " + name + ": " + segment.error().what);
        if (segment->size() != bytes || !has_only_unfinished_record(*segment, position.value % bytes))
            return fail(name + " is damaged, or the repository was away");
    }
    return {};
}

Result<void> check_position(Repository& repository, const RestorePlan& plan, const node::HostServer& server,
                            Lsn reached) {
    constexpr int first_that_fails_before_target = 13;
    if (!plan.target.is_open_ended() && plan.backup.version >= first_that_fails_before_target) return {};
    const auto expected = plan.reach ? plan.reach : plan.target.lsn;
    if (!expected) return fail("the plan is of an earlier release, and has no position to compare with");

    const auto shortfall =
        fmt::format("recovery ended before {}, which is at LSN {}", describe(plan.target), to_string(*expected));
    if (plan.target.is_open_ended()) {
        if (reached >= *expected) return {};
        const auto rest = check_rest_is_unfinished(repository, plan, server, reached);
        return rest ? rest : fail(shortfall + ": " + rest.error().what);
    }
    // A page header may lie between the end of one record and the beginning of the next.
    return reached.value + long_header_bytes >= expected->value ? Result<void>{} : fail(shortfall);
}

}  // namespace

bool has_only_unfinished_record(std::string_view segment, std::size_t offset) {
    const auto page_bytes = number_at(segment, page_size_at);
    if (page_bytes <= long_header_bytes) return false;

    for (auto page = offset - offset % page_bytes; page < segment.size(); page += page_bytes) {
        const auto begin = std::max(offset, page + (page == 0 ? long_header_bytes : short_header_bytes));
        // A record begins with its length, and each page that continues it says how much remains.
        auto remaining = page >= offset ? number_at(segment, page + remaining_length_at) : 0;
        if (remaining == 0 && page <= offset) remaining = number_at(segment, begin);
        if (remaining <= page + page_bytes - begin) return false;
    }
    return true;
}

Result<std::string> check_recovery(Repository& repository, const RestorePlan& plan, const node::HostServer& server) {
    const auto table = node::query_as_superuser(server, std::string{recovered_sql});
    if (!table) return fail(table.error());
    const auto& row = table->rows.at(0);
    const auto reached = parse_lsn(row.at(0).value_or("")).value_or(Lsn{});
    auto summary =
        fmt::format("replayed up to LSN {}; last commit {}", to_string(reached),
                    row.at(1) ? "at " + *row.at(1) : "before the backup of " + output::time(plan.backup.ended));
    if (const auto& prepared = row.at(3)) summary += "; pg_prepared_xacts has " + *prepared + " to commit or roll back";
    if (!plan.shortfall.empty()) summary += "; PARTIAL: " + plan.shortfall;

    auto whole = check_position(repository, plan, server, reached);
    if (const auto& invalid = row.at(2); whole && invalid && !plan.target.is_open_ended())
        whole = fail("the target is within a DROP DATABASE, which leaves " + output::printable(*invalid) + " invalid");
    if (whole) return summary;
    if (plan.target.accepts_partial) return summary + "; PARTIAL: " + whole.error().what;
    return fail(whole.error().what + "; " + summary,
                "correct that and retry, or choose an earlier target; --partial accepts this result");
}

}  // namespace pgcm::backup
