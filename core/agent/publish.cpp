#include "agent/publish.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "failover/manual_checks.hpp"
#include "model/json_reader.hpp"
#include "output/json.hpp"

namespace pgcm::agent {
namespace {

using nlohmann::ordered_json;

std::string name_or_dash(const std::optional<NodeName>& node) {
    return node ? node->str() : "-";
}

}  // namespace

http::TurnSnapshot seen(const TurnResult& turn, const State& state, const Policy& policy, const Histogram& turns) {
    http::TurnSnapshot seen;
    seen.view = turn.view;
    seen.alerts = turn.alerts;
    seen.verdict = turn.verdict;
    seen.decision = turn.decision;
    seen.leased = policy.quorum != Quorum::any;
    seen.max_lag_bytes = policy.max_lag_bytes;
    seen.last_lsn = state.last_lsn;
    seen.paused = failover::paused(turn.view, state).has_value();
    seen.operation = state.operation;
    seen.turns = turns;
    seen.turned_at = turn.view.at;
    seen.valid_for = 2 * policy.scan_period + policy.probe_timeout;
    return seen;
}

std::string change_key(const TurnResult& turn) {
    std::string key{name_of(turn.verdict)};
    for (const auto* node : turn.view.servers())
        key += fmt::format(";{} {} {}", node->node.str(), name_of(node->reach), name_of(node->role));
    for (const auto& alert : turn.alerts) key += fmt::format(";{} {}", name_of(alert.code), name_or_dash(alert.node));
    for (const auto& reason : turn.decision.reasons)
        key += fmt::format(";{} {}", name_of(reason.rule), name_or_dash(reason.node));
    for (const auto& action : turn.decision.actions)
        key += fmt::format(";{} {} {}", name_of(action.kind), name_or_dash(action.node), action.value);
    return key;
}

std::string turn_line(const TurnResult& turn) {
    const auto embedded = [](const std::string& document) {
        auto parsed = read_ordered_json(document);
        parsed.erase("schema");
        return parsed;
    };
    const auto view_document = output::write_view(turn.view, output::Layout::line);
    ordered_json line{{"schema", "pgcm.turn/1"}};
    line["status"] =
        embedded(output::status_json(turn.view, turn.alerts, turn.verdict, view_document, output::Layout::line));
    line["decision"] = embedded(output::decision_json(turn.decision, turn.view.at, output::Layout::line));
    return line.dump(-1, ' ', true);
}

}  // namespace pgcm::agent
