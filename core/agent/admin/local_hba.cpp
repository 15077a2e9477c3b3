#include "agent/admin/local_hba.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "node/child_call.hpp"
#include "node/reload.hpp"
#include "os/files.hpp"
#include "server/local_server.hpp"

namespace pgcm::agent {
namespace {

// {0} is the line of the first cluster entry, {1} that of the new one. The columns are an error, and the number of a
// cluster entry that hides the new one. A rule with both a type and an error, such as hostssl without TLS, is loaded.
constexpr std::string_view hba_validation_sql = R"(
WITH rule AS (
    SELECT *, coalesce(to_jsonb(r) ->> 'file_name', current_setting('hba_file')) AS file FROM pg_hba_file_rules r
), added AS (SELECT * FROM rule WHERE file = current_setting('hba_file') AND line_number = {1})
SELECT (SELECT format('%s:%s: %s', file, line_number, coalesce(error, 'invalid entry; see the server log'))
          FROM (SELECT * FROM rule WHERE type IS NULL UNION ALL SELECT * FROM added WHERE error IS NOT NULL) e LIMIT 1),
       (SELECT min(r.line_number) - {0} + 1 FROM rule r JOIN added a USING (file)
         WHERE r.line_number BETWEEN {0} AND {1} - 1
           AND (r.type = a.type OR (r.type = 'host' AND a.type <> 'local'))
           AND (r.database @> a.database OR ('all' = ANY (r.database) AND 'replication' <> ALL (a.database)))
           AND (r.user_name @> a.user_name OR 'all' = ANY (r.user_name))
           AND CASE WHEN family(r.netmask::inet) = family(a.netmask::inet)
                    THEN r.netmask::inet & a.netmask::inet = r.netmask::inet
                         AND r.netmask::inet & a.address::inet = r.netmask::inet & r.address::inet
                    ELSE r.type = 'local' OR r.address IN ('all', a.address) END))";

Result<std::string> read_hba_text(const std::string& file) {
    const auto text = pgcm::read_file(file);
    if (!text) return fail(text.error());
    if (!*text) return fail(file + " does not exist");
    return **text;
}

// Returns the line number of the first entry.
Result<std::string> write_cluster_hba(const std::string& file, const node::ClusterHba& block) {
    auto text = read_hba_text(file);
    const auto place = text.and_then(node::find_cluster_hba);
    if (!place) return fail(place.error());

    if (place->block != block) {
        text->replace(place->begin, place->size, node::format_cluster_hba(block));
        if (auto written = write_file(file, *text); !written) return fail(written.error());
    }
    return std::to_string(std::ranges::count(text->substr(0, place->begin), '\n') + 3);
}

// Returns an empty text if there was nothing to restore.
Result<std::string> restore_cluster_hba(const std::string& undo_path) {
    if (!exists(undo_path).value_or(false)) return "";
    const auto saved = read_hba_text(undo_path).transform(node::unpack);
    if (!saved) return fail(saved.error());
    if (saved->size() != 3) return fail("could not parse " + undo_path, "delete that file");
    return write_cluster_hba(saved->at(0), {node::parse_version(saved->at(1)), saved->at(2)});
}

}  // namespace

asio::awaitable<Result<node::ClusterHba>> LocalHba::read() {
    const auto setting = co_await superuser_.query("SHOW hba_file");
    if (!setting) co_return fail(setting.error());
    file_ = setting->single().value_or("");

    const auto read_block = [file = file_] {
        return read_hba_text(file).and_then(node::find_cluster_hba).transform([](const node::ClusterHbaPlace& place) {
            return node::pack({std::to_string(place.block.version), place.block.entries});
        });
    };
    const auto output = co_await node::call_in_child(config_.server.run_as, read_block);
    if (!output) co_return fail(output.error());
    const auto fields = node::unpack(*output);
    co_return node::ClusterHba{node::parse_version(fields.at(0)), fields.at(1)};
}

