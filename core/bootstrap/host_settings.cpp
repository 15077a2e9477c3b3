#include <fmt/format.h>

#include <algorithm>

#include "bootstrap/host_steps.hpp"
#include "postgres/conninfo.hpp"
#include "postgres/session.hpp"

namespace pgcm::bootstrap {
namespace {

constexpr std::string_view settings_sql = R"(
SELECT w.name, w.value, s.context = 'postmaster' FROM (VALUES
  ('listen_addresses', '*', current_setting('listen_addresses') NOT IN ('', 'localhost', '127.0.0.1')),
  ('hot_standby', 'on', current_setting('hot_standby') = 'on'),
  ('wal_level', 'replica', current_setting('wal_level') <> 'minimal'),
  ('max_wal_senders', '10', current_setting('max_wal_senders')::int >= 10),
  ('max_replication_slots', '10', current_setting('max_replication_slots')::int >= 10),
  ('wal_log_hints', 'on', 'on' IN (current_setting('wal_log_hints'), current_setting('data_checksums'))),
  ('max_slot_wal_keep_size', '16GB', coalesce(current_setting('max_slot_wal_keep_size', true), '') <> '-1')
) w(name, value, holds) JOIN pg_settings s USING (name) WHERE NOT w.holds;
)";

}  // namespace

Result<std::vector<Setting>> missing_settings(const HostServer& server) {
    const auto rows = ask(server, "postgres", std::string{settings_sql});
    if (!rows) return fail(rows.error());
    std::vector<Setting> settings;
    for (const auto& line : postgres::split(*rows, '\n'))
        if (const auto words = postgres::split(line, '\t'); words.size() == 3)
            settings.push_back({words[0], words[1], words[2] == "t"});
    return settings;
}

Result<std::string> set_settings(const HostServer& server, const std::vector<Setting>& settings) {
    if (settings.empty()) return std::string{"they are"};
    std::string sql;
    for (const auto& setting : settings)
        sql +=
            fmt::format("ALTER SYSTEM SET {} = {};\n", setting.name, postgres::Session::quote_literal(setting.value));
    const auto set = ask(server, "postgres", sql + "SELECT pg_reload_conf();");
    return set ? Result<std::string>{words_of(settings)} : set;
}

std::string words_of(const std::vector<Setting>& settings) {
    std::string text;
    for (const auto& [name, value, restarts] : settings)
        text += fmt::format("{}{} = {}", text.empty() ? "" : ", ", name, value);
    return text;
}

bool need_restart(const std::vector<Setting>& settings) {
    return std::ranges::any_of(settings, &Setting::restarts);
}

}  // namespace pgcm::bootstrap
