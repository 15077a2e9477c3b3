#include "output/changes.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "model/json_reader.hpp"
#include "model/names.hpp"
#include "output/units.hpp"

namespace pgcm::output {
namespace {

using ChangeJson = nlohmann::ordered_json;

constexpr std::string_view change_schema = "pgcm.change/1";

ChangeJson change_document(const ChangeRecord& change) {
    const auto nullable = [](const std::optional<std::string>& text) {
        return text ? ChangeJson(*text) : ChangeJson();
    };
    auto values = ChangeJson::array();
    for (const auto& [key, before, after] : change.values)
        values.push_back({{"key", key}, {"old", nullable(before)}, {"new", nullable(after)}});

    return {{"schema", change_schema},   {"id", change.id},     {"time", format_time(change.at)},
            {"host", change.host},       {"node", change.node}, {"user", change.user},
            {"command", change.command}, {"values", values},    {"result", name_of(change.result)},
            {"error", change.error}};
}

std::string change_text(const ChangeRecord& change) {
    const auto shown = [](const std::optional<std::string>& value) {
        return value.value_or("").empty() ? "none" : *value;
    };
    auto text = fmt::format("{}, by {}@{}: {}", change.command, change.user, change.host, name_of(change.result));
    for (const auto& [key, before, after] : change.values)
        text += fmt::format("; {}: {} -> {}", key, shown(before), shown(after));
    return change.error.empty() ? text : text + "; " + change.error;
}

}  // namespace

std::string write_change(const ChangeRecord& change) {
    return change_document(change).dump(-1, ' ', true, ChangeJson::error_handler_t::replace);
}

std::optional<ChangeRecord> read_change(std::string_view line) try {
    const auto document = read_json(line);
    if (document.at("schema") != change_schema) return std::nullopt;

    ChangeRecord change{.id = document.at("id"),
                        .at = parse_time(document.at("time").get<std::string>()).value(),
                        .host = document.at("host"),
                        .user = document.at("user"),
                        .command = document.at("command"),
                        .node = document.at("node"),
                        .result = from_name<ChangeResult>(document.at("result").get<std::string>()).value(),
                        .error = document.at("error")};
    const auto nullable = [](const nlohmann::json& value) {
        return value.is_null() ? std::nullopt : std::optional{value.get<std::string>()};
    };
    for (const auto& value : document.at("values"))
        change.values.push_back({value.at("key"), nullable(value.at("old")), nullable(value.at("new"))});
    return change;
} catch (const std::exception&) {
    return std::nullopt;
}

std::string with_changes(std::string_view document, const ChangeRecords& changes) {
    auto extended = read_ordered_json(document);
    auto& list = extended["changes"] = ChangeJson::array();
    for (const auto& change : changes) list.push_back(change_document(change));
    return extended.dump(2, ' ', true, ChangeJson::error_handler_t::replace);
}

std::vector<TimelineEvent> timeline_of(const ChangeRecords& changes) {
    std::vector<TimelineEvent> events;
    for (const auto& change : changes)
        events.push_back(
            {change.at, NodeName::make(change.node).value_or(NodeName{}), "change", printable(change_text(change))});
    return events;
}

}  // namespace pgcm::output
