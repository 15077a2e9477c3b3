#pragma once
// What happened lately, as /recent and /events tell it: kept by the server's thread, bounded, gone with the process.
#include "http/published.hpp"
#include "model/switchover_memory.hpp"

namespace pgcm::http {

struct Event {
    std::uint64_t number = 0;  // counts up
    WallTime at;
    std::string kind;      // "primary", "verdict", "alert", "over", "decision"
    std::string severity;  // as of alerts: "notice", "warning", "critical"
    std::string text;
    std::vector<std::string> reasons;  // of a decision
};

// The last hour, for curves and a time line.
class Recent {
  public:
    // One figure of each node every `step`; how many are kept is an hour's worth.
    explicit Recent(milliseconds step = 5s) : step_(step) {}

    // The events that this turn brings; empty for most.
    std::vector<Event> add(const Published& snapshot);

    // pgcm.recent/1: {events: [...], samples: {step_ms, at: [seconds], nodes: {name: {lag_bytes, lsn_bytes}}}}; at most
    // a few hundred kB.
    std::string json() const;

    std::uint64_t failovers() const { return failovers_; }
    std::uint64_t switchovers() const { return switchovers_; }
    std::optional<nanoseconds> last_outage() const { return last_outage_; }

  private:
    struct Sample {
        WallTime at;
        std::vector<std::optional<std::uint64_t>> lags, positions;  // by names_
    };
    using Standing = std::pair<std::string, std::string>;  // an alert's code and node, and its text when it began
    void sample(const Published& snapshot);
    void watch_primary(const Published& snapshot, std::vector<Event>& out);
    void watch_alerts(const Published& snapshot, std::vector<Event>& out);
    void watch_decision(const Published& snapshot, std::vector<Event>& out);
    void note(std::vector<Event>& out, const Published& snapshot, std::string kind, Severity severity,
              std::string text);

    const milliseconds step_;
    std::deque<Sample> samples_;
    std::vector<std::string> names_;
    std::optional<BootTime> sampled_at_;
    std::deque<Event> events_;
    std::uint64_t numbered_ = 0;

    std::optional<NodeName> primary_;  // the last one that was seen alone
    std::optional<BootTime> lost_at_;  // since when there is none, or there are several
    std::optional<Verdict> verdict_;
    std::vector<Standing> standing_;  // alerts
    std::string decided_;
    SwitchoverMemory requests_;
    std::uint64_t failovers_ = 0, switchovers_ = 0;
    std::optional<nanoseconds> last_outage_;
};

// "2024-05-01T12:34:56.789Z".
std::string rfc3339(WallTime time);

// Server-sent events, as pieces of text that all streams share. Nothing is rendered while nobody listens. A stream that
// was slow gets the latest turn and step of those that it missed, but every event.
class Feed {
  public:
    using Piece = std::shared_ptr<const std::string>;
    // How far one stream has come.
    struct FeedPosition {
        std::uint64_t turn = 0, event = 0, step = 0;
    };

    void add(std::shared_ptr<const Published> turn, const std::vector<Event>& events);
    void add(const Step& step);

    // Where a new stream begins: it is told the present turn, and no event that is over.
    FeedPosition begin() const { return {0, event_, step_}; }
    // What is new since `place`, which moves on; empty: nothing.
    std::vector<Piece> since(FeedPosition& place);

  private:
    std::shared_ptr<const Published> latest_;
    std::uint64_t turn_ = 0, event_ = 0, step_ = 0;
    Piece turn_piece_, step_piece_;  // of the latest; null until somebody asks
    std::deque<std::pair<std::uint64_t, Piece>> events_;
};

// "event: NAME\ndata: DATA\n\n"; data is one line.
std::string sse(std::string_view name, std::string_view data);

}  // namespace pgcm::http
