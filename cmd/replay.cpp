#include "replay.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "failover/decide.hpp"
#include "model/json_reader.hpp"
#include "output/json.hpp"

namespace pgcm::cmd {
namespace {

using nlohmann::ordered_json;

// Whether `current` has all that `recorded` has. Its objects may have more fields.
bool agrees(const ordered_json& recorded, const ordered_json& current, bool are_facts = false) {
    if (recorded.is_array() && current.is_array())
        return std::equal(recorded.begin(), recorded.end(), current.begin(), current.end(),
                          [](const auto& one, const auto& other) { return agrees(one, other); });
    if (!recorded.is_object() || !current.is_object()) return recorded == current;

    const bool declines = current.contains("action") && current.at("action") == "decline_switchover";
    for (auto field = recorded.begin(); field != recorded.end(); ++field) {
        const auto counterpart = current.find(field.key());
        if (counterpart == current.end()) continue;

        const bool has_words = field->is_string() && field->get<std::string>().find(' ') != std::string::npos;
        const bool is_message = has_words && (are_facts || (declines && field.key() == "value"));
        if (!is_message && !agrees(*field, *counterpart, field.key() == "facts")) return false;
    }
    return true;
}

}  // namespace

output::Replayed replay_record(const output::JournalRecord& record, std::string_view line) {
    output::Replayed turn{record.view.at, record.view.taken_at, record.decision,
                          failover::decide(record.view, record.state, record.policy)};
    if (turn.same()) return turn;

    const auto current = read_ordered_json(output::decision_json(turn.again, turn.at, output::Layout::line));
    if (agrees(read_ordered_json(line).at("decision"), current)) turn.recorded = turn.again;
    return turn;
}

}  // namespace pgcm::cmd
