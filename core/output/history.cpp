#include <fmt/format.h>

#include "output/human.hpp"
#include "output/read_journal.hpp"
#include "output/units.hpp"
#include "output/words.hpp"

namespace pgcm::output {
namespace {

constexpr std::size_t margin_width = 20;
constexpr std::size_t label_width = 12;

std::string outage(const Incident& incident) {
    const auto name = [](const std::optional<NodeName>& node) { return node ? printable(node->str()) : "nobody"; };
    const auto began = incident.last_heard.value_or(incident.detected);
    return fmt::format("{}{} without a primary: {}, then {}", incident.is_switchover ? "switchover, " : "",
                       duration(std::max(to_ms(incident.over.value_or(began) - began), 0ms)), name(incident.before),
                       name(incident.after));
}

std::string_view label_of(const Incident& incident) {
    return incident.is_switchover ? "planned" : "outage";
}

// What is asked for first, before all the lines.
std::string summary(const History& history, const Style& style) {
    constexpr std::size_t most = 10;
    const auto line = [&](const Incident& incident, Paint paint, const std::string& what) {
        const auto began = incident.last_heard.value_or(incident.detected);
        return labelled(label_of(incident), paint, time(began) + "  " + what, style);
    };
    const auto left_out = history.incidents.size() - std::min(history.incidents.size(), most);
    std::string out;
    if (left_out > 0) out += labelled("", Paint::plain, fmt::format("{} before these", left_out), style);
    for (std::size_t i = left_out; i < history.incidents.size(); ++i)
        out += line(history.incidents[i], Paint::bold, outage(history.incidents[i]));
    if (const auto& now = history.ongoing)
        out +=
            line(*now, Paint::bad,
                 "without a primary since then" + (now->before ? ", before it " + printable(now->before->str()) : ""));
    return out.empty() ? out : "\n" + out;
}

class Report {
  public:
    explicit Report(const Style& style) : style_(style) {}

    void entry(const DecisionEntry& decided) {
        if (!decided.changed && decided.seen.empty() && decided.raised.empty() && decided.over.empty()) return;
        begin(decided.at, fmt::format("#{}", decided.number));
        for (const auto& change : decided.seen)
            line("saw", words(change), change.reach == Reach::accepting ? Paint::plain : Paint::warn);
        for (const auto& alert : decided.raised)
            line(name_of(alert.severity), fmt::format("{} [{}]", words(alert), name_of(alert.code)),
                 paint_of(alert.severity));
        for (const auto& alert : decided.over)
            line("over", std::string(name_of(alert.code)) + (alert.node ? " of " + printable(alert.node->str()) : ""),
                 Paint::good);
        if (!decided.changed) return;
        for (const auto& action : decided.decision.actions) line("decided", words(action), Paint::bold);
        if (decided.decision.actions.empty()) line("decided", "nothing", Paint::dim);
        for (const auto& reason : decided.decision.reasons) line("because", words(reason), Paint::dim);
    }

    void entry(const OperationEvent& event) {
        begin(event.at, "");
        if (event.action == agent_event) return line("agent", printable(event.text), Paint::bold);
        auto text = printable(event.step.empty() ? event.action : event.step);
        if (event.state != EventState::begins) text += fmt::format(" ({})", duration(event.took));
        if (!event.text.empty()) text += ": " + told(event);
        if (!event.user.empty()) text += fmt::format(", by {}", printable(event.user));
        const bool ill = event.state == EventState::failed || event.state == EventState::interrupted;
        const auto well = event.step.empty() ? Paint::good : Paint::dim;
        line((event.step.empty() ? "" : " ") + std::string(name_of(event.state)), text, ill ? Paint::bad : well);
    }

    void entry(const Forced& forced) {
        begin(forced.at, "");
        line("forced",
             fmt::format("{} promoted {} by force{}", printable(forced.user), printable(forced.node.str()),
                         forced.why.empty() ? "" : ": " + printable(forced.why)),
             Paint::bad);
        for (const auto& rule : forced.overridden) line("although", printable(rule), Paint::dim);
    }

