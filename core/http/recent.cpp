#include "http/recent.hpp"

#include <fmt/core.h>

#include "output/json.hpp"
#include "output/json_fields.hpp"
#include "output/units.hpp"
#include "output/words.hpp"

namespace pgcm::http {
namespace {

using output::Json;
using output::Layout;

constexpr std::chrono::hours kept{1};
constexpr std::size_t most_events = 400;
constexpr std::size_t most_streamed = 100;
constexpr std::size_t longest_text = 1000;

Json of(const Event& event) {
    Json out{{"number", event.number},
             {"at", rfc3339(event.at)},
             {"kind", event.kind},
             {"severity", event.severity},
             {"text", event.text}};
    if (!event.reasons.empty()) out["reasons"] = event.reasons;
    return out;
}

Json of(const std::optional<std::uint64_t>& figure) {
    return figure ? Json(*figure) : Json(nullptr);
}

Severity severity_of(Verdict verdict) {
    if (verdict == Verdict::healthy) return Severity::notice;
    return verdict == Verdict::degraded ? Severity::warning : Severity::critical;
}

}  // namespace

std::string rfc3339(WallTime time) {
    return format_time(time).substr(0, 23) + "Z";
}

std::vector<Event> Recent::add(const Published& snapshot) {
    std::vector<Event> fresh;
    sample(snapshot);
    watch_primary(snapshot, fresh);
    watch_alerts(snapshot, fresh);
    watch_decision(snapshot, fresh);
    events_.insert(events_.end(), fresh.begin(), fresh.end());
    while (events_.size() > most_events) events_.pop_front();
    return fresh;
}

void Recent::note(std::vector<Event>& out, const Published& snapshot, std::string kind, Severity severity,
                  std::string text) {
    if (text.size() > longest_text) text.resize(longest_text);
    out.push_back({++numbered_,
                   snapshot.seen().view.taken_at,
                   std::move(kind),
                   std::string(name_of(severity)),
                   std::move(text),
                   {}});
}

void Recent::sample(const Published& snapshot) {
    const auto at = snapshot.seen().turned_at;
    if (sampled_at_ && at - *sampled_at_ < step_) return;
    sampled_at_ = at;
    std::vector<std::string> names;
    Sample taken{snapshot.seen().view.taken_at, {}, {}};
    for (const auto& row : snapshot.rows()) {
        const auto reached = position(*snapshot.seen().view.find(row.name));
        names.push_back(row.name.str());
        taken.lags.push_back(row.summary.lag_bytes);
        taken.positions.push_back(reached ? std::optional(reached->value) : std::nullopt);
    }
    // Another configuration: what was sampled before belongs to other nodes.
    if (names != names_) samples_.clear();
    names_ = std::move(names);
    samples_.push_back(std::move(taken));
    while (samples_.size() > static_cast<std::size_t>(kept / step_)) samples_.pop_front();
}

void Recent::watch_primary(const Published& snapshot, std::vector<Event>& out) {
    const auto& seen = snapshot.seen();
    const auto serving = output::primaries_of(seen.view);
    requests_.observe(seen.view);
    if (serving.size() != 1) {
        if (!lost_at_) lost_at_ = seen.turned_at;
    } else {
        const auto& now = serving.front()->node;
        const nanoseconds outage = lost_at_ ? seen.turned_at - *lost_at_ : nanoseconds{0};
        if (primary_ && *primary_ != now) {
            const bool is_switchover = requests_.take(*primary_, now);
            ++(is_switchover ? switchovers_ : failovers_);
            if (!is_switchover) last_outage_ = outage;
            note(out, snapshot, "primary", is_switchover ? Severity::notice : Severity::warning,
                 fmt::format("{} is the primary now, after {}; there was none for {}", now.str(), primary_->str(),
                             output::duration(outage)));
        } else if (!primary_) {
            note(out, snapshot, "primary", Severity::notice, fmt::format("{} is the primary", now.str()));
        } else if (lost_at_) {
            note(out, snapshot, "primary", Severity::notice,
                 fmt::format("{} is the primary again, after {}", now.str(), output::duration(outage)));
        }
        primary_ = now;
        lost_at_.reset();
    }
    if (verdict_ != seen.verdict)
        note(out, snapshot, "verdict", severity_of(seen.verdict), output::words(seen.verdict));
    verdict_ = seen.verdict;
}

void Recent::watch_alerts(const Published& snapshot, std::vector<Event>& out) {
    std::vector<Standing> standing;
    const auto find = [](const std::vector<Standing>& list, const std::string& id) {
        return std::ranges::find(list, id, &Standing::first);
    };
    for (const auto& alert : snapshot.seen().alerts) {
        const auto id = fmt::format("{} {}", name_of(alert.code), alert.node ? alert.node->str() : "");
        const auto before = find(standing_, id);
        const auto text = before == standing_.end() ? output::words(alert) : before->second;
        if (before == standing_.end()) note(out, snapshot, "alert", alert.severity, text);
        standing.emplace_back(id, text);
    }
    for (const auto& [id, text] : standing_)
        if (find(standing, id) == standing.end()) note(out, snapshot, "over", Severity::notice, "over: " + text);
    standing_ = std::move(standing);
}

void Recent::watch_decision(const Published& snapshot, std::vector<Event>& out) {
    const auto& decision = snapshot.seen().decision;
    std::string key;
    for (const auto& action : decision.actions)
        key += fmt::format("{} {} {};", name_of(action.kind), action.node ? action.node->str() : "", action.value);
    if (key == decided_) return;
    decided_ = key;
    for (const auto& action : decision.actions) {
        note(out, snapshot, "decision", Severity::notice, output::words(action));
        for (const auto& reason : decision.reasons) out.back().reasons.push_back(output::words(reason));
    }
}

std::string Recent::json() const {
    Json out{{"schema", "pgcm.recent/1"}, {"events", Json::array()}};
    for (const auto& event : events_) out["events"].push_back(of(event));
    Json at = Json::array(), nodes = Json::object();
    for (const auto& sample : samples_)
        at.push_back(std::chrono::floor<std::chrono::seconds>(sample.at).time_since_epoch().count());
    for (std::size_t i = 0; i < names_.size(); ++i) {
        Json lags = Json::array(), positions = Json::array();
        for (const auto& sample : samples_) {
            lags.push_back(of(sample.lags[i]));
            positions.push_back(of(sample.positions[i]));
        }
        nodes[names_[i]] = {{"lag_bytes", std::move(lags)}, {"lsn_bytes", std::move(positions)}};
    }
    out["samples"] = {{"step_ms", step_.count()}, {"at", std::move(at)}, {"nodes", std::move(nodes)}};
    return print(out, Layout::line);
}

std::string sse(std::string_view name, std::string_view data) {
    return fmt::format("event: {}\ndata: {}\n\n", name, data);
}

void Feed::add(std::shared_ptr<const Published> turn, const std::vector<Event>& events) {
    latest_ = std::move(turn);
    ++turn_;
    turn_piece_.reset();
    for (const auto& event : events) {
        event_ = event.number;
        const auto text = print(of(event), Layout::line);
        events_.emplace_back(event.number, std::make_shared<const std::string>(sse("event", text)));
    }
    while (events_.size() > most_streamed) events_.pop_front();
}

void Feed::add(const Step& step) {
    ++step_;
    step_piece_ = std::make_shared<const std::string>(sse("operation", output::step_json(step)));
}

std::vector<Feed::Piece> Feed::since(FeedPosition& place) {
    std::vector<Piece> news;
    if (place.turn != turn_ && latest_) {
        if (!turn_piece_)
            turn_piece_ = std::make_shared<const std::string>(sse("status", latest_->status_json()) +
                                                              sse("decision", latest_->decision_json()));
        news.push_back(turn_piece_);
    }
    for (const auto& [number, piece] : events_)
        if (number > place.event) news.push_back(piece);
    if (place.step != step_) news.push_back(step_piece_);
    place = {turn_, event_, step_};
    return news;
}

}  // namespace pgcm::http
