#pragma once
// The main events of the journals of several nodes, a line each.
#include "model/history.hpp"
#include "output/document.hpp"
#include "output/table.hpp"

namespace pgcm::output {

struct TimelineEvent {
    WallTime at;  // by the clock of its node
    NodeName node;
    std::string
        kind;  // "failover", "switchover", "handover", "restart", "lost", "failed", "forced", "agent", or an action
    std::string text;
    bool operator==(const TimelineEvent&) const = default;
};

struct ClusterTimeline {
    std::vector<TimelineEvent> events;        // oldest first
    std::map<NodeName, std::string> missing;  // why a node's journal could not be read

    void merge(const std::vector<TimelineEvent>& more);
};

// The last ones of one node's history, oldest first.
std::vector<TimelineEvent> timeline_of(const History& history);

std::string timeline_text(const ClusterTimeline& timeline, const Style& style);
// pgcm.timeline/1: events [{time, node, kind, text}], missing [{node, error}].
std::string timeline_json(const ClusterTimeline& timeline, Layout layout);

}  // namespace pgcm::output
