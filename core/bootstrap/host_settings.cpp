#include "bootstrap/host_settings.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "bootstrap/addresses.hpp"
#include "bootstrap/host_server.hpp"

namespace pgcm::bootstrap {
namespace {

// Three nodes need two walsenders and two slots; a clone needs two more walsenders, and a slot for itself and the
// archive. Once there are standbys, max_wal_senders is left to `pgcm settings`: they pause their replay if they have
// fewer.
constexpr std::string_view settings_sql = R"(
SELECT w.name, w.value, s.context = 'postmaster' FROM (VALUES
  ('hot_standby', 'on', current_setting('hot_standby') = 'on'),
  ('wal_level', 'replica', current_setting('wal_level') <> 'minimal'),
  ('max_wal_senders', '10', current_setting('max_wal_senders')::int >= 4
     OR pg_is_in_recovery() OR EXISTS (SELECT FROM pg_stat_activity WHERE backend_type = 'walsender' AND datname IS NULL)),
  ('max_replication_slots', '10', current_setting('max_replication_slots')::int >= 4),
  ('wal_log_hints', 'on', 'on' IN (current_setting('wal_log_hints'), current_setting('data_checksums'))),
  ('max_slot_wal_keep_size', '16GB', coalesce(current_setting('max_slot_wal_keep_size', true), '') <> '-1')
) w(name, value, holds) JOIN pg_settings s USING (name) WHERE NOT w.holds;
)";

// PostgreSQL 12 counts segments.
constexpr std::string_view wal_retention_sql = R"(
SELECT name, w.value, false FROM (VALUES
  ('wal_keep_size', '1GB'),
  ('wal_keep_segments', (pg_size_bytes('1GB') / pg_size_bytes(current_setting('wal_segment_size')))::text)
) w(name, value) JOIN pg_settings s USING (name) WHERE s.source = 'default' AND current_setting('restore_command') = '';
)";

Result<std::vector<Setting>> with_queried(std::vector<Setting> settings, const HostServer& server,
                                          std::string_view sql) {
    const auto result = query_as_superuser(server, std::string{sql});
    if (!result) return fail(result.error());
    for (const auto& row : result->rows)
        settings.push_back({row.at(0).value_or(""), row.at(1).value_or(""), row.at(2) == "t"});
    return settings;
}

}  // namespace

Result<std::vector<Setting>> missing_settings(const HostServer& server, const std::string& address) {
    std::vector<Setting> settings;
    const auto listens = query_as_superuser(server, "SHOW listen_addresses");
    if (!listens) return fail(listens.error());
    const auto current = listens->single().value_or("");
    if (const auto needed = listen_addresses_including(current, address); needed != current)
        settings.push_back({"listen_addresses", needed, true});

    return with_queried(std::move(settings), server, settings_sql);
}

Result<std::vector<Setting>> missing_wal_retention(const HostServer& server) {
    return with_queried({}, server, wal_retention_sql);
}

Result<std::string> set_settings(const HostServer& server, const std::vector<Setting>& settings) {
    if (settings.empty()) return "no changes needed";
    for (const auto& setting : settings) {
        const auto set =
            query_as_superuser(server, fmt::format("ALTER SYSTEM SET {} = {}", setting.name, literal(setting.value)));
        if (!set) return fail(set.error());
    }
    if (const auto reloaded = query_as_superuser(server, "SELECT pg_reload_conf()"); !reloaded)
        return fail(reloaded.error());
    return words_of(settings);
}

std::string words_of(const std::vector<Setting>& settings) {
    std::string text;
    for (const auto& [name, value, restarts] : settings)
        text += fmt::format("{}{} = {}", text.empty() ? "" : ", ", name, value);
    return text;
}

bool need_restart(const std::vector<Setting>& settings) {
    return std::ranges::any_of(settings, &Setting::needs_restart);
}

}  // namespace pgcm::bootstrap
