#include "output/json.hpp"

#include "model/agent_status.hpp"
#include "model/assert.hpp"
#include "model/json_reader.hpp"
#include "output/backup_window.hpp"
#include "output/human.hpp"
#include "output/json_fields.hpp"
#include "output/read_journal.hpp"
#include "output/summary.hpp"
#include "output/units.hpp"
#include "output/words.hpp"

namespace pgcm::output {

// json_fields.hpp finds these by their namespace, so that they are static, not in an unnamed one.
static void fields(JsonFields& f, NodeChange& change) {
    f.required("node", change.node);
    f.required("reach", change.reach);
    f.required("role", change.role);
    f.optional("timeline", change.timeline);
    f.text("message", change.message);
}

static void fields(JsonFields& f, DecisionEntry& decided) {
    f.required("number", decided.number);
    f.required("time", decided.at);
    f.text("event", decided.event);
    f.required("changed", decided.changed);
    f.required("seen", decided.seen);
    f.required("raised", decided.raised);
    f.required("over", decided.over);
    f.required("actions", decided.decision.actions);
    f.required("reasons", decided.decision.reasons);
}

static void fields(JsonFields& f, UnreadableLine& damage) {
    f.required("line", damage.line);
    f.required("what", damage.what);
}

static void fields(JsonFields& f, Incident& incident) {
    f.optional("before", incident.before);
    f.optional("after", incident.after);
    f.optional("last_heard", incident.last_heard);
    f.required("detected", incident.detected);
    f.optional("decided", incident.decided);
    f.text("action", incident.action);
    f.optional("done", incident.done);
    f.optional("over", incident.over);
    f.rare("switchover", incident.is_switchover);
}

static void fields(JsonFields& f, History& history) {
    f.text("cluster", history.cluster);
    f.optional("node", history.node);
    f.required("decisions", history.decisions);
    f.optional("begins", history.begins);
    f.optional("ends", history.ends);
}

namespace {

// Null where no voter shows a vote.
Json majority_json(const View& view) {
    const auto voters = view.voters();
    const auto votes = [](const Observation* voter) { return voter->vote.has_value(); };
    if (!view.lease && std::ranges::none_of(voters, votes)) return nullptr;
    const auto counted = count_votes(view, voters.size());
    return {{"holder", JsonFields::bare(counted.holder)},
            {"votes", counted.holder ? counted.held.at(*counted.holder) : 0},
            {"needed", counted.needed},
            {"voters", counted.voters},
            {"text", words(counted)}};
}

Json text_or_null(std::string_view text) {
    return text.empty() ? Json(nullptr) : Json(text);
}

Json of(const Step& step) {
    Json json{{"name", step.name},
              {"state", name_of(step.state)},
              {"what", step.what},
              {"took_ms", step.took.count()},
              {"detail", text_or_null(step.detail)}};
    if (step.done_bytes) json["done_bytes"] = *step.done_bytes;
    if (step.total_bytes) json["total_bytes"] = *step.total_bytes;
    return json;
}

Json of(const Incident& incident) {
    auto json = JsonFields::told(incident);
    json["phases"] = Json::object();
    for (auto phase : phases(incident)) {
        std::ranges::replace(phase.name, ' ', '_');
        json["phases"][phase.name + "_ms"] = phase.took.count();
    }
    return json;
}

std::string_view kind_of(const Entry& entry) {
    if (const auto* event = std::get_if<OperationEvent>(&entry)) return event->step.empty() ? "operation" : "step";
    constexpr std::string_view kinds[] = {"decision", "", "forced", "damage"};
    return kinds[entry.index()];
}

}  // namespace

std::string status_json(const View& view, const Alerts& alerts, Verdict verdict, std::string_view view_document,
                        Layout layout, const Policy* policy) {
    Json facts = read_ordered_json(view_document, IfMalformed::discard);
    PGCM_ASSERT(facts.is_object() && facts.contains("nodes") && facts["nodes"].size() == view.nodes.size());
    const auto servers = view.servers();
    for (std::size_t i = 0; i < servers.size(); ++i) {
        const auto seen = summary_of(view, *servers[i]);
        const bool copies = i >= view.nodes.size();
        Json& node = copies ? facts["copies"][i - view.nodes.size()] : facts["nodes"][i];
        node["lag_bytes"] = JsonFields::bare(seen.lag_bytes);
        node["follows"] = JsonFields::bare(seen.follows);
        node["streaming"] = seen.streaming;
        node["copies_by"] = text_or_null(seen.copies_by);
        node["sync_state"] = JsonFields::bare(seen.sync);
        node["agent_version"] = text_or_null(agent_version(servers[i]->node, view));
        if (policy == nullptr) continue;
        const auto* own = policy->find(servers[i]->node);
        node["nofailover"] = copies || (own != nullptr && own->nofailover);
        if (own != nullptr && !own->site.empty()) node["site"] = own->site;
        if (policy->has_passive_members()) node["passive"] = policy->is_passive(servers[i]->node);
    }
    const auto serving = primaries_of(view);
    Json out{{"schema", "pgcm.status/1"},
             {"cluster", view.cluster},
             {"verdict", name_of(verdict)},
             {"primary", serving.size() == 1 ? Json(serving.front()->node.str()) : Json(nullptr)},
             {"login_failed", is_shut_out(view, verdict)},
             {"alerts", JsonFields::told(known_alerts(alerts, view, verdict))},
             {"majority", majority_json(view)}};
    if (const auto cause = unfinished_rotation(view)) out["unfinished_rotation"] = *cause;
    if (const auto window = backup_window_of(view)) out["backup"] = window_json(*window, view.taken_at);
    for (auto& [key, value] : facts.items())
        if (!out.contains(key)) out[key] = std::move(value);
    return print(out, layout);
}

std::string alerts_json(const Alerts& alerts, Layout layout) {
    return print({{"schema", "pgcm.alerts/1"}, {"alerts", JsonFields::told(alerts)}}, layout);
}

std::string election_json(const Election& election, Layout layout) {
    return print(JsonFields::written_document("pgcm.election/1", election, {}, true), layout);
}

std::string decision_json(const Decision& decision, BootTime at, Layout layout) {
    return print(JsonFields::written_document(decision_schema, decision, at, true), layout);
}

// By ErrorCode; for scripts it is the same whether the node has WAL of its own.
constexpr std::string_view error_codes[] = {"failed", "usage", "refused", "refused", "busy", "timeout", "interrupted"};

std::string error_json(const Error& error, Layout layout) {
    return print({{"schema", "pgcm.error/1"},
                  {"code", error_codes[static_cast<std::size_t>(error.code)]},
                  {"what", error.what},
                  {"hint", text_or_null(error.hint)}},
                 layout);
}

std::string operation_json(const std::string& action, const OperationReport& report, const Reasons& reasons,
                           Layout layout) {
    Json document{{"schema", "pgcm.operation_report/1"},
                  {"operation", report.operation},
                  {"action", action},
                  {"dry_run", report.dry_run}};
    if (report.outage) document["outage_ms"] = report.outage->count();
    document["steps"] = Json::array();
    for (const auto& step : report.steps) document["steps"].push_back(of(step));
    document["reasons"] = JsonFields::told(reasons);
    return print(document, layout);
}

std::string settings_json(const std::vector<NodeName>& nodes, const std::vector<SettingRow>& rows, Layout layout) {
    Json document{{"schema", "pgcm.settings/1"}, {"nodes", Json::array()}, {"settings", Json::array()}};
    for (const auto& node : nodes) document["nodes"].push_back(node.str());
    for (const auto& row : rows) {
        Json values = Json::object(), waits = Json::array();
        for (std::size_t i = 0; i < nodes.size(); ++i) {
            values[nodes[i].str()] = row.values[i];
            if (row.waits[i]) waits.push_back(nodes[i].str());
        }
        document["settings"].push_back({{"name", row.name}, {"values", values}, {"pending_restart", waits}});
    }
    return print(document, layout);
}

std::string step_json(const Step& step) {
    Json line{{"schema", "pgcm.step/1"}};
    line.update(of(step));
    return print(line, Layout::line);
}

std::optional<Step> read_step(std::string_view line) try {
    const auto json = read_ordered_json(line);
    if (json.at("schema") != "pgcm.step/1") return std::nullopt;
    Step step;
    step.name = json.at("name");
    step.what = json.at("what");
    step.state = from_name<StepState>(json.at("state").get<std::string>()).value_or(StepState::running);
    step.took = milliseconds{json.at("took_ms").get<std::int64_t>()};
    if (json.at("detail").is_string()) step.detail = json["detail"];
    if (json.contains("done_bytes")) step.done_bytes = json["done_bytes"].get<std::uint64_t>();
    if (json.contains("total_bytes")) step.total_bytes = json["total_bytes"].get<std::uint64_t>();
    return step;
} catch (const Json::exception&) {
    return std::nullopt;
}

std::optional<Error> read_error(std::string_view line) try {
    const auto json = read_ordered_json(line);
    if (json.at("schema") != "pgcm.error/1") return std::nullopt;
    const auto* const code = std::ranges::find(error_codes, json.at("code").get<std::string>());
    const auto number = code == std::end(error_codes) ? 0 : code - std::begin(error_codes);
    return Error{static_cast<ErrorCode>(number), json.at("what"), json.at("hint").is_string() ? json["hint"] : ""};
} catch (const Json::exception&) {
    return std::nullopt;
}

std::string replay_json(const std::vector<Replayed>& turns, Layout layout) {
    Json document{{"schema", "pgcm.replay/1"},
                  {"turns", turns.size()},
                  {"same", std::ranges::count_if(turns, &Replayed::same)},
                  {"differing", Json::array()}};
    for (std::size_t i = 0; i < turns.size(); ++i)
        if (!turns[i].same())
            document["differing"].push_back({{"turn", i + 1},
                                             {"time", time(turns[i].taken_at)},
                                             {"recorded", names_of(turns[i].recorded.actions)},
                                             {"again", names_of(turns[i].again.actions)}});
    if (!turns.empty())
        document["last"] = JsonFields::written_document(decision_schema, turns.back().again, turns.back().at, true);
    return print(document, layout);
}

std::string history_json(const History& history, Layout layout) {
    auto document = JsonFields::written_document("pgcm.history/1", history, {});
    document["entries"] = Json::array();
    for (const auto& entry : history.entries) {
        Json& json = document["entries"].emplace_back(Json{{"kind", kind_of(entry)}});
        json.update(std::visit([](const auto& known) { return JsonFields::told(known); }, entry));
    }
    document["incidents"] = Json::array();
    for (const auto& incident : history.incidents) document["incidents"].push_back(of(incident));
    document["ongoing"] = history.ongoing ? of(*history.ongoing) : Json(nullptr);
    return print(document, layout);
}

}  // namespace pgcm::output
