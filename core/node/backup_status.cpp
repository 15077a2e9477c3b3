#include "node/backup_status.hpp"

#include <nlohmann/json.hpp>

#include "model/json_reader.hpp"
#include "node/disk_writer.hpp"

namespace pgcm::node {
namespace {

constexpr std::string_view backup_status_schema = "pgcm.backup_status/1";

std::string backup_status_path(const std::string& state_dir) {
    return state_dir + "/backup-status.json";
}

}  // namespace

std::optional<BackupStatus> load_backup_status(const std::string& state_dir) try {
    const auto text = read_file(backup_status_path(state_dir));
    if (!text) return std::nullopt;
    const auto document = read_json(*text);
    if (document.at("schema").get<std::string>() != backup_status_schema) return std::nullopt;

    return BackupStatus{parse_time(document.at("next_run").get<std::string>()).value(),
                        document.at("was_primary"),
                        parse_backup_window(document.at("window").get<std::string>()),
                        document.at("error"),
                        document.at("backup_error"),
                        parse_time(document.at("retry_at").get<std::string>()).value(),
                        document.at("served_request"),
                        document.at("verified"),
                        document.at("had_gap"),
                        parse_time(document.value("list_at", "")).value_or(WallTime{})};
} catch (const std::exception&) {
    return std::nullopt;
}

Result<void> store_backup_status(const std::string& state_dir, const BackupStatus& status) {
    const nlohmann::ordered_json document{{"schema", backup_status_schema},
                                          {"next_run", format_time(status.next_run)},
                                          {"was_primary", status.was_primary},
                                          {"window", status.window ? to_string(*status.window) : ""},
                                          {"error", status.error},
                                          {"backup_error", status.backup_error},
                                          {"retry_at", format_time(status.retry_at)},
                                          {"served_request", status.served_request},
                                          {"verified", status.verified},
                                          {"had_gap", status.had_gap},
                                          {"list_at", format_time(status.list_at)}};
    return write_durably(backup_status_path(state_dir),
                         document.dump(2, ' ', true, nlohmann::json::error_handler_t::replace) + "\n");
}

}  // namespace pgcm::node
