#include "server/operation_files.hpp"

#include <nlohmann/json.hpp>
#include "model/json_reader.hpp"
#include "os/files.hpp"
#include "postgres/role_settings.hpp"

namespace pgcm::server {

RecordedOperation read_recorded_operation(const std::string& state_dir) {
    if (!exists(worker_marker_path(state_dir)).value_or(false)) return {};
    const bool is_restore = exists(restore_record_path(state_dir)).value_or(false);
    const auto path = is_restore ? restore_record_path(state_dir) : upgrade_record_path(state_dir);
    const auto text = read_file(path).value_or(std::nullopt);
    if (!text) return {};

    try {
        const auto record = read_json(*text);
        const auto& operation = record.at("operation");
        const auto document = json_text(is_restore ? read_json(operation.get<std::string>()) : operation);
        auto summary = record.value("ended", false) ? std::nullopt : postgres::summarize_operation(document);
        if (summary) summary->coordinator = NodeName::make(record.at("coordinator").get<std::string>()).value();
        return {summary, document};
    } catch (const std::exception&) {
        PlannedSummary damaged;
        damaged.title = damaged.kind = is_restore ? "restore" : "upgrade";
        damaged.obstacle = "could not parse " + path;
        damaged.can_go_back = false;
        return {damaged, ""};
    }
}

}  // namespace pgcm::server
