#include "operation/record.hpp"

#include <nlohmann/json.hpp>

#include "model/assert.hpp"
#include "model/json_reader.hpp"
#include "node/cipher.hpp"
#include "operation/request.hpp"

namespace pgcm::operation {
namespace {

using nlohmann::ordered_json;

ordered_json time_json(const std::optional<WallTime>& time) {
    return time ? ordered_json(format_time(*time)) : ordered_json();
}

std::optional<WallTime> read_time(const ordered_json& value) {
    if (value.is_null()) return std::nullopt;
    // NOLINTNEXTLINE(bugprone-optional-value-conversion): an invalid time must throw, not count as none
    return parse_time(value.get<std::string>()).value();
}

template <class E>
E read_enum(const ordered_json& value) {
    return from_name<E>(value.get<std::string>()).value();
}

ordered_json step_json(const PlannedStep& step) {
    return {{"name", name_of(step.kind)},   {"what", step.what},
            {"node", step.node.str()},      {"argument", step.argument},
            {"state", name_of(step.state)}, {"began", time_json(step.began)},
            {"took_ms", step.took.count()}, {"detail", step.detail},
            {"before", step.before}};
}

PlannedStep read_step(const ordered_json& value) {
    return {read_enum<PlannedStepKind>(value.at("name")),
            value.at("what"),
            NodeName::make(value.at("node").get<std::string>()).value_or(NodeName{}),
            value.at("argument"),
            read_enum<StepState>(value.at("state")),
            read_time(value.at("began")),
            milliseconds{value.at("took_ms").get<std::int64_t>()},
            value.at("detail"),
            value.at("before")};
}

}  // namespace

void PlannedStep::begin(WallTime now) {
    PGCM_ASSERT(state == StepState::planned || state == StepState::running);
    state = StepState::running;
    if (!began) began = now;
}

void PlannedStep::end(const Result<std::string>& outcome, WallTime now) {
    state = outcome ? StepState::done : StepState::failed;
    detail = outcome ? *outcome : outcome.error().what;
    took = std::max(to_ms(now - began.value_or(now)), 0ms);
}

PlannedStep* PlannedOperation::current_step() {
    const auto found = std::ranges::find_if(steps, [](const PlannedStep& step) {
        return step.state == StepState::planned || step.state == StepState::running;
    });
    return found == steps.end() ? nullptr : &*found;
}

void PlannedOperation::fail_with(Error failure) {
    state = OperationState::failed;
    error = std::move(failure);
}

void PlannedOperation::skip_remaining_steps() {
    while (auto* step = current_step()) step->state = StepState::skipped;
}

OperationReport PlannedOperation::report(bool dry_run) const {
    OperationReport result{std::string{name_of(kind)}, dry_run, {}};
    for (const auto& step : steps) result.steps.push_back(step.report());
    return result;
}

PlannedOperation new_operation(OperationKind kind, std::string title) {
    return {.kind = kind, .title = std::move(title), .id = node::random_secret(), .by = user_and_host()};
}

std::string operation_text(const PlannedOperation& operation, int indent) {
    ordered_json document{{"state", name_of(operation.state)},
                          {"schema", "pgcm.planned_operation/1"},
                          {"id", operation.id},
                          {"kind", name_of(operation.kind)},
                          {"title", operation.title},
                          {"by", operation.by},
                          {"not_before", time_json(operation.not_before)},
                          {"cancelled", operation.is_cancelled},
                          {"error", nullptr},
                          {"steps", ordered_json::array()}};
    if (const auto& error = operation.error)
        document["error"] = {{"code", name_of(error->code)}, {"what", error->what}, {"hint", error->hint}};
    if (const auto& goal = operation.goal)
        document["goal"] = {{"site", goal->site},
                            {"primary", goal->primary.value_or(NodeName{}).str()},
                            {"given_up", goal->is_given_up}};
    for (const auto& step : operation.steps) document["steps"].push_back(step_json(step));
    return document.dump(indent, ' ', true, ordered_json::error_handler_t::replace);
}

std::optional<PlannedOperation> parse_operation(std::string_view text) try {
    const auto document = read_ordered_json(text);
    PlannedOperation operation{.kind = read_enum<OperationKind>(document.at("kind")),
                               .title = document.at("title"),
                               .not_before = read_time(document.at("not_before")),
                               .id = document.at("id"),
                               .by = document.at("by"),
                               .state = read_enum<OperationState>(document.at("state")),
                               .is_cancelled = document.at("cancelled")};
    if (const auto& error = document.at("error"); !error.is_null())
        operation.error = Error{read_enum<ErrorCode>(error.at("code")), error.at("what"), error.at("hint")};
    if (const auto goal = document.find("goal"); goal != document.end()) {
        const auto primary = NodeName::make(goal->at("primary").get<std::string>());
        operation.goal = {goal->at("site"), primary ? std::optional{*primary} : std::nullopt, goal->at("given_up")};
    }
    for (const auto& step : document.at("steps")) operation.steps.push_back(read_step(step));
    return operation;
} catch (const std::exception&) {
    return std::nullopt;
}

}  // namespace pgcm::operation
