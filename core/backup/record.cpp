#include "backup/record.hpp"

#include <nlohmann/json.hpp>
#include "model/json_reader.hpp"
#include "server/operation_files.hpp"

namespace pgcm::backup {
namespace {

constexpr std::string_view restore_schema = "pgcm.restore/1";

std::string time_or_nothing(const std::optional<WallTime>& time) {
    return time ? format_time(*time) : "";
}

NodeName node_in(const nlohmann::json& value) {
    return NodeName::make(value.get<std::string>()).value();
}

}  // namespace

Result<std::optional<RestoreRecord>> load_restore_record(const std::string& state_dir) try {
    return read_file(server::restore_record_path(state_dir)).transform([](const std::optional<std::string>& text) {
        return text ? std::optional{read_json(*text).get<RestoreRecord>()} : std::nullopt;
    });
} catch (const std::exception& error) {
    return fail("could not parse " + server::restore_record_path(state_dir) + ": " + error.what());
}

Result<void> store_restore_record(const std::string& state_dir, const RestoreRecord& record) {
    return write_file(server::restore_record_path(state_dir), json_text(record) + "\n");
}

bool has_restore_record(const std::string& state_dir) {
    return exists(server::restore_record_path(state_dir)).value_or(true);
}

void to_json(nlohmann::json& json, const RestoreRecord& record) {
    json = {{"schema", restore_schema},
            {"operation", operation::operation_text(record.operation)},
            {"coordinator", record.coordinator.str()},
            {"participants", nlohmann::json::array()},
            {"term", record.term},
            {"incoming", record.incoming},
            {"outgoing", record.outgoing},
            {"phase", name_of(record.phase)},
            {"members", record.members},
            {"left", record.left.value},
            {"left_at", time_or_nothing(record.left_at)},
            {"timeline", record.timeline.value},
            {"outage_began", time_or_nothing(record.outage_began)}};
    for (const auto& node : record.participants) json["participants"].push_back(node.str());
    if (record.plan) json["plan"] = *record.plan;
    if (record.error) json["error"] = {name_of(record.error->code), record.error->what, record.error->hint};
}

void from_json(const nlohmann::json& json, RestoreRecord& record) {
    if (json.at("schema").get<std::string>() != restore_schema) throw std::invalid_argument{"unknown schema"};
    record = {};
    record.operation = operation::parse_operation(json.at("operation").get<std::string>()).value();
    record.coordinator = node_in(json.at("coordinator"));
    for (const auto& node : json.at("participants")) record.participants.push_back(node_in(node));
    record.term = json.at("term");
    record.incoming = json.at("incoming");
    record.outgoing = json.at("outgoing");
    if (json.contains("plan")) record.plan = json.at("plan").get<RestorePlan>();

    record.phase = from_name<Phase>(json.at("phase").get<std::string>()).value();
    if (const auto error = json.find("error"); error != json.end())
        record.error = Error{from_name<ErrorCode>(error->at(0).get<std::string>()).value(), error->at(1), error->at(2)};
    record.members = json.at("members");

    record.left = Timeline{json.at("left")};
    record.left_at = parse_time(json.at("left_at").get<std::string>());
    record.timeline = Timeline{json.at("timeline")};
    record.outage_began = parse_time(json.at("outage_began").get<std::string>());
}

}  // namespace pgcm::backup
