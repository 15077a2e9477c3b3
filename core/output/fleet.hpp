#pragma once
// Many clusters in one view: a row for each configuration file of a directory.
#include <memory>

#include "model/alert.hpp"
#include "model/view.hpp"
#include "output/table.hpp"

namespace pgcm::output {

// Worst first.
enum class ClusterState {
    many_primaries,
    no_primary,
    unreachable,   // no node answers
    login_failed,  // the primary may be among the nodes that reject the login
    invalid,       // the file could not be loaded
    unknown,       // not probed yet, or not lately
    degraded,
    paused,  // otherwise healthy, but there is no failover
    healthy,
};

struct ProbedCluster {
    View view;
    Alerts alerts;  // most severe first
    Verdict verdict = Verdict::no_primary;
};

struct FleetRow {
    std::string name;  // of the file, printable and unique in its directory
    std::string file;
    std::string cluster{};  // cluster.name
    std::optional<Error> error{};
    std::shared_ptr<const ProbedCluster> probed{};  // null: the state is invalid or unknown

    ClusterState state() const;
};
using Fleet = std::vector<FleetRow>;

// By state, then by the most severe alert, then by name.
void sort_worst_first(Fleet& fleet);

// A row as printable text, for the table and the page; empty where nothing is known.
struct FleetCells {
    std::string title;  // "sales", "pgcm (main)"
    std::string state, primary;
    std::string nodes;  // "2/3" accept connections
    std::string lag;    // the largest
    std::string problem;
};
FleetCells cells_of(const FleetRow& row);
Paint paint_of(ClusterState state);
// "3 clusters: 1 no primary, 2 healthy"
std::string fleet_summary(const Fleet& fleet);

std::string fleet_table(const Fleet& fleet, const Style& style);
// pgcm.clusters/1, of a sorted fleet that is not empty.
std::string fleet_json(const Fleet& fleet, bool indented);
// Prometheus' text format. Every sample has the label cluster, which is the row's name.
std::string fleet_metrics(const Fleet& fleet);

}  // namespace pgcm::output
