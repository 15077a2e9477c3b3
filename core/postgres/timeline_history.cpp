#include "postgres/timeline_history.hpp"

#include <algorithm>
#include <sstream>

namespace pgcm::postgres {
namespace {

struct HistoryLine {
    TimelineSwitch fork;
    std::string position, reason;  // as they are written, the reason with its leading tab
};

std::vector<HistoryLine> lines_of_reached_timelines(std::string_view content) {
    std::vector<HistoryLine> history;
    std::istringstream lines{std::string(content)};
    for (std::string text; std::getline(lines, text);) {
        std::istringstream words(text);
        HistoryLine line;
        if (!(words >> line.fork.timeline.value >> line.position) || line.fork.timeline.value == 0) continue;
        const auto end = parse_lsn(line.position);
        if (!end) continue;
        line.fork.end = *end;
        std::getline(words, line.reason);

        for (; !history.empty() && history.back().fork.end > *end; history.pop_back())
            line.fork.timeline = history.back().fork.timeline;
        history.push_back(std::move(line));
    }
    return history;
}

}  // namespace

std::vector<TimelineSwitch> read_history(std::string_view content) {
    std::vector<TimelineSwitch> history;
    for (const auto& line : lines_of_reached_timelines(content)) history.push_back(line.fork);
    return history;
}

std::string without_unreached_timelines(std::string_view content) {
    std::string text;
    for (const auto& line : lines_of_reached_timelines(content))
        text += to_string(line.fork.timeline) + "\t" + line.position + line.reason + "\n";
    return text;
}

bool was_ended_by_restore(std::string_view content, const TimelineSwitch& fork) {
    return std::ranges::any_of(lines_of_reached_timelines(content), [&](const HistoryLine& line) {
        return line.fork == fork && line.reason.contains(departure_prefix);
    });
}

}  // namespace pgcm::postgres
