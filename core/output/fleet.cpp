#include "output/fleet.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "model/login.hpp"
#include "output/human.hpp"
#include "output/json_fields.hpp"
#include "output/summary.hpp"
#include "output/units.hpp"
#include "output/words.hpp"

namespace pgcm::output {
namespace {

std::string state_words(ClusterState state) {
    std::string text{name_of(state)};
    std::ranges::replace(text, '_', ' ');
    return text;
}

std::size_t accepting_servers(const View& view) {
    return static_cast<std::size_t>(std::ranges::count(view.servers(), Reach::accepting, &Observation::reach));
}

// A delayed standby lags by design.
std::optional<std::uint64_t> largest_lag(const View& view) {
    std::optional<std::uint64_t> largest;
    for (const auto& node : view.nodes) largest = std::max(largest, summary_of(view, node).lag_bytes);
    return largest;
}

std::string node_failure(const Observation& node) {
    const auto cause = node.message.empty() ? std::string{name_of(node.reach)} : node.message;
    return printable(node.node.str() + ": " + cause);
}

std::string problem_of(const FleetRow& row) {
    if (row.error) return printable(row.error->what);
    if (!row.probed) return "no current probe result";

    const auto& [view, alerts, verdict] = *row.probed;
    if (row.state() == ClusterState::login_failed)
        return node_failure(*std::ranges::find_if(view.nodes, rejects_login));
    if (row.state() == ClusterState::unreachable) return "no node answers; " + node_failure(*view.servers().front());
    if (alerts.empty()) return "";

    // The remedy after the semicolon is for the status of that one cluster.
    const auto text = words(alerts.front());
    return text.substr(0, text.find("; ")) + (alerts.size() > 1 ? fmt::format(" (+{} more)", alerts.size() - 1) : "");
}

Json row_json(const FleetRow& row) {
    const auto problem = problem_of(row);
    Json json{{"name", row.name},
              {"file", row.file},
              {"cluster", row.error ? Json() : Json(row.cluster)},
              {"state", name_of(row.state())},
              {"problem", problem.empty() ? Json() : Json(problem)},
              {"primary", nullptr},
              {"nodes", nullptr},
              {"accepting", nullptr},
              {"lag_bytes", nullptr},
              {"alerts", Json::array()}};
    if (!row.probed) return json;

    const auto& view = row.probed->view;
    if (const auto primaries = primaries_of(view); primaries.size() == 1)
        json["primary"] = primaries.front()->node.str();
    json["nodes"] = view.servers().size();
    json["accepting"] = accepting_servers(view);
    json["lag_bytes"] = JsonFields::bare(largest_lag(view));
    json["alerts"] = JsonFields::told(row.probed->alerts);
    return json;
}

}  // namespace

ClusterState FleetRow::state() const {
    if (error) return ClusterState::invalid;
    if (!probed) return ClusterState::unknown;
    const bool is_paused = std::ranges::contains(probed->alerts, AlertCode::paused, &Alert::code);
    switch (probed->verdict) {
        case Verdict::healthy: return is_paused ? ClusterState::paused : ClusterState::healthy;
        case Verdict::degraded: return ClusterState::degraded;
        case Verdict::many_primaries: return ClusterState::many_primaries;
        case Verdict::no_primary: break;
    }
    if (is_shut_out(probed->view, probed->verdict)) return ClusterState::login_failed;
    const auto answers = [](const Observation* node) {
        return node->reach == Reach::accepting || node->reach == Reach::rejecting;
    };
    return std::ranges::any_of(probed->view.servers(), answers) ? ClusterState::no_primary : ClusterState::unreachable;
}

void sort_worst_first(Fleet& fleet) {
    const auto rank = [](const FleetRow& row) {
        const bool has_alert = row.probed && !row.probed->alerts.empty();
        const int severity = has_alert ? static_cast<int>(row.probed->alerts.front().severity) : -1;
        return std::tuple{row.state(), -severity, std::string_view{row.name}};
    };
    std::sort(fleet.begin(), fleet.end(), [&](const FleetRow& a, const FleetRow& b) { return rank(a) < rank(b); });
}

FleetCells cells_of(const FleetRow& row) {
    FleetCells cells;
    const auto cluster = printable(row.cluster);
    cells.title = cluster.empty() || cluster == row.name ? row.name : fmt::format("{} ({})", row.name, cluster);
    cells.state = state_words(row.state());
    cells.problem = problem_of(row);
    if (!row.probed) return cells;

    const auto& view = row.probed->view;
    cells.primary = names_of(primaries_of(view));
    cells.nodes = fmt::format("{}/{}", accepting_servers(view), view.servers().size());
    if (const auto lag = largest_lag(view)) cells.lag = size(*lag);
    return cells;
}

Paint paint_of(ClusterState state) {
    if (state == ClusterState::healthy) return Paint::good;
    return state >= ClusterState::unknown ? Paint::warn : Paint::bad;
}

std::string fleet_summary(const Fleet& fleet) {
    std::string counts;
    for (const auto& [state, name] : enum_names<ClusterState>)
        if (const auto count = std::ranges::count(fleet, state, &FleetRow::state); count > 0)
            counts += fmt::format("{}{} {}", counts.empty() ? "" : ", ", count, state_words(state));
    return fmt::format("{} cluster{}: {}", fleet.size(), fleet.size() == 1 ? "" : "s", counts);
}

std::string fleet_table(const Fleet& fleet, const Style& style) {
    Table table{{"CLUSTER", "STATE", "PRIMARY", ">NODES", ">LAG", "PROBLEM"}};
    for (const auto& row : fleet) {
        const auto cells = cells_of(row);
        table.add({cells.title, Cell(cells.state, paint_of(row.state())), cells.primary, cells.nodes, cells.lag,
                   cells.problem});
    }
    return painted(fleet_summary(fleet), Paint::bold, style) + "\n\n" + table.str(style);
}

std::string fleet_json(const Fleet& fleet, bool indented) {
    Json json{{"schema", "pgcm.clusters/1"}, {"state", name_of(fleet.front().state())}, {"clusters", Json::array()}};
    for (const auto& row : fleet) json["clusters"].push_back(row_json(row));
    return print(json, indented ? Layout::indented : Layout::line);
}

}  // namespace pgcm::output