LocalHba::Task LocalHba::try_entries(std::string entries, std::int64_t added) {
    if (auto clean = co_await roll_back(); !clean) co_return clean;
    const auto old = co_await read();
    if (!old) co_return fail(old.error());

    const auto write = [file = file_, undo = undo_path(), before = *old, entries] {
        return write_file(undo, node::pack({file, std::to_string(before.version), before.entries})).and_then([&] {
            return write_cluster_hba(file, {before.version, entries});
        });
    };
    may_have_undo_ = true;
    const auto first_line = co_await node::call_in_child(config_.server.run_as, write);
    if (!first_line) co_return fail(first_line.error());

    auto done = co_await validate(std::stoll(*first_line), added);
    if (done) done = co_await reload();
    if (done) done = co_await superuser_.test_login();
    if (done)
        unconfirmed_ = std::move(entries);
    else
        (void)co_await roll_back();
    co_return done;
}

LocalHba::Task LocalHba::validate(std::int64_t first_line, std::int64_t added) {
    auto sql = fmt::format(hba_validation_sql, first_line, first_line + added - 1);
    const auto result = co_await superuser_.query(std::move(sql));
    if (!result) co_return fail(result.error());
    if (const auto error = result->single()) co_return fail(*error);
    if (const auto& earlier = result->rows.at(0).at(1))
        co_return fail(ErrorCode::refused,
                       fmt::format("the entry would have no effect, because entry {} matches first", *earlier),
                       "repeat the command with --position " + *earlier);
    co_return Result<void>{};
}

LocalHba::Task LocalHba::confirm(std::int64_t version) {
    if (!unconfirmed_) co_return fail("the change of pg_hba.conf was already rolled back");
    const node::ClusterHba block{version, *unconfirmed_};
    const auto write = [file = file_, block] { return write_cluster_hba(file, block); };
    const auto written = co_await node::call_in_child(config_.server.run_as, write);
    if (!written) co_return fail(written.error());
    co_return co_await discard_undo();
}

LocalHba::Task LocalHba::roll_back() {
    unconfirmed_.reset();
    if (!may_have_undo_) co_return Result<void>{};

    const auto restore = [undo = undo_path()] { return restore_cluster_hba(undo); };
    const auto restored = co_await node::call_in_child(config_.server.run_as, restore);
    if (!restored) co_return fail(restored.error());
    may_have_undo_ = !restored->empty();
    if (!may_have_undo_) co_return Result<void>{};

    auto done = co_await reload();
    if (done) done = co_await discard_undo();
    co_return done;
}

LocalHba::Task LocalHba::discard_undo() {
    const auto discard = [undo = undo_path()] { return remove_file(undo).transform([] { return std::string{}; }); };
    const auto discarded = co_await node::call_in_child(config_.server.run_as, discard);
    if (!discarded) co_return fail(discarded.error());
    may_have_undo_ = false;
    co_return Result<void>{};
}

LocalHba::Task LocalHba::catch_up() {
    if (auto clean = co_await roll_back(); !clean) co_return clean;
    const auto table = co_await superuser_.query("SELECT version, entries, pg_is_in_recovery() FROM pgcm.hba");
    if (!table) co_return fail(table.error());
    if (table->rows.empty()) co_return fail("the table pgcm.hba is empty", "on the primary: sudo pgcm init");
    const auto& row = table->rows.front();
    const node::ClusterHba stored{node::parse_version(row.at(0).value_or("")), row.at(1).value_or("")};

    const auto in_file = co_await read();
    if (!in_file) co_return fail(in_file.error());
    if (*in_file == stored) co_return Result<void>{};
    if (in_file->version <= stored.version) {
        auto done = co_await try_entries(stored.entries, 0);
        if (done) done = co_await confirm(stored.version);
        co_return done;
    }

    // The file is newer: a standby has yet to replay the change, and a primary has lost its commit in a failover.
    if (row.at(2) == "t") co_return Result<void>{};
    auto sql = fmt::format("UPDATE pgcm.hba SET version = {}, entries = {}", in_file->version,
                           postgres::Session::quote_literal(in_file->entries));
    const auto updated = co_await superuser_.query(std::move(sql));
    if (!updated) co_return fail(updated.error());
    co_return Result<void>{};
}

LocalHba::Task LocalHba::reload() {
    return node::reload_and_wait(session_, "the local server", config_.command_timeout);
}

}  // namespace pgcm::agent
