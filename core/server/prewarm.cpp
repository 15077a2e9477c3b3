// The effect is that of pg_prewarm's mode "read": the pages are in the kernel's cache. That function would need an
// extension in each database, SELECT on each table, and a lock that can block replay. pg_read_binary_file() needs none
// of these, and pgcm's role may call it for pg_rewind.
#include "server/prewarm.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "model/status_text.hpp"
#include "os/clock.hpp"
#include "output/units.hpp"
#include "server/databases.hpp"

namespace pgcm::server {
namespace {

// The backend holds that much in memory.
constexpr std::uint64_t prewarm_chunk_bytes = 8 << 20;

// Without pg_relation_size(), which waits for a locked table. Clients load a small relation in no time, and a standby
// has no unlogged or temporary one.
constexpr std::string_view busy_relations_sql = R"(
SELECT pg_relation_filepath(oid), relpages * current_setting('block_size')::int8,
       1000 * pg_stat_get_blocks_fetched(oid) / relpages AS heat
  FROM pg_class WHERE relpersistence = 'p' AND relpages >= 128 AND pg_stat_get_blocks_fetched(oid) > 0
 ORDER BY heat DESC LIMIT 10000)";

struct BusyRelation {
    std::string path;
    std::uint64_t bytes = 0;  // at the last VACUUM or ANALYZE
    std::uint64_t heat = 0;   // accesses for each 1000 pages
};

std::uint64_t number_in_cell(const std::optional<std::string>& cell) {
    return status_text::read_number<std::uint64_t>(cell.value_or("")).value_or(0);
}

// The hottest first. A database that does not answer by the deadline is left out.
asio::awaitable<std::vector<BusyRelation>> busy_relations(postgres::Conninfo primary, postgres::Resolver& resolver,
                                                          BootTime deadline) {
    const auto answers = co_await ask_each_database(std::move(primary), resolver, busy_relations_sql, deadline);
    std::vector<BusyRelation> relations;
    for (const auto& answer : answers)
        for (const auto& row : answer.table.rows)
            if (row.at(0)) relations.push_back({*row.at(0), number_in_cell(row.at(1)), number_in_cell(row.at(2))});
    std::ranges::stable_sort(relations, std::greater{}, &BusyRelation::heat);
    co_return relations;
}

class CacheWarmer {
  public:
    CacheWarmer(ServerConnection& target, BootTime deadline) : target_(target), deadline_(deadline) {}

    asio::awaitable<Result<void>> read_all(const std::vector<BusyRelation>& relations) {
        const auto sizes = co_await target_.get("read the settings of",
                                                "SELECT pg_size_bytes(current_setting('effective_cache_size')),"
                                                " pg_size_bytes(current_setting('segment_size'))");
        if (!sizes) co_return fail(sizes.error());
        capacity_ = number_in_cell(sizes->rows.at(0).at(0));
        segment_bytes_ = std::max<std::uint64_t>(number_in_cell(sizes->rows.at(0).at(1)), 1);

        for (const auto& relation : relations)
            if (auto done = co_await read(relation); !done) co_return done;
        co_return Result<void>{};
    }

    std::uint64_t bytes_read() const { return bytes_read_; }

  private:
    std::uint64_t room() const { return capacity_ - std::min(capacity_, bytes_read_); }

    // Of a relation that does not fit, the end: it usually has the newest rows.
    asio::awaitable<Result<void>> read(const BusyRelation& relation) {
        for (auto position = relation.bytes - std::min(relation.bytes, room()); room() > 0;) {
            if (SystemClock{}.now() >= deadline_) co_return fail(ErrorCode::timeout, "the timeout has passed");

            const auto segment = position / segment_bytes_;
            const auto file = segment == 0 ? relation.path : fmt::format("{}.{}", relation.path, segment);
            auto sql = fmt::format("SELECT length(pg_read_binary_file({}, {}, {}, true))",
                                   postgres::Session::quote_literal(file), position % segment_bytes_,
                                   std::min(prewarm_chunk_bytes, room()));
            const auto chunk = co_await target_.get("read a file of", std::move(sql));
            if (!chunk) co_return fail(chunk.error());

            const auto length = number_in_cell(chunk->single());
            if (length == 0) break;  // the relation ends here, or has been dropped
            position += length;
            bytes_read_ += length;
        }
        co_return Result<void>{};
    }

    ServerConnection& target_;
    BootTime deadline_;
    std::uint64_t capacity_ = 0, segment_bytes_ = 1, bytes_read_ = 0;
};

}  // namespace

asio::awaitable<std::string> prewarm(postgres::Conninfo primary, ServerConnection& target, postgres::Resolver& resolver,
                                     milliseconds duration) {
    const auto began = SystemClock{}.now();
    const auto relations = co_await busy_relations(std::move(primary), resolver, began + duration / 2);
    if (relations.empty()) co_return "";

    CacheWarmer warmer{target, began + duration};
    const auto done = co_await warmer.read_all(relations);
    auto note = fmt::format("read {} into the cache of {}", output::size(warmer.bytes_read()), target.called());
    if (!done) note += ", and no more: " + done.error().what;
    co_return note;
}

}  // namespace pgcm::server