    void entry(const UnreadableLine& damage) {
        margin_ = std::string(margin_width, ' ');
        line("damaged", fmt::format("line {} of the journal: {}", damage.line, printable(damage.what)), Paint::warn);
    }

    void incident(const Incident& over) {
        margin_ = std::string(margin_width, ' ');
        line(label_of(over), outage(over), Paint::bold);
        for (const auto& phase : phases(over))
            line("", fmt::format("{:<12} {:>7}, until {}", phase.name, duration(phase.took), clock_time(phase.until)),
                 Paint::plain);
    }

    std::string text() const { return out_; }

  private:
    void begin(WallTime at, const std::string& number) {
        const auto day = time(at).substr(0, 10);
        if (day != day_) out_ += fmt::format("\n{}\n", painted(day + " UTC", Paint::bold, style_));
        day_ = day;
        margin_ = fmt::format("{}  {:<{}}", clock_time(at), number, margin_width - 14);
    }

    void line(std::string_view label, const std::string& text, Paint paint) {
        const auto margin = std::exchange(margin_, std::string(margin_width, ' '));
        out_ += labelled(label, paint, text, style_, margin, margin_width + label_width);
    }

    const Style& style_;
    std::string out_, day_, margin_ = std::string(margin_width, ' ');
};

}  // namespace

std::string state_text(const State& state, BootTime at, const Style& style) {
    std::string out;
    const auto line = [&](std::string_view label, const std::string& text) {
        out += painted(fmt::format("{:<16}", label), Paint::dim, style) + text + "\n";
    };
    const auto since = [&](std::string_view label, const std::optional<BootTime>& moment) {
        if (moment) line(label, "for " + duration(at - *moment));
    };
    if (state.last_primary)
        line("last primary", fmt::format("{}, timeline {} at {}", printable(state.last_primary->str()),
                                         state.last_timeline ? to_string(*state.last_timeline) : "?",
                                         state.last_lsn ? to_string(*state.last_lsn) : "?"));
    if (state.memory_lost) line("state file", "missing");
    since("no primary", state.no_primary_since);
    since("two primaries", state.conflict_since);
    since("rejecting", state.rejecting_since);
    since("local down", state.local_down_since);
    since("started", state.local_started_at);
    since("unsynced", state.unsynced_since);
    since("not following", state.not_following_since);
    since("serving", state.serving_since);
    since("without lease", state.unleased_since);
    since("found as a primary", state.found_since);
    since("fencing", state.fencing_since);
    for (const auto& [action, moment] : state.not_before)
        if (moment > at) line("held back", fmt::format("{}, for {} more", printable(action), duration(moment - at)));
    if (state.vetoed) line("vetoed", printable(*state.vetoed));
    if (state.operation) line("operation", printable(*state.operation));
    return (out.empty() ? "" : painted("remembered", Paint::bold, style) + "\n") + out;
}

std::string history_text(const History& history, const Style& style) {
    std::string head =
        painted(printable(history.cluster.empty() ? "an empty journal" : history.cluster), Paint::bold, style);
    if (history.node) head += "  " + printable(history.node->str());
    if (history.begins)
        head += fmt::format("  {} decision{}, {} to {}", history.decisions, history.decisions == 1 ? "" : "s",
                            time(*history.begins), time(*history.ends));
    Report report(style);
    auto next = history.incidents.begin();
    for (const auto& entry : history.entries) {
        std::visit([&](const auto& known) { report.entry(known); }, entry);
        const auto* decided = std::get_if<DecisionEntry>(&entry);
        while (decided != nullptr && next != history.incidents.end() && next->over && *next->over <= decided->at)
            report.incident(*next++);
    }
    const auto text = report.text();
    return head + "\n" + summary(history, style) + (text.empty() ? "\nno entries in that period\n" : text);
}

}  // namespace pgcm::output
