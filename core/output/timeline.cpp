#include "output/timeline.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "output/json_fields.hpp"
#include "output/units.hpp"
#include "output/words.hpp"

namespace pgcm::output {
namespace {

// They travel between the hosts through pg_stat_activity.
constexpr std::size_t most_timeline_events = 50, longest_event_text = 300;

// The others only adjust settings.
constexpr std::array major_actions{
    ActionKind::start, ActionKind::start_as_standby, ActionKind::promote,    ActionKind::follow,  ActionKind::rejoin,
    ActionKind::fence, ActionKind::give_way,         ActionKind::switchover, ActionKind::restart, ActionKind::stop};

class TimelineBuilder {
  public:
    explicit TimelineBuilder(NodeName node) : node_(std::move(node)) {}

    void add(const OperationEvent& event) {
        if (event.action == agent_event) return record(event.at, "agent", "the agent " + event.text);
        const auto kind = from_name<ActionKind>(event.action);
        if (!event.step.empty() || !kind || !std::ranges::contains(major_actions, *kind)) return;
        if (event.state == EventState::begins) {
            descriptions_[event.action] = event.text + (event.user.empty() ? "" : ", by " + event.user);
            return;
        }

        const auto what = descriptions_.contains(event.action) ? descriptions_.at(event.action) : event.action;
        const auto label = kind == ActionKind::switchover ? "handover" : event.action;  // the old primary's part
        if (event.state == EventState::done)
            record(event.at - event.took, label, fmt::format("{} ({})", what, duration(event.took)));
        else
            record(event.at, "failed", what + ": " + event.text);
    }

    void add(const Forced& forced) {
        record(forced.at, "forced", fmt::format("{} promoted {} by force", forced.user, forced.node.str()));
    }

    // Every node has seen the outage; the new primary reports how it ended.
    void add(const Incident& incident) {
        const auto before = incident.before ? incident.before->str() : "the primary";
        if (!incident.is_switchover) record(incident.detected, "lost", before + " no longer accepts connections");
        if (incident.after != node_ || !incident.over) return;

        if (incident.before == node_) return record(*incident.over, "restart", before + " is the primary again");
        record(*incident.over, incident.is_switchover ? "switchover" : "failover",
               fmt::format("{} is the primary, in place of {}", node_.str(), before));
    }

    std::vector<TimelineEvent> last_events() && {
        std::ranges::stable_sort(events_, {}, &TimelineEvent::at);
        const auto surplus = events_.size() - std::min(events_.size(), most_timeline_events);
        events_.erase(events_.begin(), events_.begin() + static_cast<std::ptrdiff_t>(surplus));
        return std::move(events_);
    }

  private:
    void record(WallTime at, std::string kind, const std::string& text) {
        events_.push_back({at, node_, std::move(kind), printable(text.substr(0, longest_event_text))});
    }

    NodeName node_;
    std::map<std::string, std::string> descriptions_;  // of the actions that have begun
    std::vector<TimelineEvent> events_;
};

Paint paint_of_event(const std::string& kind) {
    if (kind == "failover" || kind == "switchover") return Paint::bold;
    return kind == "lost" || kind == "failed" || kind == "forced" || kind == "fence" ? Paint::bad : Paint::plain;
}

}  // namespace

void ClusterTimeline::merge(const std::vector<TimelineEvent>& more) {
    events.insert(events.end(), more.begin(), more.end());
    std::ranges::stable_sort(events, {}, &TimelineEvent::at);
}

std::vector<TimelineEvent> timeline_of(const History& history) {
    if (!history.node) return {};
    TimelineBuilder builder{*history.node};
    for (const auto& entry : history.entries) {
        if (const auto* event = std::get_if<OperationEvent>(&entry)) builder.add(*event);
        if (const auto* forced = std::get_if<Forced>(&entry)) builder.add(*forced);
    }
    for (const auto& incident : history.incidents) builder.add(incident);
    if (history.ongoing) builder.add(*history.ongoing);
    return std::move(builder).last_events();
}

std::string timeline_text(const ClusterTimeline& timeline, const Style& style) {
    Table table{{"DATE", "TIME (UTC)", "NODE", "EVENT", "WHAT"}};
    std::string last_date;
    for (const auto& [at, node, kind, text] : timeline.events) {
        const auto date = time(at).substr(0, 10);
        table.add({std::exchange(last_date, date) == date ? "" : date, clock_time(at), printable(node.str()),
                   Cell(printable(kind), paint_of_event(kind)), printable(text)});
    }

    auto text = table.empty() ? "no events in that period\n" : table.str(style);
    for (const auto& [node, error] : timeline.missing)
        text += labelled("missing", Paint::warn, printable("the journal of " + node.str() + ": " + error), style);
    return text;
}

std::string timeline_json(const ClusterTimeline& timeline, Layout layout) {
    Json json{{"schema", "pgcm.timeline/1"}, {"events", Json::array()}, {"missing", Json::array()}};
    for (const auto& [at, node, kind, text] : timeline.events)
        json["events"].push_back({{"time", format_time(at)}, {"node", node.str()}, {"kind", kind}, {"text", text}});
    for (const auto& [node, error] : timeline.missing)
        json["missing"].push_back({{"node", node.str()}, {"error", error}});
    return print(json, layout);
}

}  // namespace pgcm::output
