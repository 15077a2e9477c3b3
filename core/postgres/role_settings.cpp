#include "postgres/role_settings.hpp"

#include <fmt/format.h>

#include <charconv>
#include <nlohmann/json.hpp>

#include "model/json_reader.hpp"
#include "model/operation_kind.hpp"
#include "postgres/session.hpp"

namespace pgcm::postgres {
namespace {

using nlohmann::json;

constexpr std::string_view channel = "pgcm";

std::int64_t ms_of(WallTime time) {
    return std::chrono::duration_cast<milliseconds>(time.time_since_epoch()).count();
}

WallTime time_of(const json& value) {
    return WallTime{milliseconds{value.get<std::int64_t>()}};
}

NodeName name_of_node(const json& value) {
    auto name = NodeName::make(value.get<std::string>());
    return name ? *name : NodeName{};
}

std::string text_of(const json& document) {
    return document.dump(-1, ' ', true, json::error_handler_t::replace);
}

std::optional<std::uint32_t> number(std::string_view text) {
    std::uint32_t out = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), out);
    return error == std::errc{} && end == text.data() + text.size() ? std::optional{out} : std::nullopt;
}

}  // namespace

std::string mark_text(const PromotionMark& mark, Lsn at) {
    return fmt::format("{}/{}/{}/{}", mark.id, to_string(mark.timeline), to_string(at), mark.term);
}

std::string pause_text(const Pause& pause) {
    json document{{"by", pause.by}, {"why", pause.why}, {"since_ms", ms_of(pause.since)}};
    if (pause.until) document["until_ms"] = ms_of(*pause.until);
    return text_of(document);
}

std::string switchover_text(const SwitchoverRequest& request) {
    return text_of({{"id", request.id},
                    {"from", request.from.str()},
                    {"to", request.to.str()},
                    {"timeline", request.timeline.value},
                    {"by", request.by},
                    {"at_ms", ms_of(request.at)},
                    {"until_ms", ms_of(request.until)},
                    {"declined", request.declined}});
}

std::string rebuild_text(const RebuildRequest& request) {
    return text_of({{"node", request.node.str()},
                    {"by", request.by},
                    {"at_ms", ms_of(request.at)},
                    {"restarts", request.restarts}});
}

std::optional<PromotionMark> parse_mark(std::string_view text) {
    const auto parts = split(text, '/');  // the LSN has a slash itself
    if (parts.size() < 4 || parts.size() > 5) return std::nullopt;
    const auto timeline = number(parts[1]);
    const auto term = parts.size() == 5 ? number(parts[4]) : 0;
    if (parts[0].empty() || timeline.value_or(0) == 0 || !parse_lsn(parts[2] + "/" + parts[3]) || !term)
        return std::nullopt;
    return PromotionMark{parts[0], Timeline{*timeline}, *term};
}

// As a rule nothing is kept, which is seen without an exception: these are read of each node in each turn.
std::optional<Pause> parse_pause(std::string_view text) try {
    if (text.empty()) return std::nullopt;
    const auto document = read_json(text);
    Pause pause{document.at("by"), document.at("why"), time_of(document.at("since_ms")), std::nullopt};
    if (document.contains("until_ms")) pause.until = time_of(document["until_ms"]);
    return pause;
} catch (const json::exception&) {
    return std::nullopt;
}

std::optional<SwitchoverRequest> parse_switchover(std::string_view text) try {
    if (text.empty()) return std::nullopt;
    const auto document = read_json(text);
    SwitchoverRequest request;
    request.id = document.at("id");
    request.from = name_of_node(document.at("from"));
    request.to = name_of_node(document.at("to"));
    request.timeline = Timeline{document.at("timeline").get<std::uint32_t>()};
    request.by = document.at("by");
    request.at = time_of(document.at("at_ms"));
    request.until = time_of(document.at("until_ms"));
    request.declined = document.at("declined");
    if (request.id.empty() || request.from.str().empty() || request.to.str().empty()) return std::nullopt;
    return request;
} catch (const json::exception&) {
    return std::nullopt;
}

std::optional<RebuildRequest> parse_rebuild(std::string_view text) try {
    if (text.empty()) return std::nullopt;
    const auto document = read_json(text);
    RebuildRequest request{name_of_node(document.at("node")), document.at("by"), time_of(document.at("at_ms")),
                           document.value("restarts", false)};
    return request.node.str().empty() ? std::nullopt : std::optional(std::move(request));
} catch (const json::exception&) {
    return std::nullopt;
}

std::string declined_text(const Error& error) {
    return text_of({{"declined", error.what}, {"hint", error.hint}});
}

std::optional<Error> parse_declined(std::string_view text) try {
    const auto document = read_json(text);
    return Error{ErrorCode::refused, document.at("declined"), document.at("hint")};
} catch (const json::exception&) {
    return std::nullopt;
}

std::optional<PlannedSummary> parse_planned(std::string_view text) {
    // The last operation stays in the catalog, and must not cost every probe a parse.
    return text.starts_with(R"({"state":"active")") ? summarize_operation(text) : std::nullopt;
}

std::optional<PlannedSummary> summarize_operation(std::string_view text) try {
    const auto document = read_json(text);
    if (document.at("state") != "active") return std::nullopt;

    PlannedSummary planned{document.at("id"), document.at("title"), document.at("by"), std::nullopt, {}};
    if (const auto& time = document.at("not_before"); !time.is_null())
        planned.not_before = parse_time(time.get<std::string>());
    planned.kind = document.value("kind", "");
    const bool is_restore = is_of_restore(from_name<OperationKind>(planned.kind).value_or(OperationKind{}));
    const auto& steps = document.at("steps");
    planned.can_go_back = !document.value("cancelled", false) && !(is_restore && steps.empty());
    for (const auto& step : steps) {
        if (step.at("name") == "start")
            planned.coordinator = NodeName::make(step.value("node", "")).value_or(NodeName{});
        if (step.at("state") == "planned") continue;

        planned.step = step.at("name");
        if (planned.step == (is_restore ? "hold" : "release")) planned.can_go_back = false;
        const auto detail = step.value("detail", "");
        planned.obstacle = detail.starts_with(repeated_step_prefix) ? detail.substr(repeated_step_prefix.size()) : "";
    }
    return planned;
} catch (const json::exception&) {
    return std::nullopt;
}

std::string keep_setting(std::string_view setting, std::string_view text) {
    const auto change = text.empty() ? fmt::format("RESET {}", setting)
                                     : fmt::format("SET {} = {}", setting, Session::quote_literal(text));
    return fmt::format("SET synchronous_commit = local; ALTER ROLE CURRENT_USER {}", change);
}

std::string notify_sql() {
    return fmt::format("SET LOCAL synchronous_commit = local; SET LOCAL lock_timeout = '20ms'; NOTIFY {}", channel);
}

std::string listen_sql() {
    return fmt::format("LISTEN {}", channel);
}

std::string read_setting(std::string_view setting) {
    return fmt::format(
        "SELECT substr(c, {}) FROM pg_catalog.pg_db_role_setting, unnest(setconfig) c WHERE setdatabase = 0 AND "
        "setrole "
        "= (SELECT oid FROM pg_catalog.pg_roles WHERE rolname = current_user) AND starts_with(c, '{}=')",
        setting.size() + 2, setting);
}

}  // namespace pgcm::postgres
